/**
 * The queries of `SessionTables` that are the same on both databases. `$1` is usually the service's
 * hashed name. The column `head` is a session's encrypted manifest, and `kind` its protocol version
 * and key. A query marked `"hint"` backs no acknowledgement, so it does not wait for a standby
 * database.
 */
import * as v from "valibot";
import { isBytes, isArrayBuffer } from "../../../dsl/support/built-ins.ts";
import { withManifests } from "./manifest-pages.ts";
import { STAMP } from "./session-database.ts";
import type { SessionDatabase } from "./session-database.ts";
import { STAMP_BYTES } from "./session-tables.ts";
import type { RetentionQueries, SessionTables, StoredManifest } from "./session-tables.ts";

/**
 * Selects a session's manifest as the first row, followed by its log entries after version `$3`.
 */
const READ = `
  SELECT 0 AS place, version, kind, head AS bytes, NULL AS secrets FROM aura_sessions WHERE service = $1 AND id = $2
  UNION ALL
  SELECT version, version, '', events, secrets FROM aura_session_log WHERE service = $1 AND id = $2 AND version > $3
  ORDER BY place`;
const TRUNCATE = "DELETE FROM aura_session_log WHERE service = $1 AND id = $2 AND version < $3";
/**
 * Restricts `TRUNCATE` to the session that this process wrote, in case it has been deleted and its
 * id reused. A stamp is the random prefix of encrypted data.
 */
const IF_STAMPED = `AND $4 IN (
  SELECT substr(events, 1, ${STAMP_BYTES}) FROM aura_session_log WHERE service = $1 AND id = $2 AND version = $3
  UNION ALL SELECT ${STAMP} FROM aura_sessions WHERE service = $1 AND id = $2)`;
const FIND = {
  token: "SELECT id FROM aura_session_seats WHERE service = $1 AND token = $2 ORDER BY id LIMIT 1",
  room: "SELECT id FROM aura_sessions WHERE service = $1 AND room = $2 AND is_open",
  session: "SELECT id FROM aura_sessions WHERE service = $1 AND session = $2",
};
/** Selects a page of one kind's sessions that have work scheduled, earliest first. */
const DUE = `
  SELECT id, due FROM aura_sessions WHERE service = $1 AND kind = $2 AND due IS NOT NULL AND (due, id) > ($3, $4)
  ORDER BY due, id LIMIT $5`;
const SIZES = `
  SELECT id, CAST(length(head) + (
    SELECT coalesce(sum(coalesce(length(events), 0) + coalesce(length(secrets), 0)), 0)
    FROM aura_session_log WHERE service = $1 AND id = s.id) AS DOUBLE PRECISION) AS size
  FROM aura_sessions s WHERE service = $1`;
const IDS = "SELECT id FROM aura_sessions WHERE service = $1";
const NEXT_IDS = "id > $2 ORDER BY id LIMIT $3";
const LIST = withManifests(`${IDS} AND is_open AND ${NEXT_IDS}`, "id");
/**
 * Selects ended sessions that still have work due. The subquery is materialized, so that the
 * planner uses the index of due sessions instead of scanning all sessions by id.
 */
const UNSETTLED = `
  WITH ended AS MATERIALIZED (${IDS} AND due IS NOT NULL AND NOT is_open)
  ${withManifests(`SELECT id FROM ended WHERE ${NEXT_IDS}`, "id")}`;
const ALL = withManifests(`${IDS} AND ${NEXT_IDS}`, "id");
/** Selects the lists' index keys in a range. They are stored as tokens in the seats table. */
const INDEX_KEYS = "SELECT token, id FROM aura_session_seats WHERE token > $2 AND token < $3";
const KEYS_AT_ONCE = 200;
/**
 * Inserts a batch of index keys, given as pairs of a session id and a key. It skips deleted
 * sessions and keys that exist. A short batch is padded with an empty id, which matches no session.
 */
const ADD_KEYS = `INSERT INTO aura_session_seats (service, id, token)
  SELECT service, id, column2 FROM (VALUES ${Array.from({ length: KEYS_AT_ONCE }, (_, at) => `($${2 * at + 2}, $${2 * at + 3})`).join()}) AS k
  CROSS JOIN aura_sessions WHERE service = $1 AND id = column1
    AND NOT EXISTS (SELECT 1 FROM aura_session_seats WHERE token = column2)`;
const COUNTS = `
  SELECT kind, CAST(count(*) AS INTEGER) AS count FROM aura_sessions WHERE service = $1 AND is_open GROUP BY kind`;
const ENDED =
  "SELECT kind FROM aura_sessions WHERE service = $1 AND expires IS NOT NULL ORDER BY expires";
/** Samples the kinds of ended sessions, from the 100 oldest and the 100 latest. */
const ENDED_KINDS = `
  SELECT kind FROM (${ENDED} LIMIT 100) AS oldest UNION SELECT kind FROM (${ENDED} DESC LIMIT 100) AS latest`;
const OF_OTHER_SERVICES = `
  SELECT service, kind, min(due) AS due FROM aura_sessions WHERE is_open AND service <> $1 GROUP BY service, kind`;
/** Counts the open sessions of one user, given the hash of the user's id. */
const COUNT_OF = `
  SELECT CAST(count(DISTINCT id) AS INTEGER) AS count FROM aura_session_seats WHERE service = $1 AND owner = $2`;
const SETTING = "SELECT value FROM aura_session_settings WHERE name = $1";
const INIT_SETTING =
  "INSERT INTO aura_session_settings (name, value) VALUES ($1, $2) ON CONFLICT DO NOTHING";

/**
 * Parses a binary column. libsql returns an `ArrayBuffer`, and pg a `Buffer` that may be a view of
 * a larger one.
 */
