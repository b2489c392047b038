/** The objects that make up a store in PostgreSQL: how to tell that each is there, and how to make it. */
import { escapeIdentifier, escapeLiteral } from "pg";
import { createIndex, createTable } from "./tables.ts";
import type { Table, TableIndex } from "./tables.ts";

/** Its SQL runs with the store's schema first in the search path. */
export interface StorePart {
  /** As in "the index aura_digests". */
  readonly name: string;
  /** A condition. */
  readonly isThere: string;
  readonly make: string;
  /** Whether the store would fail or give wrong answers without it. */
  readonly isNeeded: boolean;
}

const SCHEMA = "(SELECT oid FROM pg_namespace WHERE nspname = current_schema())";

/** Unlike `to_regclass`, it looks in no other schema. */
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
  // Bytes are encrypted, and would not compress.
  const storage = [...table.columns.matchAll(/(\w+) BYTEA/g)].map(
    ([, column]) => `ALTER TABLE ${table.name} ALTER ${column} SET STORAGE EXTERNAL`,
  );
  return {
    name: `the table ${table.name}`,
    isThere: `${oidOf(table.name)} IS NOT NULL`,
    make: [createTable(table), ...storage].join("; "),
    isNeeded: true,
  };
}

export function indexParts(schema: string, { name, key, indexes = [] }: Table): StorePart[] {
  const qualified = (object: string): string => `${escapeIdentifier(schema)}.${object}`;
  const parts = indexes.map((index) => ({
    name: `the index ${index.name}`,
    isThere: hasIndex(name, index),
    make: `DROP INDEX IF EXISTS ${qualified(index.name)}; ${createIndex(name, index)}`,
    isNeeded: index.isUnique === true,
  }));
  if (key === undefined) return parts;
  const primary = {
    name: `the primary key of ${name}`,
    isThere: hasIndex(name, { on: key, isUnique: true }),
    make: `ALTER TABLE ${name} ADD PRIMARY KEY (${key})`,
    isNeeded: true,
  };
  return [primary, ...parts];
}

/** By its shape, since a migration tool may rename an index, or make it again without its condition. */
function hasIndex(table: string, { on, where, isUnique }: Omit<TableIndex, "name">): string {
  return `EXISTS (SELECT FROM pg_index WHERE indrelid = ${oidOf(table)} AND indisvalid
    AND indisunique = ${isUnique === true} AND (indpred IS NULL) = ${where === undefined}
    AND strpos(replace(pg_get_indexdef(indexrelid), '"', ''), '(${on})') > 0)`;
}

export function markPart({ name }: Table, mark: string): StorePart {
  return {
    name: `the comment on ${name}`,
    isThere: `obj_description(${oidOf(name)}, 'pg_class') IS NOT DISTINCT FROM '${mark}'`,
    make: `COMMENT ON TABLE ${name} IS '${mark}'`,
    isNeeded: false,
  };
}

export function functionPart(name: string, definition: string): StorePart {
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
  /** As in "FOR EACH ROW". */
  readonly each: string;
  readonly body: string;
  /** Makes up for the deletions that the trigger has missed. */
  readonly catchUp: string;
}

/** The function keeps to its table's schema, also when an operator deletes rows under another search path. */
export function triggerParts({ name, table, each, body, catchUp }: DeleteTrigger): StorePart[] {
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
