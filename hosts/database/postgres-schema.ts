/**
 * Decides which PostgreSQL schema holds a store, the set of tables in which a relay or a server
 * keeps its data. A wrong choice would silently start an empty store, or use that of another
 * deployment. The URL's `schema` parameter normally decides, and without it the search path does.
 * This package's version 0.2 ignored that parameter, so the tables that it created stay in use
 * where they are.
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
 * The *marks*: table comments that record whether a store is in the default schema or in one of its
 * own, named by the URL. They survive `TRUNCATE` and dumps. Tables of version 0.2 have none. The
 * mark decides the names of the notification channels, on which a store's processes must agree.
 */
export const MARKS = {
  default: "aura-choreography: default schema",
  own: "aura-choreography: own schema",
} as const;

export interface StoreTables {
  /** The table that holds the store's format version. */
  readonly settings: Table;
  /** All of the store's tables, including `settings`. */
  readonly tables: readonly Table[];
  /** The store's delete trigger, whose function has the same name and must move with the tables. */
  readonly trigger: { readonly name: string };
  /**
   * True if existing tables are accepted in any schema of the search path, and false if only in the
   * first.
   */
  readonly searchesPath: boolean;
}

/** The schema chosen for a store. */
export interface StorePlace {
  readonly schema: string;
  /** The search path for the store's statements. */
  readonly path: string;
  /**
   * True if the search path alone would lead to this schema, without the URL's `schema` parameter.
   */
  readonly isDefault: boolean;
  readonly warning?: ProtocolError;
}

/** The store's tables that exist in one schema. */
interface FoundTables {
  readonly schema: string;
  readonly names: readonly string[];
  /**
   * The tables' SQL comment if it is one of this package's `MARKS`, or `null` for tables of version
   * 0.2.
   */
  readonly mark: string | null;
  /** True if the connected user may read at least one of the tables. */
  readonly isReadable: boolean;
  /** True if the connected user owns all of the tables. */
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

/** Looks for the store's tables in every schema of the database. */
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
  const byDefault = await defaultPlace(pool, store, found, hasPath);
  if (named === "") {
    if (byDefault !== undefined) return byDefault;
    throw pool.errors.with({
      what: "its search path has no schema that the user may use",
      todo: "Grant the user USAGE and CREATE on its schema, or name one with ?schema= in the URL",
    });
  }
  const hasTables = found.some(({ schema }) => schema === named);
  if (byDefault !== undefined && markAt(byDefault, found) === "unmarked" && !hasTables)
    return { ...byDefault, warning: ignoredSchemaWarning(named, byDefault.schema, store) };
  // PostgreSQL truncates names to 63 bytes, so two longer names could refer to the same schema.
  if (Buffer.byteLength(named) > 63 || /^pg_|^\$user$|\0/.test(named))
    throw pool.errors.with({
      what: "the URL's schema is not a valid name",
      todo: "Use at most 63 bytes, and neither $user nor the prefix pg_",
    });
  return { schema: named, path: escapeIdentifier(named), isDefault: named === byDefault?.schema };
}

/**
 * Finds the store's schema from the search path, or returns `undefined` if the path has no usable
 * schema.
 *
 * Behind a pooler, the session's current path can differ from its initial one. The change may be
 * intended (the pooler's `connect_query`) or left over from another client (in transaction mode).
 * The current path is trusted if the URL sets it or the session is not shared. Otherwise the
 * initial path is used, with a warning, unless existing tables show that the store is on the
 * current one.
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
    const isUserSchemaFirst = front === row.user && row.path.startsWith('"$user"');
    const isStore = (name: string): boolean =>
      found.some(
        ({ schema, isOwned }) =>
          schema === name && (searchesPath || name === front || (isUserSchemaFirst && isOwned)),
      );
    const schema = row.schemas.find(isStore) ?? front;
    return { schema, path: `${escapeIdentifier(schema)}, ${row.path}`, isDefault: true };
  };
  const current = await onPath(true);
  const initial = await onPath(false);
  if (current === undefined || current.schema === initial?.schema) return initial;
  if (initial === undefined || hasPath || (await hasOwnSession(pool))) return current;
  const mark = markAt(current, found);
  const hasMarkedStoreOnInitialPath = [MARKS.default, MARKS.own].some(
    (each) => each === markAt(initial, found),
  );
  // Use the current search path if it leads to a store marked as default, or to one of version 0.2
  // while the initial search path leads to no marked store.
  const [used, other] =
    mark === MARKS.default || (mark === "unmarked" && !hasMarkedStoreOnInitialPath)
      ? [current, initial]
      : [initial, current];
  return { ...used, warning: ambiguousPathWarning(used.schema, other.schema) };
}

/**
 * Returns the mark of the store's tables in a schema, or "unmarked" if they have none. Tables that this
 * user cannot read are ignored, since they were never its store.
 */
function markAt({ schema }: StorePlace, found: readonly FoundTables[]): string | undefined {
  const tables = found.find((each) => each.schema === schema && each.isReadable);
  return tables && (tables.mark ?? "unmarked");
}

/**
 * Returns true if a connection seems to have its server session to itself, so that no other client
 * can have changed its settings.
 */
async function hasOwnSession(pool: PostgresPool): Promise<boolean> {
  const session = await pool.session();
  try {
    return session.isDirect || (await keepsBackend(session, pool));
  } finally {
    session.discard();
  }
}

function ambiguousPathWarning(used: string, other: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `the pooler's sessions have search paths that lead to the schemas ${escapeIdentifier(used)} and ${escapeIdentifier(other)}. The store is in the first, which other deployments may share`,
    todo: "Name this deployment's schema with ?schema= in the database URL",
  });
}

function ignoredSchemaWarning(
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
