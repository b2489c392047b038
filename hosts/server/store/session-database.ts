/**
 * Defines the session tables, and the operations that differ between SQLite and PostgreSQL. All
 * other queries are shared.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import type { DatabaseConnection } from "../../database/connection.ts";
import type { DatabaseOwner } from "../../database/owner.ts";
import { settingsTable } from "../../database/tables.ts";
import type { Table } from "../../database/tables.ts";
import { STAMP_BYTES } from "./session-tables.ts";
import type { SessionWrite } from "./session-tables.ts";

const SCHEMA_VERSION = 1;
export const SQLITE_FILE = "sessions.db";

/** How the database layer's errors describe the server and its store. */
export const SERVER: DatabaseOwner = {
  program: "server",
  store: "session store",
  postgres: "database server",
  freeSpace: "shorten the retention option of serve",
  closed: { what: "it has been closed", todo: "Call serve again" },
  // Wait this long for the lock, because during a deployment the new process may start while the
  // old one is still closing.
  lockWaitMs: 15_000,
  inUse: (holder, folder) =>
    new ProtocolError({
      code: "Storage",
      reason: "AlreadyOpen",
      what: `another server (${holder}) is using the session store ${folder}`,
      todo: "Stop it, or use another folder. Several processes can share only a PostgreSQL store",
    }),
};

/** Identifies one `SessionTables` instance by its service's hash and a random name, both in hex. */
export interface Writer {
  readonly service: string;
  readonly name: string;
}

export interface WritesListener {
  /**
   * Called for each write by any process. A write found by polling has a writer with an empty name.
   */
  readonly onWrite: (writer: Writer, id: string, version: number) => void;
  /** Called after the connection was lost, during which writes may have been missed. */
  readonly onReconnect: () => void;
  /** Returns the sessions whose versions are polled for writes. */
  readonly watched: () => Iterable<readonly [service: string, id: string]>;
}

export interface SessionDatabase extends DatabaseConnection {
  /**
   * Writes a session's next version. Resolves with false if another write came first, or its room
   * is taken.
   */
  readonly write: (writer: Writer, write: SessionWrite) => Promise<boolean>;
  /**
   * Deletes a session, unless it has been written since the write with this `STAMP`. Resolves with
   * true if it was deleted.
   */
  readonly delete: (writer: Writer, id: string, stamp: Uint8Array) => Promise<boolean>;
  /**
   * Deletes a batch of sessions that ended by a cutoff time, which `mark` gives in the format of
   * the column `expires` (see `endMark`). Returns true if there may be more.
   */
  readonly deleteExpired: (service: string, mark: number) => Promise<boolean>;
  /** Returns the space of deleted data to the file system, if there is enough to be worthwhile. */
  readonly shrink: () => Promise<void>;
}

/**
 * An SQL expression for a session's stamp: the random first bytes of its encrypted manifest, which
 * identify one write.
 */
export const STAMP = `substr(head, 1, ${STAMP_BYTES})`;
/** Deletes a session if its stamp still matches. A trigger deletes its other rows. */
export const DELETE_SESSION = `DELETE FROM aura_sessions WHERE service = $1 AND id = $2 AND ${STAMP} = $3`;

export const SETTINGS: Table = settingsTable("aura_session_settings");
export const INSERT_VERSION = `INSERT INTO aura_session_settings (name, value) VALUES ('schema_version', '${SCHEMA_VERSION}')`;
export const SELECT_VERSION =
  "SELECT CAST(value AS INTEGER) AS version FROM aura_session_settings WHERE name = 'schema_version'";

/**
 * Returns the table definitions. A *seat* row maps a client's token to its session and its user
 * (`owner`). The owner is null once the session has closed, so that the index holds only the seats
 * that count against limits. The seats table also holds the lists' index keys, so that an upgrade
 * needs no right to create or alter a table.
 * @param text an SQL text type that sorts by bytes
 */
export function tables(text: string, bytes: string): readonly Table[] {
  const session = `service ${text} NOT NULL, id ${text} NOT NULL`;
  return [
    SETTINGS,
    {
      name: "aura_sessions",
      columns: `${session}, version INTEGER NOT NULL, kind ${text} NOT NULL, room ${text}, session ${text},
        is_open BOOLEAN NOT NULL, due DOUBLE PRECISION, expires DOUBLE PRECISION, head ${bytes} NOT NULL`,
      key: "service, id",
      indexes: [
        {
          name: "aura_sessions_room",
          on: "service, room",
          where: "is_open AND room IS NOT NULL",
          isUnique: true,
        },
        { name: "aura_sessions_session", on: "service, session", where: "session IS NOT NULL" },
        { name: "aura_sessions_open", on: "service, id", where: "is_open" },
        { name: "aura_sessions_kinds", on: "service, kind, is_open", where: "is_open" },
        { name: "aura_sessions_due", on: "service, kind, due, id", where: "due IS NOT NULL" },
        { name: "aura_sessions_expires", on: "service, expires", where: "expires IS NOT NULL" },
      ],
    },
    {
      name: "aura_session_log",
      columns: `${session}, version INTEGER NOT NULL, events ${bytes}, secrets ${bytes}`,
      key: "service, id, version",
    },
    {
      name: "aura_session_seats",
      columns: `${session}, token ${text} NOT NULL, owner ${text}`,
      indexes: [
        { name: "aura_session_seats_id", on: "id, service" },
        { name: "aura_session_seats_token", on: "token, service, id" },
        { name: "aura_session_seats_owner", on: "owner, service, id", where: "owner IS NOT NULL" },
      ],
    },
  ];
}

/**
 * Throws if the store was written with a newer schema.
 * @param stored the row that `SELECT_VERSION` returned
 */
export function refuseNewerSchema(stored: unknown): void {
  refuseNewer("the server's session store", stored, SCHEMA_VERSION);
}
