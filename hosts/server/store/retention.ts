/**
 * Deletes ended sessions after the current retention period.
 *
 * Each ended session's row holds its end time, so a changed `retention` option also applies to
 * sessions that have already ended. Version 0.3 and earlier stored the time of deletion instead.
 * A cleanup first converts such rows, taking the end time from the session's decrypted state.
 */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { RetentionPeriod } from "./retention-period.ts";
import type { SessionTables, StoredManifest } from "./session-tables.ts";

export interface RetentionOptions {
  readonly time: TimeSource;
  readonly period: RetentionPeriod;
  /**
   * Returns a stored session's end time, or `undefined` if this process cannot read the session.
   */
  readonly endOf: (tables: SessionTables, row: StoredManifest) => number | undefined;
}

const CLEANUP_SECONDS = 3600;
const RETRY_SECONDS = 60;
/**
 * The number of pages of sessions from earlier releases that get their end times in one call of
 * `run`. It is limited so that due sessions are woken between calls.
 */
const PAGES_AT_ONCE = 20;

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
        if (await this.#backfillEndTimes(tables, now)) this.#cleanup.nextAt = now;
      } finally {
        // Read the period again, since sessions of an earlier release may have lengthened it.
        await tables.expire(now - (await period.current(tables)).seconds);
      }
    }
    // Run again at the next cleanup, or earlier if the period must be read again (`until`).
    return (this.#runAt = Math.min(until, this.#cleanup.nextAt));
  }

  /**
   * Stores the end times of sessions from earlier releases, which stored only a deletion time, and
   * returns true if there may be more. An unreadable session gets the latest time at which it can
   * have ended. Without the `retention` option, the longest period that these sessions had is
   * adopted.
   */
  async #backfillEndTimes(tables: SessionTables, now: number): Promise<boolean> {
    const { period, endOf } = this.#options;
    for (let page = 0; page < PAGES_AT_ONCE; page += 1) {
      const sessions = (await tables.withoutEndTime()).map((row) => ({
        ...row,
        end: endOf(tables, row) ?? Math.min(row.expires, now),
      }));
      if (sessions.length === 0) return false;
      await period.inherit(
        tables,
        Math.max(...sessions.map(({ expires, end }) => Math.round(expires - end))),
      );
      await tables.storeEndTimes(sessions);
    }
    return true;
  }
}
