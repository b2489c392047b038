/**
 * Decides which PostgreSQL schema holds a store. Version 0.2 ignored the URL's `schema` parameter,
 * so the tables that it created stay in use where they are.
 */
import { escapeIdentifier } from "pg";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { PostgresPool, PostgresSession } from "./postgres-pool.ts";
import { revokeFromWebRoles } from "./postgres-privileges.ts";
import { keepsBackend } from "./postgres-probe.ts";
import { parametersOf } from "./postgres-url.ts";
import { createTable } from "./tables.ts";
import type { Table } from "./tables.ts";

/**
 * Table comments that record how a store's schema was chosen, and survive `TRUNCATE` and dumps.
 * Tables of version 0.2 have none. A store in the default schema keeps 0.2's notification channels,
 * because 0.2 processes may share it.
 */
export const MARKS = {
  default: "aura-choreography: default schema",
  own: "aura-choreography: own schema",
} as const;

export interface StoreTables {
  readonly settings: Table;
  /** All of the store's tables, including `settings`. */
  readonly tables: readonly Table[];
  readonly trigger: { readonly name: string };
  /**
   * True if existing tables are accepted in any schema of the search path, and false if only in the
   * first.
   */
  readonly searchesPath: boolean;
}

export interface StorePlace {
  readonly schema: string;
  /** The search path for the store's statements. */
  readonly path: string;
  readonly isDefault: boolean;
  readonly warning?: ProtocolError;
}

interface FoundTables {
  readonly schema: string;
  readonly names: readonly string[];
  readonly mark: string | null;
  readonly isReadable: boolean;
  readonly isOwned: boolean;
}

const FIND = `
  SELECT nspname AS schema, json_agg(relname) AS names, max(mark) FILTER (WHERE mark = ANY ($2)) AS mark,
    bool_or(has_table_privilege(c.oid, 'SELECT')) AS "isReadable", bool_and(pg_get_userbyid(relowner) = current_user) AS "isOwned"
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace, obj_description(c.oid, 'pg_class') AS mark
  WHERE relname = ANY ($1) GROUP BY nspname`;
/**
 * Selects the schemas on the session's current search path if `$1` is true, and otherwise on the
 * path that the session started with.
 */
const PATH = `
  SELECT path, current_user AS user, to_json(current_schemas(false)) AS schemas FROM (
    SELECT set_config(name, CASE WHEN $1 THEN setting ELSE reset_val END, true) AS path
    FROM pg_settings WHERE name = 'search_path' OFFSET 0) chosen`;

export function findTables(
  database: Pick<PostgresSession, "query">,
  { tables }: StoreTables,
): Promise<readonly FoundTables[]> {
  return database.query(FIND, [tables.map(({ name }) => name), Object.values(MARKS)]);
}

/**
 * Returns the schema that the URL's `schema` parameter names, or else the one on the search path.
 * If tables of version 0.2 are on the path and the named schema has none, the old ones win, with a
 * warning.
 */
export async function locateStore(
  pool: PostgresPool,
  url: string,
  store: StoreTables,
): Promise<StorePlace> {
  const parameters = parametersOf(url);
  const named = parameters.getAll("schema").at(-1) ?? "";
  const hasPath = parameters.get("options")?.includes("search_path") === true;
  const found = await findTables(pool, store);
  const usual = await defaultPlace(pool, store, found, hasPath);
  if (named === "") {
    if (usual !== undefined) return usual;
    throw pool.errors.with({
      what: "its search path has no schema that the user may use",
      todo: "Grant the user USAGE and CREATE on its schema, or name one with ?schema= in the URL",
    });
  }
  const hasTables = found.some(({ schema }) => schema === named);
  if (usual !== undefined && markAt(usual, found) === "old" && !hasTables)
    return { ...usual, warning: ignoredSchema(named, usual.schema, store) };
  // PostgreSQL truncates names to 63 bytes, so two longer names could refer to the same schema.
  if (Buffer.byteLength(named) > 63 || /^pg_|^\$user$|\0/.test(named))
    throw pool.errors.with({
      what: "the URL's schema is not a valid name",
      todo: "Use at most 63 bytes, and neither $user nor the prefix pg_",
    });
  return { schema: named, path: escapeIdentifier(named), isDefault: named === usual?.schema };
}

