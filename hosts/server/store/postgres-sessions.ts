/**
 * Implements the session tables in PostgreSQL. Every change is a single statement, so that a paused
 * process holds no lock.
 */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { Notifications } from "../../database/postgres-notifications.ts";
import { PostgresPool } from "../../database/postgres-pool.ts";
import { setUpStore } from "../../database/postgres-setup.ts";
import { SESSION_LAYOUT } from "./postgres-layout.ts";
import { IS_EXPIRED } from "./retention-queries.ts";
import { DELETE_SESSION, SERVER, STAMP } from "./session-database.ts";
import type { SessionDatabase, WritesListener } from "./session-database.ts";
import { DELETED } from "./session-tables.ts";
import type { SessionWrite } from "./session-tables.ts";

/**
 * The condition for one session's rows. The write statements share these parameters: `$1` service,
 * `$2` id, `$3` new version, `$4` to `$10` the other columns in the order of `CREATE` (see
 * `SessionWrite`), `$11` new events, `$12` new secrets, `$13` the tokens of new seats (index rows),
 * or null if the seats are unchanged, and `$14` their users. `UPDATE` adds `$15` (whether to erase
 * earlier secrets), `$16` (the expected stamp: the random prefix of the stored manifest, which
 * identifies a write) and `$17` (the tokens of the seats to delete, or null for all).
 */
const THIS_SESSION = "service = $1 AND id = $2";
/**
 * The part of a write that appends to the log and inserts the seats (the rows by which clients and
 * lists find a session), if the session's own row was written.
 */
const ADD_DETAILS = `
  logged AS (
    INSERT INTO aura_session_log (service, id, version, events, secrets)
    SELECT $1, $2, $3, $11::bytea, $12::bytea FROM written WHERE $11 IS NOT NULL OR $12 IS NOT NULL
  ), seated AS (
    INSERT INTO aura_session_seats (service, id, token, owner)
    SELECT $1, $2, token, CASE WHEN is_open THEN owner END
    FROM written, unnest($13::text[], $14::text[]) AS seats(token, owner)
  )`;
const CREATE = `
  WITH written AS (
    INSERT INTO aura_sessions (service, id, version, kind, room, session, is_open, due, expires, head)
    VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT DO NOTHING RETURNING is_open
  ), ${ADD_DETAILS} SELECT FROM written`;
/**
 * Writes a new version if the previous one is still current. The session's row is locked first,
 * which serializes writes to its log and seats. Deleting and inserting seats in one statement is
 * safe: its snapshot has all rows of the previous version, and no part of it sees rows that another
 * part adds.
 */
const UPDATE = `
  WITH written AS (
    UPDATE aura_sessions SET version = $3, kind = $4, room = $5, session = $6,
      is_open = is_open AND $7, due = $8, expires = $9, head = $10
    WHERE ${THIS_SESSION} AND version = $3 - 1 AND ($16::bytea IS NULL OR ${STAMP} = $16)
      AND (room IS NOT DISTINCT FROM $5 OR NOT (is_open AND $7) OR NOT EXISTS (
        SELECT FROM aura_sessions WHERE service = $1 AND room = $5 AND is_open))
    RETURNING is_open
  ), ${ADD_DETAILS}, erased AS (
    UPDATE aura_session_log SET secrets = NULL FROM written WHERE $15 AND ${THIS_SESSION} AND secrets IS NOT NULL
  ), unseated AS (
    DELETE FROM aura_session_seats USING written WHERE $13 IS NOT NULL AND ${THIS_SESSION}
      AND ($17::text[] IS NULL OR token = ANY ($17))
  ), closed AS (
    UPDATE aura_session_seats SET owner = NULL FROM written WHERE $13 IS NULL AND NOT is_open AND ${THIS_SESSION}
  ) SELECT FROM written`;
/**
 * Selects a watched session's current version, for polling. `watched.owner` is its service, and
 * `watched.name` its id.
 */
const SELECT_WATCHED_VERSION =
  "SELECT version FROM aura_sessions WHERE service = watched.owner AND id = watched.name";
/** The most expired sessions that one statement deletes. */
const BATCH_SESSIONS = 200;
const DELETE_EXPIRED = `
  DELETE FROM aura_sessions WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM aura_sessions WHERE ${IS_EXPIRED}
    ORDER BY expires LIMIT ${BATCH_SESSIONS} FOR UPDATE SKIP LOCKED))
  RETURNING 1`;

/**
 * Connects to the database, sets up its tables, and listens for writes. Each write or deletion is
 * announced to other processes as the text `WRITER SERVICE VERSION ID`, of which `onNotice` gets
 * `VERSION ID` as its `text`.
 */
export async function openPostgresSessions(
  url: string,
  clock: TimeSource,
  listener: WritesListener,
): Promise<SessionDatabase> {
  const pool = new PostgresPool(url, clock, SERVER);
  const fail = async (error: unknown): Promise<never> => {
    await pool.close();
    throw error;
  };
  const { suffix, warnings } = await setUpStore(pool, url, SESSION_LAYOUT).catch(fail);
  const notifications = new Notifications(pool, clock, `aura_session${suffix}`);
  await notifications
    .listen({
      onNotice: (service, text, name) => {
        const space = text.indexOf(" ");
        listener.onWrite({ service, name }, text.slice(space + 1), Number(text.slice(0, space)));
      },
      onReconnect: listener.onReconnect,
      keys: listener.watched,
      version: SELECT_WATCHED_VERSION,
      onVersion: (service, id, version) => listener.onWrite({ service, name: "" }, id, version),
    })
    .catch(fail);
  return {
    isShared: true,
    warnings,
    query: (text, values = [], certainty = "durable") => pool.query(text, values, certainty),
    write: async ({ service, name }, write) => {
      const { id, version } = write;
      if (!(await writeSession(pool, service, write))) return false;
      notifications.announce([service, id], `${name} ${service} ${version} ${id}`);
      return true;
    },
    delete: async ({ service, name }, id, stamp) => {
      const deleted = await pool.query(
        `${DELETE_SESSION} RETURNING 1`,
        [service, id, stamp],
        "durable",
      );
      if (deleted.length === 0) return false;
      notifications.announce([service, id], `${name} ${service} ${DELETED} ${id}`);
      return true;
    },
    deleteExpired: async (service, mark) =>
      (await pool.query(DELETE_EXPIRED, [service, mark], "write")).length === BATCH_SESSIONS,
    // PostgreSQL's autovacuum reclaims the space.
    shrink: async () => undefined,
    close: () => notifications.close(),
  };
}

/**
 * Performs one write. Returns false if another write came first, or another open session has the
 * same room.
 */
async function writeSession(
  pool: PostgresPool,
  service: string,
  write: SessionWrite,
): Promise<boolean> {
  const { id, version, kind, room, session, isOpen, due, expires, head, seats } = write;
  const row = [service, id, version, kind, room, session, isOpen, due, expires, head];
  const values = [
    ...row,
    write.events,
    write.secrets,
    seats?.map(({ token }) => token),
    seats?.map(({ owner }) => owner),
  ];
  const written =
    version === 1
      ? pool.query(CREATE, values, "write")
      : pool.query(
          UPDATE,
          [...values, write.erasesSecrets, write.replaces, write.unseated],
          "write",
        );
  return (await written).length > 0;
}
