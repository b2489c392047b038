/**
 * A background loop that wakes stored sessions when they are due, and runs the retention cleanup.
 */
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { detached } from "./detached.ts";
import type { DueSession, SessionTables } from "./session-tables.ts";

export interface SweeperOptions {
  readonly time: TimeSource;
  /** The most sessions to wake in a second. */
  readonly rate: number;
  readonly tables: () => Promise<SessionTables>;
  /**
   * Returns the kinds of session that this process can run. A kind is the digest of a protocol
   * version together with the public key of the server that signs the session's events.
   */
  readonly kinds: () => readonly string[];
  /** Wakes a session, and resolves when its work has begun. */
  readonly wake: (id: string) => Promise<unknown>;
  /**
   * Reports stranded sessions: overdue ones whose protocol version this process does not serve, and
   * those whose server key it lacks. Called about every `STRANDED_CHECK_SECONDS`, and only on a
   * shared store, where other processes can add such sessions.
   */
  readonly reportStranded: (tables: SessionTables) => Promise<void>;
  /** Called at every sweep. Returns the time at which it next needs to run. */
  readonly cleanUp: (tables: SessionTables) => Promise<number>;
  readonly onError: (error: unknown) => void;
}

/**
 * The delay before the first sweep. It lets clients reconnect with the events that they wrote while
 * no process was running.
 */
const START_SECONDS = 3;
/**
 * The sweep interval on a shared store, where other processes add sessions without notifying this
 * one.
 */
const SHARED_SECONDS = 2;
const STRANDED_CHECK_SECONDS = 10;
/** The most due sessions that one query fetches. */
const BATCH = 32;
/**
 * The total stored size of the sessions that are woken together. In memory they take several times
 * as much.
 */
const GROUP_BYTES = 2 * 1024 * 1024;
/** The delay before another sweep, after a session could not be woken. */
const RETRY_SECONDS = 10;

export class Sweeper {
  readonly #options: SweeperOptions;
  readonly #changes = new Notifier();
  /**
   * The time of the next sweep, or `Infinity` for none. It is reset to `Infinity` as a sweep
   * begins, so that requests during that sweep are kept.
   */
  #nextSweepAt: number;
  #strandedCheckAt = 0;
  isStopped = false;
  /**
   * The rate limit's current second: when it ends, and how many more sessions may be woken in it.
   */
  #budget = { until: -Infinity, left: 0 };

  constructor(options: SweeperOptions) {
    this.#options = options;
    this.#nextSweepAt = options.time.epoch() + START_SECONDS;
    void detached(() => this.#run());
  }

  /**
   * Brings the next sweep forward to `due`, the time at which an unloaded session must be woken,
   * unless one is scheduled by then. It stays at least a second away, so that an overdue session
   * cannot cause a busy loop.
   */
  scheduleSweep(due: number): void {
    if (due >= this.#nextSweepAt) return;
    this.#nextSweepAt = Math.max(due, this.#options.time.epoch() + 1);
    this.#changes.notify();
  }

  stop(): void {
    this.isStopped = true;
    this.#changes.notify();
  }

  async #run(): Promise<void> {
    const { time, onError } = this.#options;
    while (!this.isStopped) {
      const epoch = this.#nextSweepAt;
      const isRescheduledOrStopped = (): boolean => this.isStopped || this.#nextSweepAt !== epoch;
      if (
        await waitUntil(isRescheduledOrStopped, {
          watch: this.#changes.watch,
          deadline: { time, epoch },
        })
      )
        continue;
      this.#nextSweepAt = Infinity;
      const next = await this.#sweep().catch((error: unknown) => {
        if (!this.isStopped) onError(error);
        return time.epoch() + SHARED_SECONDS;
      });
      this.scheduleSweep(next);
    }
  }

  /**
   * Wakes all due sessions, runs the cleanup, and returns when to sweep again. A shared store is
   * swept every `SHARED_SECONDS`, so it needs no extra sweep for the next cleanup.
   */
  async #sweep(): Promise<number> {
    const { time, kinds, reportStranded, cleanUp } = this.#options;
    const tables = await this.#options.tables();
    let next = Infinity;
    for (const kind of kinds()) next = Math.min(next, await this.#sweepKind(tables, kind));
    const now = time.epoch();
    if (tables.isShared && now >= this.#strandedCheckAt) {
      this.#strandedCheckAt = now + STRANDED_CHECK_SECONDS;
      await reportStranded(tables);
    }
    const cleanupAt = await cleanUp(tables);
    return Math.min(next, tables.isShared ? now + SHARED_SECONDS : cleanupAt);
  }

  /**
   * Waits for the rate limit, and returns how many sessions may be woken. Waking all at once after
   * an outage would flood the services that their actions call.
   */
  async #allowance(): Promise<number> {
    const { time, rate } = this.#options;
    const { until: epoch, left } = this.#budget;
    if (left > 0 && time.epoch() < epoch) return left;
    if (time.epoch() < epoch)
      await waitUntil(() => this.isStopped, {
        watch: this.#changes.watch,
        deadline: { time, epoch },
      });
    this.#budget = { until: time.epoch() + 1, left: Math.ceil(rate) };
    return this.#budget.left;
  }

  async #wake(id: string): Promise<void> {
    const { time, wake, onError } = this.#options;
    await wake(id).catch((error: unknown) => {
      if (!this.isStopped) onError(error);
      this.scheduleSweep(time.epoch() + RETRY_SECONDS);
    });
  }

  async #wakeAll(tables: SessionTables, due: readonly DueSession[]): Promise<void> {
    const ids = due.map(({ id }) => id);
    for (const group of await groupBySize(tables, ids))
      if (!this.isStopped) await Promise.all(group.map((id) => this.#wake(id)));
  }

  /** Wakes the due sessions of one kind in batches, and returns when the next one is due. */
  async #sweepKind(tables: SessionTables, kind: string): Promise<number> {
    const { time } = this.#options;
    const now = time.epoch();
    for (let last: DueSession | undefined; !this.isStopped;) {
      const limit = Math.min(BATCH, await this.#allowance());
      const batch = await tables.due(kind, last, limit);
      const due = batch.filter((session) => session.due <= now);
      this.#budget.left -= due.length;
      await this.#wakeAll(tables, due);
      if (due.length < limit) return batch[due.length]?.due ?? Infinity;
      last = batch.at(-1);
    }
    return Infinity;
  }
}

/**
 * Splits sessions into groups to wake together, keeping their order. A group ends with the session
 * that reaches `GROUP_BYTES`.
 */
async function groupBySize(
  tables: SessionTables,
  ids: readonly string[],
): Promise<readonly (readonly string[])[]> {
  if (ids.length < 2) return [ids];
  const sizes = await tables.sizes(ids);
  const groups: string[][] = [];
  let bytes = Infinity;
  for (const id of ids) {
    if (bytes >= GROUP_BYTES) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(id);
    bytes += sizes.get(id) ?? 0;
  }
  return groups;
}
