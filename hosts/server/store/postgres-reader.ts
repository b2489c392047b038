/** Opens an existing PostgreSQL session store for a database user who may only read it. */
import type { Fault } from "../../../dsl/errors/file-error.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { DatabaseConnection } from "../../database/connection.ts";
import type { DatabaseOwner } from "../../database/owner.ts";
import { PostgresPool } from "../../database/postgres-pool.ts";
import { findTables, locateStore } from "../../database/postgres-schema.ts";
import { SESSION_LAYOUT } from "./postgres-layout.ts";

const TABLES = ["aura_sessions", "aura_session_log", "aura_session_settings"];
const READABLE = `
  SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = $1 AND relname = ANY ($2)
    AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')`;

export async function postgresReader(
  url: string,
  clock: TimeSource,
  owner: DatabaseOwner,
): Promise<DatabaseConnection> {
  const pool = new PostgresPool(url, clock, owner);
  try {
    const { schema, path } = await locateStore(pool, url, SESSION_LAYOUT);
    if ((await pool.query(READABLE, [schema, TABLES])).length < TABLES.length)
      throw pool.errors.with(await whyUnreadable(pool, schema));
    await pool.usePath(path);
    return {
      isShared: true,
      query: (sql, values = []) => pool.query(sql, values),
      close: () => pool.close(),
    };
  } catch (error) {
    await pool.close();
    throw error;
  }
}

async function whyUnreadable(pool: PostgresPool, schema: string): Promise<Fault> {
  const stores = (await findTables(pool, SESSION_LAYOUT))
    .filter(({ names }) => TABLES.every((table) => names.includes(table)))
    .map((found) => found.schema);
  if (stores.includes(schema))
    return {
      what: "the user may not read its tables",
      todo: `Grant it USAGE on the schema ${schema}, and SELECT on ${TABLES.join(", ")}`,
    };
  return {
    what: `the schema ${schema} lacks the session tables`,
    todo:
      stores.length === 0
        ? "Pass the URL that serve has as its store"
        : `Name one that has them with ?schema= in the URL: ${stores.join(", ")}`,
  };
}
