/**
 * Implements the session tables in PostgreSQL. Every change is a single statement, so that a paused
 * process holds no lock.
 */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { Notifications } from "../../database/postgres-notifications.ts";
import { PostgresPool } from "../../database/postgres-pool.ts";
import { setUpStore } from "../../database/postgres-setup.ts";
import { SESSION_LAYOUT } from "./postgres-layout.ts";
import { postgresWrites } from "./postgres-writes.ts";
import { IS_EXPIRED } from "./retention-queries.ts";
import { DELETE_SESSION, SERVER } from "./session-database.ts";
import type { SessionDatabase, WritesListener } from "./session-database.ts";
import { DELETED } from "./session-tables.ts";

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
  const writes = postgresWrites(pool, clock);
  return {
    isShared: true,
    warnings,
    query: (text, values = [], certainty = "durable") => pool.query(text, values, certainty),
    write: async ({ service, name }, write) => {
      const { id, version } = write;
      if (!(await writes.add(service, write))) return false;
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
