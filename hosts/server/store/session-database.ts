/** The session tables, and what differs between SQLite and PostgreSQL. All other queries are shared. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import type { DatabaseConnection } from "../../database/connection.ts";
import type { DatabaseOwner } from "../../database/owner.ts";
import type { SessionWrite } from "./session-tables.ts";

const SCHEMA_VERSION = 1;

export const SERVER: DatabaseOwner = {
  program: "server",
  store: "session store",
  postgres: "database server",
  freeSpace: "shorten the retention option of serve",
  closed: { what: "it has been closed", todo: "Call serve again" },
  // In a deploy, the new process may start while the old one is still closing.
  lockWaitMs: 15_000,
  inUse: (holder, folder) =>
    new ProtocolError({
      code: "Storage",
      reason: "AlreadyOpen",
      what: `another server (${holder}) is using the session store ${folder}`,
      todo: "Stop it, or use another folder. Several processes can share only a PostgreSQL store",
    }),
};

/** One `SessionTables`. Both are hex. */
export interface Writer {
  readonly service: string;
  readonly name: string;
}

export interface WritesListener {
  /** Called for every write that takes effect, in any process. */
  readonly onWrite: (writer: Writer, id: string, version: number) => void;
  readonly onReconnect: () => void;
}

export interface SessionDatabase extends DatabaseConnection {
  readonly write: (writer: Writer, write: SessionWrite) => Promise<boolean>;
  /** Deletes some of the expired sessions. Returns whether there may be more. */
  readonly deleteExpired: (service: string, now: number) => Promise<boolean>;
  /** Gives back the space of deleted data, if it is much. */
  readonly shrink: () => Promise<void>;
}

export const SETTINGS_TABLE =
  "CREATE TABLE IF NOT EXISTS aura_session_settings (name TEXT PRIMARY KEY, value TEXT NOT NULL)";
export const SELECT_VERSION =
  "SELECT CAST(value AS INTEGER) AS version FROM aura_session_settings WHERE name = 'schema_version'";

/**
 * A seat's `owner` is null once its session has closed, so that the index holds only the seats that count.
 *
 * @param text a type that sorts by bytes
 */
export function tables(text: string, bytes: string): string {
  return `
    CREATE TABLE aura_sessions (
      service ${text} NOT NULL, id ${text} NOT NULL, version INTEGER NOT NULL, kind ${text} NOT NULL,
      room ${text}, session ${text}, is_open BOOLEAN NOT NULL, due DOUBLE PRECISION, expires DOUBLE PRECISION,
      head ${bytes} NOT NULL, PRIMARY KEY (service, id));
    CREATE UNIQUE INDEX aura_sessions_room ON aura_sessions (service, room) WHERE is_open AND room IS NOT NULL;
    CREATE INDEX aura_sessions_session ON aura_sessions (service, session) WHERE session IS NOT NULL;
    CREATE INDEX aura_sessions_open ON aura_sessions (service, id) WHERE is_open;
    CREATE INDEX aura_sessions_kinds ON aura_sessions (service, kind, is_open) WHERE is_open;
    CREATE INDEX aura_sessions_due ON aura_sessions (service, kind, due, id) WHERE due IS NOT NULL;
    CREATE INDEX aura_sessions_expires ON aura_sessions (service, expires) WHERE expires IS NOT NULL;
    CREATE TABLE aura_session_log (
      service ${text} NOT NULL, id ${text} NOT NULL, version INTEGER NOT NULL, events ${bytes}, secrets ${bytes},
      PRIMARY KEY (service, id, version));
    CREATE TABLE aura_session_seats (
      service ${text} NOT NULL, id ${text} NOT NULL, token ${text} NOT NULL, owner ${text});
    CREATE INDEX aura_session_seats_id ON aura_session_seats (id, service);
    CREATE INDEX aura_session_seats_token ON aura_session_seats (token, service, id);
    CREATE INDEX aura_session_seats_owner ON aura_session_seats (owner, service, id) WHERE owner IS NOT NULL;
    INSERT INTO aura_session_settings VALUES ('schema_version', '${SCHEMA_VERSION}');`;
}

/** @param stored the row of `SELECT_VERSION` */
export function refuseNewerSchema(stored: unknown): void {
  refuseNewer("the server's session store", stored, SCHEMA_VERSION);
}
