/**
 * Keeps results durable when PostgreSQL has a synchronous standby.
 *
 * PostgreSQL commits on the primary first, and then waits for the standby. If a cancellation, the
 * end of the session or a restart interrupts that wait, every process can read rows that a failover
 * would lose. So a statement that may write nothing runs in a transaction that also writes to the
 * write-ahead log. The standby confirms the log in order, so that commit proves that the standby
 * has everything that the statement saw.
 */
import type { ClientBase } from "pg";
import type { Fault } from "../../dsl/errors/file-error.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { DEADLINE_MS } from "./connection.ts";
import type { Query } from "./postgres-settings.ts";

/**
 * The replication state of a server.
 * - `none`: no synchronous standby is configured.
 * - `synchronous`: commits wait for a standby.
 * - `stalled`: an earlier commit has missed its deadline, and is still waiting for the standby.
 * - `recovery`: the server can commit nothing. It may be a demoted primary, with commits that its
 *   successor lacks.
 */
export type StandbyState = "none" | "synchronous" | "stalled" | "recovery";

/**
 * SQL that makes its transaction's commit wait for the standby. It changes and locks no row, and
 * the rollback hides it from logical decoding.
 */
export const BARRIER = `SAVEPOINT barrier; SELECT pg_logical_emit_message(true, 'aura', ''::text); ROLLBACK TO barrier`;

const STATE = `
  SELECT pg_is_in_recovery() AS "isInRecovery", current_setting('synchronous_standby_names') <> '' AS "hasStandby"`;
/**
 * Selects the stores' sessions that are waiting for the standby. They are recognised by their query
 * text, because the application may use the same user and application name.
 */
const WAITING = `
  SELECT pid, query_start < now() - interval '${DEADLINE_MS - 500} ms' AS "isOverdue" FROM pg_stat_activity
  WHERE wait_event = 'SyncRep' AND strpos(query, 'aura_') > 0`;
const MAY_SEE_SESSIONS = "SELECT WHERE has_table_privilege('pg_stat_activity', 'SELECT')";
/**
 * How long a connection's standby state is cached. An operator can add or remove a standby without
 * a restart.
 */
const STATE_MS = 1000;

export const UNCONFIRMED: Fault = {
  what: "its synchronous standby has not confirmed a commit",
  todo: "Reconnect the standby (see pg_stat_replication). To continue without one, clear synchronous_standby_names and reload the configuration",
};

export const NEW_STANDBY: Fault = {
  what: "a synchronous standby was added during the call",
  todo: "Try again",
};

export const IN_RECOVERY: Fault = {
  what: "the server is in recovery, and may show commits that a failover loses",
  todo: "Point the URL at the primary server, or wait until the failover has ended",
};

/**
 * Returns the stores' sessions that are waiting for the standby, or none if the database hides
 * `pg_stat_activity`.
 */
export async function awaitingStandby(
  query: Query,
): Promise<readonly { readonly pid: number; readonly isOverdue: boolean }[]> {
  return (await query(MAY_SEE_SESSIONS)).length === 0 ? [] : query(WAITING);
}

/** Reads the standby state with a single statement, which reports `stalled` as `synchronous`. */
export async function configuredState(query: Query): Promise<StandbyState> {
  const [server] = await query<{ isInRecovery: boolean; hasStandby: boolean }>(STATE);
  if (server?.isInRecovery === true) return "recovery";
  return server?.hasStandby === false ? "none" : "synchronous";
}

async function readState(query: Query): Promise<StandbyState> {
  const state = await configuredState(query);
  if (state !== "synchronous") return state;
  return (await awaitingStandby(query)).some(({ isOverdue }) => isOverdue) ? "stalled" : state;
}

/**
 * Caches the standby state briefly, per connection, because during a failover a pool's connections
 * lead to different servers.
 */
export class StandbyWatch {
  readonly #clock: TimeSource;
  readonly #known = new WeakMap<ClientBase, { state: StandbyState; until: number }>();
  #lastState: StandbyState = "none";

  constructor(clock: TimeSource) {
    this.#clock = clock;
  }

  /** The state that was last read on any connection, for explaining a call that timed out. */
  get lastState(): StandbyState {
    return this.#lastState;
  }

  async stateOf(client: ClientBase, query: Query): Promise<StandbyState> {
    const now = this.#clock.epoch();
    const known = this.#known.get(client);
    if (known !== undefined && now < known.until) return known.state;
    const state = (this.#lastState = await readState(query));
    if (state === "none" || state === "synchronous")
      this.#known.set(client, { state, until: now + STATE_MS });
    return state;
  }

  expire(client: ClientBase): void {
    this.#known.delete(client);
  }
}

/**
 * Runs a commit and detects whether its wait for the standby was cancelled, in which case
 * PostgreSQL reports success with only a warning. The warning's text is localized, so it is
 * recognised by the routine that raised it.
 * @returns the result of `commit`, or `undefined` if the standby did not confirm it
 */
export async function ifConfirmed<Result>(
  client: ClientBase,
  commit: () => Promise<Result>,
): Promise<Result | undefined> {
  const origins = new Set<string | undefined>();
  const note = ({ routine }: { readonly routine: string | undefined }): unknown =>
    origins.add(routine);
  client.on("notice", note);
  try {
    const result = await commit();
    return origins.has("SyncRepWaitForLSN") ? undefined : result;
  } finally {
    client.off("notice", note);
  }
}
