/**
 * Notices other processes' writes by polling the version, a number that changes with each write, of
 * every session or relay channel that this process follows. Where `LISTEN` works, polling only
 * catches writes whose process died before notifying. Elsewhere it is how all writes are noticed.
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
  /** Returns the items to poll. It is called anew for each full round. */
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
  /** Returns true while `LISTEN` works, so that polling can be slow. */
  readonly isNotified: () => boolean;
}

/** The polling intervals: just after a write, after a quiet period, and while `LISTEN` works. */
const BUSY_MS = 10;
const IDLE_MS = 100;
const NOTIFIED_MS = 1000;
/**
 * The maximum polling rates, without and with a working `LISTEN`. They space out the full rounds,
 * which poll every key. Recently written keys are also polled between those rounds.
 */
const KEYS_PER_MS = { polling: 10, notified: 4 };
/**
 * How long a polled session or relay channel counts as recently written, and so is polled more
 * often.
 */
const ACTIVE_MS = 2000;
const KEYS_PER_STATEMENT = 2000;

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
  /** The recently written keys, each with the time of its last write. */
  readonly #active = new Map<string, { readonly key: WatchedKey; readonly at: number }>();
  /** The last version read for each key, for noticing writes while `LISTEN` does not work. */
  #versions = new Map<string, number>();
  #lastWriteAt = -Infinity;
  #nextFullRound = 0;
  #isClosed = false;

  constructor(options: PollerOptions) {
    this.#options = options;
    void this.#run();
  }

  /**
   * Marks a key as just written, so that it is polled more often for a while. Does nothing while
   * `LISTEN` works.
   */
  touch(key: WatchedKey): void {
    if (this.#options.isNotified()) return;
    this.#lastWriteAt = this.#options.clock.epoch();
    this.#active.set(key.join(" "), { key, at: this.#lastWriteAt });
    this.#changes.notify();
  }

  close(): void {
    this.#isClosed = true;
    this.#changes.notify();
  }

  async #run(): Promise<void> {
    const { clock, isNotified } = this.#options;
    for (let minDelayMs = 0; ;) {
      const lastWriteAt = this.#lastWriteAt;
      const now = clock.epoch();
      const delay = isNotified() ? NOTIFIED_MS : pollDelay(now - lastWriteAt);
      // Wait for the polling interval, which a write cuts short. The second wait still enforces the
      // minimum delay between rounds.
      await this.#wait(now + delay, () => this.#lastWriteAt !== lastWriteAt);
      await this.#wait(now + Math.max(BUSY_MS, minDelayMs), () => false);
      if (this.#isClosed) return;
      // Ignore a failed poll and back off. The store's other calls will report the failure.
      minDelayMs = await this.#round().catch(() => NOTIFIED_MS);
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
    const isFullRound = now >= this.#nextFullRound;
    const due = isFullRound ? [...keys()] : [...this.#active.values()].map(({ key }) => key);
    const before = this.#versions;
    // Start a new map of versions, so that keys that are not watched any more are dropped.
    if (isFullRound) {
      this.#versions = new Map();
      this.#nextFullRound = now + due.length / KEYS_PER_MS[isNotified() ? "notified" : "polling"];
    }
    for (let at = 0; at < due.length; at += KEYS_PER_STATEMENT)
      await this.#read(due.slice(at, at + KEYS_PER_STATEMENT), before);
    // Limit the rate at which the recently written keys are polled.
    return Math.ceil(Math.min(due.length, this.#active.size) / KEYS_PER_MS.polling);
  }

  /**
   * Reads the versions of `keys` in one statement, and reports each. Without `LISTEN`, a key whose
   * version differs from that in `before` is marked as just written.
   */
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
