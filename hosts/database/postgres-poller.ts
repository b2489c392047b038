/**
 * Polls the versions of the sessions or channels that this process follows. Where `LISTEN` works,
 * polling only catches writes whose process died before notifying. Elsewhere it is how all writes
 * are noticed.
 */
import { Notifier } from "../../runtime/time/notifier.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";

/**
 * Identifies a watched item: a service and its session, or an account and its channel. `owner` must
 * not contain a space.
 */
export type WatchedKey = readonly [owner: string, name: string];

export interface Watch {
  readonly keys: () => Iterable<WatchedKey>;
  /**
   * An SQL expression for the version of the item `watched.owner`, `watched.name`. Null counts as
   * 0.
   */
  readonly version: string;
  /** Called with each polled version, even if it has not changed. */
  readonly onVersion: (owner: string, name: string, version: number) => void;
}

interface PollerOptions extends Watch {
  readonly clock: TimeSource;
  readonly query: (text: string, values: unknown[]) => Promise<readonly { versions: number[] }[]>;
  readonly isNotified: () => boolean;
}

const BUSY_MS = 10;
const IDLE_MS = 100;
const NOTIFIED_MS = 1000;
/**
 * The maximum polling rates, which space out full rounds when there are many keys. Recently written
 * keys are also polled between those rounds.
 */
const KEYS_PER_MS = { polling: 10, notified: 4 };
const ACTIVE_MS = 2000;
const STATEMENT_KEYS = 2000;

/**
 * Returns the delay until the next poll. It grows with the time since the last write, because a
 * reply is likeliest just after a message.
 */
export function pollDelay(quietMs: number): number {
  return Math.ceil(Math.min(BUSY_MS + quietMs / 4, IDLE_MS));
}

export class VersionPoller {
  readonly #options: PollerOptions;
  readonly #changes = new Notifier();
  readonly #active = new Map<string, { readonly key: WatchedKey; readonly at: number }>();
  #versions = new Map<string, number>();
  #activeAt = -Infinity;
  #nextFullRound = 0;
  #isClosed = false;

  constructor(options: PollerOptions) {
    this.#options = options;
    void this.#run();
  }

  /** Marks a key as just written, so that it is polled more often for a while. */
  touch(key: WatchedKey): void {
    if (this.#options.isNotified()) return;
    this.#activeAt = this.#options.clock.epoch();
    this.#active.set(key.join(" "), { key, at: this.#activeAt });
    this.#changes.notify();
  }

  close(): void {
    this.#isClosed = true;
    this.#changes.notify();
  }

  async #run(): Promise<void> {
    const { clock, isNotified } = this.#options;
    for (let rest = 0; ;) {
      const activeAt = this.#activeAt;
      const now = clock.epoch();
      const delay = isNotified() ? NOTIFIED_MS : pollDelay(now - activeAt);
      await this.#wait(now + delay, () => this.#activeAt !== activeAt);
      await this.#wait(now + Math.max(BUSY_MS, rest), () => false);
      if (this.#isClosed) return;
      // Ignore a failed poll and back off. The store's other calls will report the failure.
      rest = await this.#round().catch(() => NOTIFIED_MS);
    }
  }

  /**
   * Polls the keys that are due, and returns the minimum delay in milliseconds before the next
   * round.
   */
  async #round(): Promise<number> {
    const { clock, isNotified, keys } = this.#options;
    const now = clock.epoch();
    for (const [id, { at }] of this.#active) if (at < now - ACTIVE_MS) this.#active.delete(id);
    const isFull = now >= this.#nextFullRound;
    const due = isFull ? [...keys()] : [...this.#active.values()].map(({ key }) => key);
    const before = this.#versions;
    if (isFull) {
      this.#versions = new Map();
      this.#nextFullRound = now + due.length / KEYS_PER_MS[isNotified() ? "notified" : "polling"];
    }
    for (let at = 0; at < due.length; at += STATEMENT_KEYS)
      await this.#read(due.slice(at, at + STATEMENT_KEYS), before);
    return Math.ceil(Math.min(due.length, this.#active.size) / KEYS_PER_MS.polling);
  }

  async #read(keys: readonly WatchedKey[], before: ReadonlyMap<string, number>): Promise<void> {
    const { query, version: expression, onVersion, isNotified } = this.#options;
    const [row] = await query(
      `SELECT json_agg(coalesce((${expression}), 0) ORDER BY place) AS versions
      FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS watched(owner, name, place)`,
      [keys.map(([owner]) => owner), keys.map(([, name]) => name)],
    );
    for (const [at, key] of keys.entries()) {
      const version = row?.versions[at] ?? 0;
      onVersion(...key, version);
      if (isNotified()) continue;
      const id = key.join(" ");
      if ((before.get(id) ?? version) !== version) this.touch(key);
      this.#versions.set(id, version);
    }
  }

  #wait(epoch: number, condition: () => boolean): Promise<boolean> {
    const deadline = { time: this.#options.clock, epoch };
    return waitUntil(() => this.#isClosed || condition(), { watch: this.#changes.watch, deadline });
  }
}
