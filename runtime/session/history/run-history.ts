/**
 * Implements `run.history()`. It keeps two things that a run's roles know and the ledger does not
 * show: the plaintext of sealed messages, and *counts*. A count records which authors' messages a
 * role continued with at one wait.
 */
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { Notifier } from "../../time/notifier.ts";
import { HistoryFeed } from "./feed.ts";
import { readAhead } from "./read-ahead.ts";
import type { HistorySource } from "./reader.ts";
import { withCount } from "./step-counts.ts";
import type { Count, StepCount } from "./step-counts.ts";

interface RunSource extends Pick<HistorySource, "ledger" | "session" | "scripts" | "epochMs"> {
  readonly device: string;
}

/** Has the host store which authors' messages a role continued with at one wait. */
type StoreCount = (count: Count) => void;

export class RunHistory {
  readonly #store: StoreCount | undefined;
  /**
   * The run's phase. While the roles replay, the record of which messages they continued with is
   * incomplete.
   */
  #phase: "replaying" | "live" | "over" = "replaying";
  #source: HistorySource | undefined;
  #stepCounts: readonly StepCount[] = [];
  /**
   * The plaintext of sealed messages, by session and event hash. A sender cannot decrypt one, nor
   * can a receiver after the session's end.
   */
  readonly #sealed = new Map<string, Map<string, unknown>>();
  readonly #changes = new Notifier();

  /**
   * Creates an empty history.
   * @param store stores the counts; by default, they are kept in memory
   */
  constructor(store?: StoreCount) {
    this.#store = store;
  }

  count(count: Count, ledger: Ledger): void {
    if (this.#store !== undefined) return this.#store(count);
    this.#stepCounts = withCount(this.#stepCounts, count, ledger);
    this.#changes.notify();
  }

  /**
   * Attaches the history to its session. A simulated device calls this again after each restart,
   * with its new ledger.
   */
  begin({ device, ...source }: RunSource): void {
    const roles = rolesPlayedBy(source.session.participants, device);
    this.#source = {
      ...source,
      viewers: roles.map((role) => ({ role, device })),
      host: { devices: [device], stepCounts: () => this.#stepCounts, origin: "rebuilt" },
      unseal: ({ event }) => this.#sealed.get(event.session)?.get(event.hash),
      calls: { [Symbol.iterator]: () => this.#sealed.keys() },
    };
    this.#moveTo("replaying");
  }

  endReplay(): void {
    this.#moveTo("live");
  }

  end(): void {
    this.#moveTo("over");
  }

  /** Notes that a role has sent or received in this session, with the values of any sealed events. */
  note(session: string, sealed: readonly (readonly [hash: string, value: unknown])[]): void {
    if (!this.#sealed.has(session)) {
      for (const id of this.#sealed.keys())
        if (this.#source?.ledger.hasExpired?.(id) === true) this.#sealed.delete(id);
      this.#sealed.set(session, new Map());
    }
    for (const [hash, value] of sealed) this.#sealed.get(session)?.set(hash, value);
    this.#changes.notify();
  }

  /**
   * Iterates over the history. It reads ahead, because the ledger drops a stream's old segments
   * before a slow reader may reach them.
   */
  entries(): AsyncGenerator<HistoryEntry, void> {
    return readAhead(this.#follow());
  }

  async *#follow(): AsyncGenerator<HistoryEntry, void> {
    const feed = new HistoryFeed(() => this.#changes.notify());
    try {
      for (let isLast = false; !isLast;) {
        const changed = this.#nextChange();
        isLast = this.#phase === "over";
        if (this.#source && this.#phase !== "replaying") yield* feed.news(this.#source);
        if (!isLast) await changed;
      }
    } finally {
      feed.close();
    }
  }

  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.#changes.watch(() => {
        stop();
        resolve();
      });
    });
  }

  #moveTo(phase: "replaying" | "live" | "over"): void {
    if (this.#phase !== "over") this.#phase = phase;
    this.#changes.notify();
  }
}
