/**
 * An unbounded loop, a stream, runs as a series of nested sessions called segments, and its
 * iteration numbers restart in each. This module presents them to the simulator's observers as one
 * session, with continuous iteration numbers.
 */
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Session } from "../../event/session.ts";
import type { Predicate } from "../../ledger/filter.ts";
import type { MemoryLedger } from "../../ledger/memory.ts";
import { sessionOn } from "../../session/journal/opened-session.ts";
import type { Notice } from "../../session/observe/notices.ts";
import type { Simulation } from "../world/simulation.ts";

type Place = Pick<Notice, "device" | "session">;

export class Segments {
  readonly #world: Simulation;
  /**
   * Each session's place in its stream, by session id. Filled in once the session's opening record
   * has been read.
   */
  readonly #segments = new Map<string, Session["segment"]>();
  /**
   * A step's number of iterations in each segment, by session and label. The counts outlive the
   * segments' events.
   */
  readonly #counts = new Map<string, number[]>();

  constructor(world: Simulation) {
    this.#world = world;
  }

  /** Updates the iteration counts. Call it with every notice, before any other observer. */
  take(notice: Notice): void {
    if (notice.kind !== "wrote") return;
    const { session, step } = notice;
    for (const ledger of this.#ledgers(notice)) {
      const later = this.#segmentsOn(ledger, session);
      if (later.length === 0) continue;
      const counts = this.#counts.get(`${session} ${step}`) ?? [];
      this.#counts.set(`${session} ${step}`, counts);
      for (const id of [session, ...later]) {
        const index = this.#indexOf(id);
        for (const event of ledger.events({ session: id }))
          if (labelOf(event.step) === step)
            counts[index] = Math.max(counts[index] ?? 0, event.iteration + 1);
      }
    }
  }

  /** Returns a device's events of a session and its segments, earlier segments first. */
  events(place: Place, predicate: Predicate = {}): readonly SignedEvent[] {
    return this.#ledgers(place).flatMap((ledger) =>
      [place.session, ...this.#segmentsOn(ledger, place.session)].flatMap((session) =>
        ledger.events({ session, ...predicate }),
      ),
    );
  }

  /**
   * Returns an event's iteration counted from the start of the stream. The event's own `iteration`
   * restarts in each segment.
   */
  iterationOf({ session, step, iteration }: SignedEvent): number {
    const { of = session, index = 0 } = this.#segments.get(session) ?? {};
    const counts = this.#counts.get(`${of} ${labelOf(step)}`) ?? [];
    return counts.slice(0, index).reduce((sum, count) => sum + count, iteration);
  }

  #ledgers({ device }: Place): readonly MemoryLedger[] {
    return [...this.#world.device(device).ledgers.values()];
  }

  #segmentsOn(ledger: MemoryLedger, session: string): readonly string[] {
    const ids = ledger.sessions();
    for (const id of ids) {
      const found = this.#segments.has(id) ? undefined : sessionOn(ledger, id);
      if (found !== undefined) this.#segments.set(id, found.segment);
    }
    return ids
      .filter((id) => this.#segments.get(id)?.of === session)
      .toSorted((one, other) => this.#indexOf(one) - this.#indexOf(other));
  }

  #indexOf(session: string): number {
    return this.#segments.get(session)?.index ?? 0;
  }
}
