/** The parts of a database connection that are the same for the relay and a server, on SQLite and PostgreSQL. */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";

/** The estimated size of a row and its index entries, without its contents. The relay charges it to the quota. */
export const ROW_BYTES = 200;

/** How long one call may take, including its wait for a lock. */
export const DEADLINE_MS = 5000;

export function isPostgresUrl(text: string): boolean {
  return /^postgres(?:ql)?:\/\//.test(text);
}

/**
 * What a statement's result is used for. A `durable` result shows only what survives a crash or a failover. A `hint` is a
 * read on which no acknowledgement rests, such as a poll, and it does not wait for a standby.
 */
export type Certainty = "durable" | "hint";

/** Every call has a deadline, and fails with a `ProtocolError`. A write is durable when its call resolves. */
export interface DatabaseConnection {
  /** Whether other processes may be using the same database. */
  readonly isShared: boolean;
  /** Problems that were found on opening it, and that it works in spite of. */
  readonly warnings?: readonly ProtocolError[];
  /** Parameters are written `$1`, `$2` and so on. The result is `durable` by default. */
  readonly query: (
    sql: string,
    parameters?: readonly (string | number | Buffer | null)[],
    certainty?: Certainty,
  ) => Promise<readonly unknown[]>;
  /** Calls in progress fail. It can be called again. */
  readonly close: () => Promise<void>;
}

export function pause(clock: TimeSource, milliseconds: number): Promise<void> {
  return new Promise((resolve) => clock.at(clock.epoch() + milliseconds, resolve));
}
