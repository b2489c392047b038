/** Deletes ended sessions after the current retention period. */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { RetentionPeriod } from "./retention-period.ts";
import type { SessionTables, StoredManifest } from "./session-tables.ts";

export interface RetentionOptions {
  readonly time: TimeSource;
  readonly period: RetentionPeriod;
  /** Returns `undefined` for a session that this process cannot read. */
  readonly endOf: (tables: SessionTables, row: StoredManifest) => number | undefined;
}

const CLEANUP_SECONDS = 3600;
const RETRY_SECONDS = 60;
/** Due sessions are woken between two such rounds. */
const PAGES_AT_ONCE = 20;

export class Retention {
  readonly #options: RetentionOptions;
  #runAt = -Infinity;
  #cleanup = { nextAt: -Infinity, seconds: Infinity };

  constructor(options: RetentionOptions) {
    this.#options = options;
  }

  /** Does the work that is due. Returns when to call it again. */
  async run(tables: SessionTables): Promise<number> {
    const { time, period } = this.#options;
    const now = time.epoch();
    if (now < this.#runAt) return this.#runAt;
    this.#runAt = now + RETRY_SECONDS;
    const { seconds, until } = await period.current(tables);
    if (now >= this.#cleanup.nextAt || seconds < this.#cleanup.seconds) {
      this.#cleanup = { nextAt: now + CLEANUP_SECONDS, seconds };
      try {
        if (await this.#dateEarlierSessions(tables, now)) this.#cleanup.nextAt = now;
      } finally {
        // Those sessions may have lengthened the period.
        await tables.expire(now - (await period.current(tables)).seconds);
      }
    }
    return (this.#runAt = Math.min(until, this.#cleanup.nextAt));
  }

  /** An unreadable session gets the latest time at which it can have ended. Returns whether there may be more. */
  async #dateEarlierSessions(tables: SessionTables, now: number): Promise<boolean> {
    const { period, endOf } = this.#options;
    for (let page = 0; page < PAGES_AT_ONCE; page += 1) {
      const sessions = (await tables.undated()).map((row) => ({
        ...row,
        end: endOf(tables, row) ?? Math.min(row.expires, now),
      }));
      if (sessions.length === 0) return false;
      await period.inherit(
        tables,
        Math.max(...sessions.map(({ expires, end }) => Math.round(expires - end))),
      );
      await tables.date(sessions);
    }
    return true;
  }
}
