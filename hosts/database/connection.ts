/**
 * The database connection interface that the relay and the server share, for both SQLite and
 * PostgreSQL.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";

/** The estimated size of a row and its index entries, without its contents. The relay charges it to the quota. */
export const ROW_BYTES = 200;

/** The time limit for one database call, including any wait for a lock. */
export const DEADLINE_MS = 5000;

export function isPostgresUrl(text: string): boolean {
  return /^postgres(?:ql)?:\/\//.test(text);
}

/**
 * The guarantee that a query's result needs. A `durable` result shows only data that survives a
 * crash or a failover. A `hint`, such as a poll, backs no acknowledgement and does not wait for a
 * standby.
 */
export type Certainty = "durable" | "hint";

/**
 * A connection to SQLite or PostgreSQL. Every call has a deadline, and fails with a
 * `ProtocolError`. A write is durable when its call resolves.
 */
export interface DatabaseConnection {
  /** True if other processes may be using the same database. */
  readonly isShared: boolean;
  /** Non-fatal problems that were found when the database was opened. */
  readonly warnings?: readonly ProtocolError[];
  /**
   * Runs one SQL statement and returns its rows. Parameters are written `$1`, `$2` and so on. The
   * result is `durable` by default.
   */
  readonly query: (
    sql: string,
    parameters?: readonly (string | number | Buffer | null)[],
    certainty?: Certainty,
  ) => Promise<readonly unknown[]>;
  /** Closes the connection, failing the calls in progress. It is idempotent. */
  readonly close: () => Promise<void>;
}

export function pause(clock: TimeSource, milliseconds: number): Promise<void> {
  return new Promise((resolve) => clock.at(clock.epoch() + milliseconds, resolve));
}