const bytes = v.pipe(
  v.union([
    v.custom<ArrayBuffer>(isArrayBuffer),
    v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
  ]),
  v.transform((value): Uint8Array => new Uint8Array(value)),
);
const text = v.string();
const number = v.number();
const maybeBytes = v.nullable(bytes);
const otherRows = v.array(v.object({ service: text, kind: text, due: v.nullable(number) }));
const manifestAndLogRows = v.array(
  v.object({ version: number, kind: text, bytes: maybeBytes, secrets: maybeBytes }),
);
const ids = v.array(v.object({ id: text }));
const dueRows = v.array(v.object({ id: text, due: number }));
const sizes = v.array(v.object({ id: text, size: number }));
const head = v.object({ id: text, version: number, kind: text, head: bytes });
const manifestRows = v.array(head);
const indexKeyRows = v.array(v.looseObject({ token: text, version: v.nullable(number) }));
const kinds = v.array(v.object({ kind: text, count: number }));
const kindNames = v.array(v.object({ kind: text }));
const countRow = v.tuple([v.object({ count: number })]);
const settingRows = v.array(v.object({ value: text }));

type Queries = Omit<
  SessionTables,
  keyof RetentionQueries | "isShared" | "opening" | "write" | "delete" | "expire" | "close"
>;

export function sessionQueries(query: SessionDatabase["query"], service: string): Queries {
  /**
   * Runs a lookup by a key that may come from a user. A key with a NUL matches nothing, and
   * PostgreSQL would reject it.
   */
  const lookUp = async (sql: string, key: string, ...more: number[]): Promise<readonly unknown[]> =>
    key.includes("\0") ? [] : query(sql, [service, key, ...more]);
  const setting = async (name: string): Promise<string | undefined> =>
    v.parse(settingRows, await query(SETTING, [name]))[0]?.value;
  return {
    service,
    read: async (id, after) => sessionInRows(id, await lookUp(READ, id, after)),
    truncate: async (id, version, stamp) => {
      const [guard, stamps] = stamp === undefined ? ["", []] : [IF_STAMPED, [Buffer.from(stamp)]];
      await query(`${TRUNCATE} ${guard} RETURNING 1`, [service, id, version, ...stamps]);
    },
    find: async (by, value) => v.parse(ids, await lookUp(FIND[by], value))[0]?.id,
    due: async (kind, { due, id } = { due: -Number.MAX_VALUE, id: "" }, limit) =>
      v.parse(dueRows, await query(DUE, [service, kind, due, id, limit], "hint")),
    sizes: async (wanted) => {
      const sql = `${SIZES} AND id IN (${wanted.map((_, at) => `$${at + 2}`).join()})`;
      const rows = v.parse(sizes, await query(sql, [service, ...wanted], "hint"));
      return new Map(rows.map(({ id, size }) => [id, size]));
    },
    list: async (after, limit) => storedManifests(await query(LIST, [service, after, limit])),
    unsettled: async (after, limit) =>
      storedManifests(await query(UNSETTLED, [service, after, limit])),
    all: async (after, limit) => storedManifests(await query(ALL, [service, after, limit])),
    indexed: async ({ above, below, isReversed, limit }) => {
      const order = isReversed ? "token DESC" : "token";
      const sql = withManifests(`${INDEX_KEYS} ORDER BY ${order} LIMIT $4`, order);
      const rows = await query(sql, [service, service + above, service + below, limit]);
      return v.parse(indexKeyRows, rows).map((row) => ({
        key: row.token.slice(service.length),
        row: row.version === null ? undefined : v.parse(head, row),
      }));
    },
    addKeys: async (keys) => {
      for (let start = 0; start < keys.length; start += KEYS_AT_ONCE) {
        const batch = Array.from({ length: KEYS_AT_ONCE }, (_, at) => keys[start + at]);
        const pairs = batch.flatMap(({ id, key } = { id: "", key: "" }) => [id, service + key]);
        await query(ADD_KEYS, [service, ...pairs]);
      }
    },
    counts: async () =>
      new Map(
        v
          .parse(kinds, await query(COUNTS, [service], "hint"))
          .map(({ kind, count }) => [kind, count]),
      ),
    endedKinds: async () =>
      v.parse(kindNames, await query(ENDED_KINDS, [service], "hint")).map(({ kind }) => kind),
    hasSessions: async (hash) => (await query(`${IDS} LIMIT 1`, [hash], "hint")).length > 0,
    ofOtherServices: async () =>
      v
        .parse(otherRows, await query(OF_OTHER_SERVICES, [service], "hint"))
        .map((row) => ({ ...row, due: row.due ?? Infinity })),
    countOf: async (owner) =>
      v.parse(countRow, await query(COUNT_OF, [service, owner], "hint"))[0].count,
    setting: async (name, initial) => {
      const stored = await setting(name);
      if (stored !== undefined || initial === undefined) return stored;
      await query(INIT_SETTING, [name, initial]);
      return setting(name);
    },
  };
}

/** Reads the result of `READ`: the manifest's row, followed by the entries of the log. */
function sessionInRows(id: string, rows: unknown): Awaited<ReturnType<Queries["read"]>> {
  const [first, ...rest] = v.parse(manifestAndLogRows, rows);
  if (!first?.bytes) return undefined;
  const entries = rest.map((row) => ({
    version: row.version,
    events: row.bytes ?? undefined,
    secrets: row.secrets ?? undefined,
  }));
  return { id, version: first.version, kind: first.kind, head: first.bytes, entries };
}

export function storedManifests(rows: unknown): readonly StoredManifest[] {
  return v.parse(manifestRows, rows);
}
