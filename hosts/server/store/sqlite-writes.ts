/** Writes sessions to SQLite. The writes that are due together share a transaction. */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Statement } from "../../database/sqlite-connection.ts";
import type { SqliteFile } from "../../database/sqlite-file.ts";
import { GroupCommit, sizeOf } from "./group-commit.ts";
import type { ServiceWrite } from "./group-commit.ts";
import { STAMP } from "./session-database.ts";
import type { SessionWrite } from "./session-tables.ts";

/**
 * An SQL condition for optimistic locking. It matches the session only if its stored version is one
 * below the new one (`$3`) and, if `$11` is given, its stored manifest begins with those bytes.
 */
const IS_PREVIOUS_VERSION = `service = $1 AND id = $2 AND version = $3 - 1 AND ($11 IS NULL OR ${STAMP} = $11)`;
const CREATE = `
  INSERT INTO aura_sessions VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT DO NOTHING`;
/**
 * The common update, which sets only the columns that change, because SQLite rewrites the index
 * entries of every column that is set.
 */
const UPDATE_COMMON = `
  UPDATE aura_sessions SET version = $3, due = $8, expires = $9, head = $10
  WHERE ${IS_PREVIOUS_VERSION}
    AND kind = $4 AND room IS $5 AND session IS $6 AND is_open = $7`;
/**
 * The general update, which is tried if `UPDATE_COMMON` matches no row. It changes nothing if
 * another open session has the same room name, and never reopens a closed session.
 */
const UPDATE_ALL = `
  UPDATE OR IGNORE aura_sessions SET version = $3, kind = $4, room = $5, session = $6,
    is_open = is_open AND $7, due = $8, expires = $9, head = $10
  WHERE ${IS_PREVIOUS_VERSION}`;
const ERASE_SECRETS = `
  UPDATE aura_session_log SET secrets = NULL WHERE service = $1 AND id = $2 AND secrets IS NOT NULL`;
const LOG = "INSERT INTO aura_session_log VALUES ($1, $2, $3, $4, $5)";
const DELETE_SEATS = "DELETE FROM aura_session_seats WHERE service = $1 AND id = $2";
const DELETE_SEAT = `${DELETE_SEATS} AND token = $3`;
const INSERT_SEAT = `
  INSERT INTO aura_session_seats
  SELECT service, id, $3, iif(is_open, $4, NULL) FROM aura_sessions WHERE service = $1 AND id = $2`;
/**
 * Clears the user of a closed session's client rows (seats), so that it stops counting against
 * their limits.
 */
const CLEAR_SEAT_OWNERS =
  "UPDATE aura_session_seats SET owner = NULL WHERE service = $1 AND id = $2";

export class SqliteWrites {
  readonly #file: SqliteFile;
  readonly #group: GroupCommit;

  constructor(file: SqliteFile, clock: TimeSource) {
    this.#file = file;
    const commit = (batch: readonly ServiceWrite[]): Promise<readonly boolean[]> =>
      file.grow(
        batch.reduce((bytes, { write }) => bytes + sizeOf(write), 0),
        () => batch.map(({ service, write }) => this.#apply(service, write)),
      );
    this.#group = new GroupCommit(
      { batchesOf: (due) => [due], commit, mayRetry: () => true },
      clock,
    );
  }

  add(service: string, write: SessionWrite): Promise<boolean> {
    return this.#group.add(service, write);
  }

  /**
   * Runs one write's statements in the open transaction. Returns false, having changed nothing, on
   * a conflict.
   */
  #apply(service: string, write: SessionWrite): boolean {
    const { id, version, kind, room, session, isOpen, due, expires, head, events, seats } = write;
    const bound = (values: readonly unknown[]): unknown[] => [
      service,
      id,
      ...values.map((value) => value ?? null),
    ];
    const run = (sql: string, ...values: readonly unknown[]): boolean =>
      this.#file.run(sql, bound(values)) > 0;
    const row = [version, kind, room, session, Number(isOpen), due, expires, bufferOf(head)];
    const update = (sql: string): boolean => run(sql, ...row, bufferOf(write.replaces));
    if (!(version === 1 ? run(CREATE, ...row) : update(UPDATE_COMMON) || update(UPDATE_ALL)))
      return false;
    const details: Statement[] = [];
    const add = (sql: string, ...values: readonly unknown[]): void =>
      void details.push(["run", sql, bound(values)]);
    const { secrets, unseated } = write;
    if (write.erasesSecrets) add(ERASE_SECRETS);
    if (events !== undefined || secrets !== undefined)
      add(LOG, version, bufferOf(events), bufferOf(secrets));
    if (unseated !== undefined) for (const token of unseated) add(DELETE_SEAT, token);
    else if (seats !== undefined) add(DELETE_SEATS);
    else if (!isOpen) add(CLEAR_SEAT_OWNERS);
    for (const { token, owner } of seats ?? []) add(INSERT_SEAT, token, owner);
    if (details.length > 0) this.#file.batch(details);
    return true;
  }
}

function bufferOf(bytes: Uint8Array | undefined): Buffer | undefined {
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
