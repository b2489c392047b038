/**
 * Converts the rows in which version 0.3 and earlier stored a session's time of deletion. They get
 * the session's end time, from its decrypted state.
 */
import type { RetentionPeriod } from "../retention-period.ts";
import type { SessionTables, StoredManifest } from "../session-tables.ts";

export interface EndTimeSources {
  readonly period: RetentionPeriod;
  /** Returns a stored session's end time, or `undefined` if this process cannot read the session. */
  readonly endOf: (tables: SessionTables, row: StoredManifest) => number | undefined;
}

/** The number of pages that one call converts. It is limited so that due sessions are woken between calls. */
const PAGES_AT_ONCE = 20;

/**
 * Converts some rows, and returns true if there may be more. An unreadable session gets the latest
 * time at which it can have ended. Without the `retention` option, the longest period that these
 * sessions had is adopted.
 */
export async function backfillEndTimes(
  tables: SessionTables,
  { period, endOf }: EndTimeSources,
  now: number,
): Promise<boolean> {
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
