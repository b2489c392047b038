/**
 * The schema objects of a PostgreSQL store, each with SQL that tests for it and SQL that creates
 * it.
 */
import { escapeIdentifier, escapeLiteral } from "pg";
import { revokeFromWebRoles } from "./postgres-privileges.ts";
import { createIndex, createTable } from "./tables.ts";
import type { Table, TableIndex } from "./tables.ts";

/**
 * One schema object, such as a table or an index. Its SQL runs with the store's schema first in the
 * search path.
 */
export interface StorePart {
  /** The object's name in errors, such as "the index aura_digests". */
  readonly name: string;
  /** An SQL condition that is true if the object exists. */
  readonly isThere: string;
  /** SQL that creates the object. */
  readonly make: string;
  /** True if the store would fail or give wrong answers without this schema object. */
  readonly isNeeded: boolean;
}

const SCHEMA = "(SELECT oid FROM pg_namespace WHERE nspname = current_schema())";

/**
 * Returns an SQL expression for a relation's OID. Unlike `to_regclass`, it looks only in the
 * current schema.
 */
function oidOf(table: string): string {
  return `(SELECT oid FROM pg_class WHERE relname = '${table}' AND relnamespace = ${SCHEMA})`;
}

export function schemaPart(schema: string): StorePart {
  return {
    name: `the schema ${escapeIdentifier(schema)}`,
    isThere: `EXISTS (SELECT FROM pg_namespace WHERE nspname = ${escapeLiteral(schema)})`,
    make: `CREATE SCHEMA ${escapeIdentifier(schema)}`,
    isNeeded: true,
  };
}

export function tablePart(table: Table): StorePart {
  // Turn off compression for BYTEA columns, whose contents are encrypted and would not compress.
  const storage = [...table.columns.matchAll(/(\w+) BYTEA/g)].map(
    ([, column]) => `ALTER TABLE ${table.name} ALTER ${column} SET STORAGE EXTERNAL`,
  );
  const identity = table.key === undefined ? [replicaIdentityPart(table).make] : [];
  return {
    name: `the table ${table.name}`,
    isThere: `${oidOf(table.name)} IS NOT NULL`,
    make: [createTable(table), revokeFromWebRoles(table), ...storage, ...identity].join("; "),
    isNeeded: true,
  };
}

/**
 * Gives a table without a primary key a replica identity. Without one, PostgreSQL refuses to update
 * or delete rows of a table that is published for logical replication.
 */
export function replicaIdentityPart({ name }: Table): StorePart {
  return {
    name: `the replica identity of ${name}`,
    isThere: `NOT EXISTS (SELECT FROM pg_class, pg_publication_tables WHERE pg_class.oid = ${oidOf(name)}
      AND relreplident = 'd' AND schemaname = current_schema() AND tablename = relname)`,
    make: `ALTER TABLE ${name} REPLICA IDENTITY FULL`,
    isNeeded: true,
  };
}

/**
 * Returns the schema objects for a table's primary key and indexes. An index that exists with the
 * wrong definition is dropped and created again.
 */
export function indexParts({ name, key, indexes = [] }: Table): StorePart[] {
  const exists = (shape: string): string =>
    `EXISTS (SELECT FROM pg_index WHERE indrelid = ${oidOf(name)} AND indisvalid AND ${shape})`;
  const parts = indexes.map((index) => {
    // A partial unique index that was recreated without its `WHERE` clause would reject valid rows.
    const fullUniqueIndex =
      index.isUnique && index.where !== undefined ? uniqueOn(index.on) : "false";
    const stale = `indexrelid = ${oidOf(index.name)} OR ${fullUniqueIndex}`;
    return {
      name: `the index ${index.name}`,
      isThere: `${exists(matchesDefinition(index))} AND NOT ${exists(fullUniqueIndex)}`,
      make: `${dropIndexes(name, stale)}; ${createIndex(name, index)}`,
      isNeeded: index.isUnique === true,
    };
  });
  if (key === undefined) return parts;
  const primary = {
    name: `the primary key of ${name}`,
    isThere: exists(uniqueOn(key)),
    make: `ALTER TABLE ${name} ADD PRIMARY KEY (${key})`,
    isNeeded: true,
  };
  return [primary, ...parts];
}

