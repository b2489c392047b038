/**
 * Describes the program that owns a database, the relay or a server, so that shared code can word
 * its errors.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Fault } from "../../dsl/errors/file-error.ts";

export interface DatabaseOwner {
  /** The program's name, as in "restart the relay". */
  readonly program: string;
  /** The program's word for its database, as in "cannot use its database". */
  readonly store: string;
  /** The opening words of an error, replacing the default "the PROGRAM cannot use its STORE". */
  readonly subject?: string;
  /**
   * The term for the PostgreSQL server in errors, chosen so that it is not confused with the
   * program.
   */
  readonly postgres: string;
  /** Advice on another way to free disk space, as in "or delete the messages". */
  readonly freeSpace: string;
  /** The message and advice for a call after the database has been closed. */
  readonly closed: Fault;
  /** How long to wait for another process to release a SQLite folder's lock. */
  readonly lockWaitMs: number;
  /** Builds the error for a SQLite folder that the process `holder` has locked. */
  readonly inUse: (holder: string, folder: string) => ProtocolError;
}

export const RELAY: DatabaseOwner = {
  program: "relay",
  store: "database",
  postgres: "server",
  freeSpace: "delete an account's messages with `aura relay revoke NAME --purge`",
  closed: { what: "the relay has been closed", todo: "Start it again" },
  // Slightly longer than the two seconds that a stopping relay gives its connections to close.
  lockWaitMs: 2500,
  inUse: (holder, folder) =>
    new ProtocolError({
      code: "InvalidInput",
      what: `another relay (${holder}) is using ${folder}`,
      todo: "Stop it, or use another folder. Several relay processes can share only a PostgreSQL database",
    }),
};

/**
 * Returns the `Storage` error that says why the owner cannot use the database described by
 * `database`.
 */
export function unusable(
  { program, store, subject = `the ${program} cannot use its ${store}` }: DatabaseOwner,
  database: string,
  { what, todo }: Fault,
): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    what: `${subject} ${database}: ${what}`,
    todo,
  });
}
