/**
 * The PostgreSQL settings that the store's statements need. A direct connection sets them once for
 * its session. Behind a pooler the session is shared with the application, so each statement sets
 * them locally in its own transaction.
 */
import { escapeLiteral } from "pg";
import type { Client, QueryConfig, QueryResult } from "pg";
import { DEADLINE_MS } from "./connection.ts";

/** How long the pool keeps an unused connection open. */
export const IDLE_MS = 10_000;
export const BACKEND = "SELECT pg_backend_pid() AS pid";
/** An SQL expression that keeps its transaction's commit from waiting for the disk. */
export const NOT_DURABLE = "set_config('synchronous_commit', 'off', true)";
/**
 * The SQL comment identifies a store's commit in `pg_stat_activity`, as the table names identify
 * its other statements.
 */
const COMMIT = "COMMIT /* aura_ */";

export type Query = <Row extends object>(text: string) => Promise<readonly Row[]>;

/**
 * Adds one more statement to a transaction. The function must send it before its first `await`. The
 * transaction commits even if the function rejects.
 */
export type FollowUp = (query: Query) => Promise<unknown>;

/** The PostgreSQL settings that differ from one store to another. */
export interface OwnSettings {
  /**
   * The `application_name`. It is not sent as a startup parameter, because PgBouncer would pass it
   * on to the next client that has no name.
   */
  readonly application: string;
  /** The `search_path`, once the store's schema is known. */
  readonly path?: string;
}

/**
 * Returns the settings as SQL rows. Sequential scans are off, because a plan cached while a table
 * is nearly empty would keep scanning it as it grows. JIT is off, because the planner's penalty for
 * those scans would trigger it. Warnings are on, because only a warning shows that a standby has
 * not confirmed a commit.
 */
function settingRows({ application, path }: OwnSettings): string {
  return `
    ('statement_timeout', '${DEADLINE_MS - 1000}'), ('idle_in_transaction_session_timeout', '${DEADLINE_MS}'),
    ('enable_seqscan', 'off'), ('jit', 'off'), ('extra_float_digits', '3'),
    ('application_name', coalesce(nullif(current_setting('application_name'), ''), '${application}')),
    ('client_min_messages', 'warning'), ('bytea_output', 'hex'), ('lock_timeout', '0'),
    ('synchronous_commit', CASE current_setting('synchronous_commit') WHEN 'remote_apply' THEN 'remote_apply' ELSE 'on' END)
    ${path === undefined ? "" : `, ('search_path', ${escapeLiteral(path)})`}`;
}

/**
 * Returns SQL that applies the settings to a direct session, skipping any that an older server
 * lacks. It also takes the advisory lock `$1, $2`, which identifies the session's pool.
 */
export function sessionSettings(own: OwnSettings): string {
  return `
    SELECT pg_try_advisory_lock_shared($1, $2), count(set_config(name, value, false))
    FROM pg_settings JOIN (VALUES ${settingRows(own)}, ('default_transaction_isolation', 'read committed'),
      ('idle_session_timeout', '${2 * IDLE_MS}'), ('tcp_user_timeout', '${DEADLINE_MS + 2000}'),
      ('tcp_keepalives_idle', '4'), ('tcp_keepalives_interval', '1'), ('tcp_keepalives_count', '3')
    ) AS wanted(name, value) USING (name)`;
}

/** Returns SQL that begins a transaction and applies the settings to that transaction only. */
export function beginWithSettings(own: OwnSettings): string {
  return `BEGIN ISOLATION LEVEL READ COMMITTED;
    SELECT count(set_config(name, value, true)) FROM (VALUES ${settingRows(own)}) AS wanted(name, value)`;
}

/**
 * Runs a query in its own transaction, pipelined in a single write. That takes one round trip, and
 * since the server already has the `COMMIT`, a pause of this process cannot keep locks held. After
 * an error, the `COMMIT` rolls back.
 * @param begin the SQL that begins the transaction, as from `beginWithSettings`
 */
export async function inOwnTransaction<Row extends object>(
  client: Client,
  begin: string,
  query: QueryConfig,
  followUp: FollowUp | undefined,
): Promise<QueryResult<Row>> {
  const { stream } = client.connection;
  stream.cork();
  const begun = client.query(begin);
  const result = client.query<Row>(query);
  const followed = followUp?.(
    async <Next extends object>(text: string) => (await client.query<Next>(text)).rows,
  );
  const committed = client.query(COMMIT);
  stream.uncork();
  for (const step of await Promise.allSettled([begun, result, followed, committed]))
    if (step.status === "rejected") throw step.reason;
  return result;
}
