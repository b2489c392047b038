/** The program that a database belongs to, as its errors speak of it. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Fault } from "../../dsl/errors/file-error.ts";

export interface DatabaseOwner {
  /** As in "restart the relay". */
  readonly program: string;
  /** As in "cannot use its database". */
  readonly store: string;
  /** How an error begins, if it is not that program's own. */
  readonly subject?: string;
  /** What to call PostgreSQL's server, so that it is not taken for the program. */
  readonly postgres: string;
  /** Another way to make space on a full disk, as in "or delete the messages". */
  readonly freeSpace: string;
  readonly closed: Fault;
  /** How long to wait for another process to leave a SQLite folder. */
  readonly lockWaitMs: number;
  readonly inUse: (holder: string, folder: string) => ProtocolError;
}

export const RELAY: DatabaseOwner = {
  program: "relay",
  store: "database",
  postgres: "server",
  freeSpace: "delete an account's messages with `aura relay revoke NAME --purge`",
  closed: { what: "the relay has been closed", todo: "Start it again" },
  // A relay that is stopping gives its connections two seconds to close.
  lockWaitMs: 2500,
  inUse: (holder, folder) =>
    new ProtocolError({
      code: "InvalidInput",
      what: `another relay (${holder}) is using ${folder}`,
      todo: "Stop it, or use another folder. Several relay processes can share only a PostgreSQL database",
    }),
};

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