/**
 * Finds the store's schema from the search path. Behind a pooler, the session's current path can
 * differ from its initial one. The change may be intended (the pooler's `connect_query`) or left
 * over from the application (in transaction mode). If that is unclear, existing tables decide, with
 * a warning.
 * @param hasPath true if the URL sets the search path, which a pooler may also apply after the
 * session begins
 */
async function defaultPlace(
  pool: PostgresPool,
  { searchesPath }: StoreTables,
  found: readonly FoundTables[],
  hasPath: boolean,
): Promise<StorePlace | undefined> {
  const onPath = async (isCurrent: boolean): Promise<StorePlace | undefined> => {
    const [row] = await pool.query<{ path: string; user: string; schemas: string[] }>(PATH, [
      isCurrent,
    ]);
    const [front] = row?.schemas ?? [];
    if (row === undefined || front === undefined) return undefined;
    // A schema named after the user moves to the front of the path once it is created. It must not
    // hide the user's existing store.
    const mayHide = front === row.user && row.path.startsWith('"$user"');
    const isStore = (name: string): boolean =>
      found.some(
        ({ schema, isOwned }) =>
          schema === name && (searchesPath || name === front || (mayHide && isOwned)),
      );
    const schema = row.schemas.find(isStore) ?? front;
    return { schema, path: `${escapeIdentifier(schema)}, ${row.path}`, isDefault: true };
  };
  const current = await onPath(true);
  const first = await onPath(false);
  if (current === undefined || current.schema === first?.schema) return first;
  if (first === undefined || hasPath || (await hasOwnSession(pool))) return current;
  const mark = markAt(current, found);
  const isFirstNew = [MARKS.default, MARKS.own].some((each) => each === markAt(first, found));
  const [used, other] =
    mark === MARKS.default || (mark === "old" && !isFirstNew) ? [current, first] : [first, current];
  return { ...used, warning: unclearPath(used.schema, other.schema) };
}

/**
 * Returns the mark of the store's tables in a schema, or "old" if they have none. Tables that this
 * user cannot read are ignored, since they were never its store.
 */
function markAt({ schema }: StorePlace, found: readonly FoundTables[]): string | undefined {
  const tables = found.find((each) => each.schema === schema && each.isReadable);
  return tables && (tables.mark ?? "old");
}

async function hasOwnSession(pool: PostgresPool): Promise<boolean> {
  const session = await pool.session();
  try {
    return session.isDirect || (await keepsBackend(session, pool));
  } finally {
    session.discard();
  }
}

function unclearPath(used: string, other: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `the pooler's sessions have search paths that lead to the schemas ${escapeIdentifier(used)} and ${escapeIdentifier(other)}. The store is in the first, which other deployments may share`,
    todo: "Name this deployment's schema with ?schema= in the database URL",
  });
}

function ignoredSchema(
  named: string,
  used: string,
  { tables, settings, trigger }: StoreTables,
): ProtocolError {
  const from = escapeIdentifier(used);
  const to = escapeIdentifier(named);
  const create = `CREATE SCHEMA IF NOT EXISTS ${to}`;
  const moves = [
    ...tables.map(({ name }) => `ALTER TABLE ${from}.${name} SET SCHEMA ${to}`),
    ...tables.map(({ name }) => `COMMENT ON TABLE ${to}.${name} IS '${MARKS.own}'`),
    `ALTER FUNCTION ${from}.${trigger.name} SET SCHEMA ${to}`,
  ];
  const table = { ...settings, name: `${to}.${settings.name}` };
  const empty = `${createTable(table)}; ${revokeFromWebRoles(table)}`;
  return new ProtocolError({
    code: "InvalidState",
    what: `the database URL names the schema ${to}, but the tables that an earlier release made in ${from} stay in use, and other deployments may share them`,
    todo:
      `To keep them there, remove schema from the URL. To move them, stop every process that uses them and run \`${create}; ${moves.join("; ")}\`. ` +
      `To leave them to another deployment and begin empty, run \`${create}; ${empty}\` as the URL's user and restart`,
  });
}