/**
 * Returns a condition on `pg_index` that matches an index by its definition, because a migration
 * tool may rename it or drop its `WHERE` clause.
 */
function matchesDefinition({ on, where, isUnique }: TableIndex): string {
  return `indisunique = ${isUnique === true} AND (indpred IS NULL) = ${where === undefined}
    AND strpos(replace(pg_get_indexdef(indexrelid), '"', ''), '(${on})') > 0`;
}

/**
 * Returns a condition on `pg_index` that matches a non-partial unique index on these columns, in
 * any order.
 */
function uniqueOn(columns: string): string {
  const sorted = columns.split(", ").toSorted().join();
  return `(indisunique AND indpred IS NULL AND '{${sorted}}' = ARRAY(
    SELECT attname FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey) ORDER BY attname))`;
}

/**
 * Returns SQL that drops a table's matching indexes. An index that backs a constraint is removed by
 * dropping the constraint.
 */
function dropIndexes(table: string, condition: string): string {
  return `DO $drop$ DECLARE _drop text; BEGIN FOR _drop IN
    SELECT coalesce('ALTER TABLE ${table} DROP CONSTRAINT ' || quote_ident(conname), 'DROP INDEX ' || indexrelid::regclass)
    FROM pg_index LEFT JOIN pg_constraint ON conindid = indexrelid AND conrelid = indrelid
    WHERE indrelid = ${oidOf(table)} AND (${condition}) LOOP EXECUTE _drop; END LOOP; END $drop$`;
}

/**
 * Returns the part for a table's comment. `mark` is the comment's text, which records whether the
 * store uses the default schema or one of its own.
 */
export function markPart({ name }: Table, mark: string): StorePart {
  return {
    name: `the comment on ${name}`,
    isThere: `obj_description(${oidOf(name)}, 'pg_class') IS NOT DISTINCT FROM '${mark}'`,
    make: `COMMENT ON TABLE ${name} IS '${mark}'`,
    isNeeded: false,
  };
}

function functionPart(name: string, definition: string): StorePart {
  return {
    name: `the function ${name}`,
    isThere: `EXISTS (SELECT FROM pg_proc WHERE proname = '${name}' AND pronamespace = ${SCHEMA})`,
    make: `CREATE FUNCTION ${name}${definition}`,
    isNeeded: false,
  };
}

export interface DeleteTrigger {
  readonly name: string;
  readonly table: string;
  /** The trigger's granularity clause, such as "FOR EACH ROW". */
  readonly each: string;
  /** The PL/pgSQL statements that the trigger runs after a deletion. */
  readonly body: string;
  /** SQL that cleans up after the deletions made while the trigger was missing. */
  readonly catchUp: string;
}

/**
 * Returns the parts for a delete trigger and its function. The function uses its table's schema,
 * even if an operator deletes rows under another search path.
 */
export function triggerParts({
  name,
  table,
  each,
  body,
  catchUp,
}: DeleteTrigger): readonly [StorePart, StorePart] {
  const definition = `() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog AS $$ BEGIN
    PERFORM set_config('search_path', quote_ident(TG_TABLE_SCHEMA), true); ${body}; RETURN NULL; END $$`;
  const trigger = {
    name: `the trigger ${name}`,
    isThere: `EXISTS (SELECT FROM pg_trigger WHERE tgrelid = ${oidOf(table)} AND tgname = '${name}' AND tgenabled <> 'D')`,
    make: `DROP TRIGGER IF EXISTS ${name} ON ${table};
      CREATE TRIGGER ${name} AFTER DELETE ON ${table} ${each} EXECUTE FUNCTION ${name}(); ${catchUp}`,
    isNeeded: false,
  };
  return [functionPart(name, definition), trigger];
}
