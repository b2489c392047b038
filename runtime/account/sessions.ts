/**
 * Where each session stands, from the records that its devices write: who opened it, who is done, who
 * gave it up. Whether a record is one that its author could write at that point is for those to judge
 * who have the session's scripts; here, it is taken at its word.
 */
import type { Blame } from "../../dsl/errors/errors.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { readRecord } from "../event/record.ts";
import type { SessionRecord } from "../event/record.ts";
import { castOf } from "../event/session.ts";
import { sessionOutcome } from "./outcome.ts";
import type { SessionOutcome } from "./outcome.ts";

export type SessionStatus =
  /** Opened, and nobody has taken a step. */
  | "Pending"
  | "Active"
  /** Everyone waits for an epoch. */
  | "Cooldown"
  | "Completed"
  | "Aborted"
  /** Neither completed nor aborted when its time ran out. */
  | "TimedOut";

/** Whether the session has ended, however that was. */
export function isOver({ status }: Pick<SessionState, "status">): boolean {
  return status === "Completed" || status === "Aborted" || status === "TimedOut";
}

/** @tier advanced */
export interface SessionState {
  /** Hex id. */
  readonly id: string;
  readonly status: SessionStatus;
  readonly protocol: string;
  readonly participants: Participants;
  /** The first epoch in which it has run out of time; never where absent. */
  readonly expires?: number;
  /** Devices whose records say how it ended. */
  readonly endedBy: readonly string[];
  /** Why it was given up, where it was. */
  readonly reason?: string;
  readonly blamed: readonly Blame[];
}

interface Recorded {
  readonly event: SignedEvent;
  readonly record: SessionRecord;
}

/** The records of one session. The state is a function of the set of events. */
export class SessionBook {
  readonly #id: string;
  /** By hash: those that say something of the session as a whole. */
  readonly #records = new Map<string, Recorded>();
  #steps = 0;
  /** What it was found to be, as long as nothing else is known: an account has many that are over. */
  #found: { readonly epoch: number; readonly state: SessionState | undefined } | undefined;

  constructor(id: string) {
    this.#id = id;
  }

  /** How many events it rests on. */
  get size(): number {
    return this.#records.size + this.#steps;
  }

  /**
   * Takes in an event of the session, or takes it back.
   *
   * @returns whether the state may be another now
   */
  change(event: SignedEvent, isHere: boolean): boolean {
    const record = readRecord(event);
    if (record.kind === "step") {
      const before = this.#steps;
      this.#steps += isHere ? 1 : -1;
      if (before > 0 && this.#steps > 0) return false;
    } else if (isHere) this.#records.set(event.hash, { event, record });
    else this.#records.delete(event.hash);
    this.#found = undefined;
    return true;
  }

  /** Nothing as long as nobody has said what the session is. */
  at(epoch: number): SessionState | undefined {
    const { state } = this.#found ?? {};
    const hasEnded = state?.status === "Completed" || state?.status === "Aborted";
    if (!hasEnded && this.#found?.epoch !== epoch)
      this.#found = { epoch, state: this.#findAt(epoch) };
    return this.#found?.state;
  }

  #findAt(epoch: number): SessionState | undefined {
    const records = [...this.#records.values()];
    const [opened] = records.flatMap(({ record }) => (record.kind === "opened" ? [record] : []));
    if (opened === undefined) return undefined;
    const { protocol, participants, expires } = opened.session;
    const endings = records.filter(({ record }) => isEnding(record)).map(({ event }) => event);
    const outcome = sessionOutcome(endings, castOf(opened.session), () => true);
    const ended = outcome.status === "open" ? { by: [], blamed: [] } : outcome;
    return Object.freeze({
      id: this.#id,
      status: this.#statusAt(epoch, outcome, expires),
      protocol,
      participants,
      ...(expires === undefined ? {} : { expires }),
      endedBy: Object.freeze(ended.by),
      ...(outcome.status === "aborted" ? { reason: outcome.reason } : {}),
      blamed: Object.freeze(ended.blamed),
    });
  }

  #statusAt(epoch: number, { status }: SessionOutcome, expires: number | undefined): SessionStatus {
    if (status === "completed") return "Completed";
    if (status === "aborted") return "Aborted";
    if (expires !== undefined && epoch >= expires) return "TimedOut";
    const cooldowns = [...this.#records.values()].map(({ record }) =>
      record.kind === "cooldown" ? record.until : 0,
    );
    if (epoch < Math.max(0, ...cooldowns)) return "Cooldown";
    return this.#steps > 0 ? "Active" : "Pending";
  }
}

function isEnding({ kind }: SessionRecord): boolean {
  return kind === "completed" || kind === "aborted";
}
