/** Table and index definitions, and the SQL that creates them in both SQLite and PostgreSQL. */

export interface TableIndex {
  readonly name: string;
  /** The indexed columns, comma-separated. */
  readonly on: string;
  /** The SQL condition of a partial index. */
  readonly where?: string;
  readonly isUnique?: true;
}

export interface Table {
  readonly name: string;
  /** The comma-separated column definitions. A definition must not contain a comma itself. */
  readonly columns: string;
  /** The primary key's columns, comma-separated. */
  readonly key?: string;
  readonly indexes?: readonly TableIndex[];
}

export function settingsTable(name: string): Table {
  return { name, columns: "name TEXT, value TEXT NOT NULL", key: "name" };
}

export function createTable({ name, columns, key }: Table): string {
  return `CREATE TABLE IF NOT EXISTS ${name} (${columns}${key === undefined ? "" : `, PRIMARY KEY (${key})`})`;
}

export function createIndex(table: string, { name, on, where, isUnique }: TableIndex): string {
  return `CREATE ${isUnique ? "UNIQUE " : ""}INDEX ${name} ON ${table} (${on})${where === undefined ? "" : ` WHERE ${where}`}`;
}

export function createTables(tables: readonly Table[]): string {
  return tables
    .flatMap((table) => [
      createTable(table),
      ...(table.indexes ?? []).map((index) => createIndex(table.name, index)),
    ])
    .join(";");
}
