/**
 * The queries that store each session's end time and each process's retention.
 *
 * Version 0.3 and earlier stored the time of deletion in the column `expires`. This version stores
 * the session's end time there, plus an offset of millions of years. So no table is altered, the
 * column's index still works, and the two forms can be told apart.
 */
import * as v from "valibot";
import { withManifests } from "./manifest-pages.ts";
import type { SessionDatabase } from "./session-database.ts";
import { storedManifests } from "./session-queries.ts";
import type { RetentionQueries } from "./session-tables.ts";

const OFFSET = 2 ** 47;
/**
 * The lower bound of `expires` in the current format. A value outside `LOWEST` to `HIGHEST` is a
 * deletion time from an earlier release.
 */
const LOWEST = OFFSET - 2 ** 42;
const HIGHEST = OFFSET + 2 ** 42;
/**
 * An SQL condition for the expired sessions of the service `$1`. `$2` is the `endMark` of the
 * cutoff time.
 */
export const IS_EXPIRED: string = `service = $1 AND expires >= ${LOWEST} AND expires <= $2 AND due IS NULL`;

const PAGE = 100;
/**
 * Selects the sessions whose `expires` is in the format of version 0.3. There are two queries, so
 * that each scans one index range. The second finds sessions that were to be kept forever.
 */
const SELECT_OLD_FORMAT = [`< ${LOWEST}`, `> ${HIGHEST}`].map((range) =>
  withManifests(
    `SELECT id, expires FROM aura_sessions WHERE service = $1 AND expires ${range} ORDER BY expires LIMIT ${PAGE}`,
    "expires",
  ),
);
/**
 * The numbers of the SQL parameters that hold a page's session ids (2, 4, 6…). Each is followed by
 * that session's new `expires`. A short page is padded with an empty id, which matches no row.
 */
const ID_PARAMETER_NUMBERS = Array.from({ length: PAGE }, (_, at) => 2 * at + 2);
/**
 * Converts the `expires` of a page of sessions to the current format. It skips rows that are
 * already converted or have not ended, because an id can be reused after a deletion. The `+ 0`
 * keeps the planner from using the index on `expires`.
 */
const CONVERT_END_TIMES = `
  UPDATE aura_sessions
  SET expires = CASE id ${ID_PARAMETER_NUMBERS.map((at) => `WHEN $${at} THEN $${at + 1}`).join(" ")} ELSE expires END
  WHERE service = $1 AND id IN (${ID_PARAMETER_NUMBERS.map((at) => `$${at}`).join()})
    AND expires + 0 NOT BETWEEN ${LOWEST} AND ${HIGHEST}`;
/**
 * Upserts this process's retention, as a setting named `retention SERVICE SECONDS` whose value is
 * the current time. It inserts nothing into an emptied settings table, so that the next start can
 * still report the loss.
 */
const ANNOUNCE = `
  INSERT INTO aura_session_settings (name, value)
  SELECT $1, $2 FROM aura_session_settings WHERE name = 'schema_version'
  ON CONFLICT (name) DO UPDATE SET value = excluded.value`;
const SELECT_ENDED = `SELECT id FROM aura_sessions WHERE service = $1 AND expires BETWEEN ${LOWEST} AND ${HIGHEST} LIMIT 1`;
const ANNOUNCED = "SELECT name, value FROM aura_session_settings WHERE name LIKE $1";

const expiry = v.object({ expires: v.number() });
const settings = v.array(v.object({ name: v.string(), value: v.string() }));

/**
 * Returns the value of the `expires` column for a session that ended at the given time. It encodes
 * the end time, not the time of deletion.
 */
export function endMark(endedAt: number): number {
  return OFFSET + endedAt;
}

export function retentionQueries(
  query: SessionDatabase["query"],
  service: string,
): RetentionQueries {
  const prefix = `retention ${service} `;
  return {
    withoutEndTime: async () => {
      for (const sql of SELECT_OLD_FORMAT) {
        const rows = await query(sql, [service]);
        if (rows.length > 0)
          return storedManifests(rows).map((row, at) => ({ ...row, ...v.parse(expiry, rows[at]) }));
      }
      return [];
    },
    storeEndTimes: async (sessions) => {
      const pairs = sessions.map(({ id, end }) => [id, endMark(end)]);
      await query(CONVERT_END_TIMES, [
        service,
        ...ID_PARAMETER_NUMBERS.flatMap((_, at) => pairs[at] ?? ["", 0]),
      ]);
    },
    hasEnded: async () => (await query(SELECT_ENDED, [service])).length > 0,
    announceRetention: async (seconds, now) =>
      void (await query(ANNOUNCE, [`${prefix}${seconds}`, `${now}`])),
    retentions: async () =>
      v.parse(settings, await query(ANNOUNCED, [`${prefix}%`])).map(({ name, value }) => ({
        seconds: Number(name.slice(prefix.length)),
        at: Number(value),
      })),
  };
}
