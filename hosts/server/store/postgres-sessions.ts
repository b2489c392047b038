/** Sessions in PostgreSQL. Every change is one statement, so a process that is paused holds no lock. */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { Notifications } from "../../database/postgres-notifications.ts";
import { PostgresPool } from "../../database/postgres-pool.ts";
import {
  SELECT_VERSION,
  SERVER,
  SETTINGS_TABLE,
  refuseNewerSchema,
  tables,
} from "./session-database.ts";
import type { SessionDatabase, Writer, WritesListener } from "./session-database.ts";
import type { SessionWrite } from "./session-tables.ts";

const CHANNEL = "aura_session";
/** The session's row is locked first, and orders the writes to its log and seats. */
const FUNCTIONS = `
  ALTER TABLE aura_sessions ALTER head SET STORAGE EXTERNAL;
  ALTER TABLE aura_session_log ALTER events SET STORAGE EXTERNAL, ALTER secrets SET STORAGE EXTERNAL;
  CREATE FUNCTION aura_session_write(
    _service TEXT, _id TEXT, _version INTEGER, _kind TEXT, _room TEXT, _session TEXT, _open BOOLEAN,
    _due FLOAT8, _expires FLOAT8, _head BYTEA, _events BYTEA, _secrets BYTEA, _erases BOOLEAN,
    _tokens TEXT[], _owners TEXT[], _writer TEXT) RETURNS BOOLEAN LANGUAGE plpgsql AS $$
  BEGIN
    IF current_setting('synchronous_commit') = 'off' THEN SET LOCAL synchronous_commit = on; END IF;
    IF _version = 1 THEN
      INSERT INTO aura_sessions VALUES (_service, _id, 1, _kind, _room, _session, _open, _due, _expires, _head)
        ON CONFLICT DO NOTHING;
    ELSE
      UPDATE aura_sessions s SET version = _version, kind = _kind, room = _room, session = _session,
          is_open = is_open AND _open, due = _due, expires = _expires, head = _head
        WHERE service = _service AND id = _id AND version = _version - 1
          AND (room IS NOT DISTINCT FROM _room OR NOT (is_open AND _open) OR NOT EXISTS (
            SELECT FROM aura_sessions WHERE service = _service AND room = _room AND is_open))
        RETURNING s.is_open INTO _open;
    END IF;
    IF NOT FOUND THEN RETURN false; END IF;
    IF _erases THEN
      _secrets := NULL;
      UPDATE aura_session_log SET secrets = NULL WHERE service = _service AND id = _id AND secrets IS NOT NULL;
    END IF;
    IF _events IS NOT NULL OR _secrets IS NOT NULL THEN
      INSERT INTO aura_session_log VALUES (_service, _id, _version, _events, _secrets);
    END IF;
    IF _tokens IS NOT NULL THEN
      DELETE FROM aura_session_seats WHERE service = _service AND id = _id;
      INSERT INTO aura_session_seats SELECT _service, _id, * FROM unnest(_tokens, _owners);
    END IF;
    IF NOT _open THEN
      UPDATE aura_session_seats SET owner = NULL WHERE service = _service AND id = _id;
    END IF;
    PERFORM pg_notify('${CHANNEL}', concat_ws(' ', _writer, _service, _version, _id));
    RETURN true;
  END $$;
  CREATE FUNCTION aura_session_delete() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN
    DELETE FROM aura_session_log WHERE service = OLD.service AND id = OLD.id;
    DELETE FROM aura_session_seats WHERE service = OLD.service AND id = OLD.id;
    RETURN NULL;
  END $$;
  CREATE TRIGGER aura_session_delete AFTER DELETE ON aura_sessions
    FOR EACH ROW EXECUTE FUNCTION aura_session_delete();`;
/** "aurs" in ASCII. */
const SCHEMA_LOCK = 0x61757273;
const HAS_SETTINGS = "SELECT WHERE to_regclass('aura_session_settings') IS NOT NULL";
const CREATE = `
  DO $create$ BEGIN
    PERFORM pg_advisory_xact_lock(${SCHEMA_LOCK});
    ${SETTINGS_TABLE};
    IF NOT EXISTS (${SELECT_VERSION}) THEN ${tables('TEXT COLLATE "C"', "BYTEA")} ${FUNCTIONS} END IF;
  END $create$`;
const WRITE = `
  SELECT WHERE aura_session_write($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16)`;
const BATCH_SESSIONS = 200;
const DELETE_EXPIRED = `
  DELETE FROM aura_sessions WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM aura_sessions WHERE service = $1 AND expires <= $2
    ORDER BY expires LIMIT ${BATCH_SESSIONS} FOR UPDATE SKIP LOCKED))
  RETURNING 1`;

export async function openPostgresSessions(
  url: string,
  clock: TimeSource,
  listener: WritesListener,
): Promise<SessionDatabase> {
  const pool = new PostgresPool(url, clock, SERVER);
  const notifications = new Notifications(pool, clock);
  const close = (): Promise<void> => {
    notifications.close();
    return pool.close();
  };
  try {
    await createSchema(pool);
    await notifications.listen({
      channel: CHANNEL,
      onNotice: (service, text, name) => {
        const space = text.indexOf(" ");
        listener.onWrite({ service, name }, text.slice(space + 1), Number(text.slice(0, space)));
      },
      onReconnect: listener.onReconnect,
    });
  } catch (error) {
    await close();
    throw error;
  }
  const names = new Map<string, string>();
  const query = (text: string, values: readonly unknown[] = []): Promise<readonly unknown[]> => {
    const name = getOrMake(names, text, () => `aura_session${names.size}`);
    return pool.query({ name, text, values: [...values] });
  };
  return {
    isShared: true,
    query,
    write: async (writer, write) => (await query(WRITE, valuesOf(writer, write))).length > 0,
    deleteExpired: async (service, now) =>
      (await query(DELETE_EXPIRED, [service, now])).length === BATCH_SESSIONS,
    // Autovacuum does it.
    shrink: async () => undefined,
    close,
  };
}

/** Existing tables are only read, so that their user needs no right to create any. */
async function createSchema(pool: PostgresPool): Promise<void> {
  const version = (): Promise<readonly object[]> => pool.query({ text: SELECT_VERSION });
  const hasSettings = (await pool.query({ text: HAS_SETTINGS })).length > 0;
  if (!hasSettings || (await version()).length === 0) await pool.query({ text: CREATE });
  refuseNewerSchema((await version())[0]);
}

function valuesOf({ service, name }: Writer, write: SessionWrite): readonly unknown[] {
  const { id, version, kind, room, session, isOpen, due, expires, head, seats } = write;
  const row = [service, id, version, kind, room, session, isOpen, due, expires, head];
  const entry = [write.events, write.secrets, write.erasesSecrets];
  return [
    ...row,
    ...entry,
    seats?.map(({ token }) => token),
    seats?.map(({ owner }) => owner),
    name,
  ];
}
