/**
 * Deletes ended sessions after the current retention period.
 *
 * Each ended session's row holds its end time, so a changed `retention` option also applies to
 * sessions that have already ended.
 */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { backfillEndTimes } from "./migrations/end-times.ts";
import type { EndTimeSources } from "./migrations/end-times.ts";
import type { SessionTables } from "./session-tables.ts";

export interface RetentionOptions extends EndTimeSources {
  readonly time: TimeSource;
}

const CLEANUP_SECONDS = 3600;
const RETRY_SECONDS = 60;

export class Retention {
  readonly #options: RetentionOptions;
  /** The time before which `run` does nothing. */
  #runAt = -Infinity;
  /**
   * The time of the next cleanup, and the retention period that the last one used. A shorter period
   * triggers one at once.
   */
  #cleanup = { nextAt: -Infinity, seconds: Infinity };

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  /**
   * Deletes expired sessions if a cleanup is due, and returns when to call this again. A cleanup
   * first stores the end times that earlier releases omitted, and is due again at once while more
   * of those may remain.
   */
  async run(tables: SessionTables): Promise<number> {
    const { time, period } = this.#options;
    const now = time.epoch();
    if (now < this.#runAt) return this.#runAt;
    // If the rest throws, the next attempt waits this long.
    this.#runAt = now + RETRY_SECONDS;
    const { seconds, until } = await period.current(tables);
    if (now >= this.#cleanup.nextAt || seconds < this.#cleanup.seconds) {
      this.#cleanup = { nextAt: now + CLEANUP_SECONDS, seconds };
      try {
        if (await backfillEndTimes(tables, this.#options, now)) this.#cleanup.nextAt = now;
      } finally {
        // Read the period again, since sessions of an earlier release may have lengthened it.
        await tables.expire(now - (await period.current(tables)).seconds);
      }
    }
    // Run again at the next cleanup, or earlier if the period must be read again (`until`).
    return (this.#runAt = Math.min(until, this.#cleanup.nextAt));
  }
}
