/**
 * Creates a PostgreSQL store, or the parts (tables, indexes, functions) that it lacks, and checks
 * existing tables for lost rows. A complete store is only read here, so its user needs no privilege
 * to create anything.
 */
import { escapeIdentifier, escapeLiteral } from "pg";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Fault } from "../../dsl/errors/file-error.ts";
import { sha256Hex, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { checkStoreName } from "../../runtime/platform/store-location.ts";
import {
  indexParts,
  markPart,
  replicaIdentityPart,
  schemaPart,
  tablePart,
  triggerParts,
} from "./postgres-parts.ts";
import type { DeleteTrigger, StorePart } from "./postgres-parts.ts";
import type { PostgresPool } from "./postgres-pool.ts";
import { findExposure } from "./postgres-privileges.ts";
import { MARKS, findTables, locateStore } from "./postgres-schema.ts";
import type { StorePlace, StoreTables } from "./postgres-schema.ts";

/**
 * A kind of data loss, detected when one table's rows refer to rows that are missing from another.
 */
interface Loss extends Fault {
  /** An SQL condition that is true if the store has suffered this loss of rows. */
  readonly when: string;
  /**
   * True if the store must refuse to open after this data loss. Otherwise the loss is reported as a
   * warning.
   */
  readonly isFatal?: boolean;
  /**
   * SQL that makes the rows left after this data loss consistent. It must delete nothing, because a
   * restore may be in progress.
   */
  readonly adjust?: string;
}

/** Describes a store's existing tables, for building the SQL conditions that detect lost rows. */
interface ExistingTables {
  /** The schema's name, quoted for SQL. */
  readonly schema: string;
  readonly exists: (table: string) => boolean;
  /**
   * Returns an SQL condition that is true if the table has matching rows, and false if the table is
   * missing.
   */
  readonly hasRows: (table: string, where?: string) => string;
}

/** Describes one kind of store, the relay's or the server's, for `setUpStore`. */
export interface StoreLayout extends StoreTables {
  /** The key of the advisory lock that serializes setup in the default schema. */
  readonly lock: number;
  /** SQL that reads the store's format version. `insertVersion` writes it in a new store. */
  readonly selectVersion: string;
  readonly insertVersion: string;
  /** Throws if the row that `selectVersion` returned is from a newer format. */
  readonly refuseNewer: (stored: unknown) => void;
  readonly trigger: DeleteTrigger;
  /** Returns the kinds of data loss to check for. */
  readonly losses: (remains: ExistingTables) => readonly Loss[];
  /** Advice on what to do about the store's secrets if others may have read its tables. */
  readonly afterExposure: string;
}

interface ReadyStore {
  /**
   * The suffix for the store's notification channel names, needed because all schemas of a database
   * share one namespace for channels.
   */
  readonly suffix: string;
  readonly warnings: readonly ProtocolError[];
}

/**
 * Whether the caller writes to the store. For `read`, a store that has all its tables is checked
 * but not repaired, so that a replica or a read-only user can open it.
 */
type Intent = "read" | "write";

export async function setUpStore(
  pool: PostgresPool,
  url: string,
  layout: StoreLayout,
  intent: Intent = "write",
): Promise<ReadyStore> {
  const place = await locateStore(pool, url, layout);
  await pool.usePath(place.path);
  return new StoreSetup(pool, layout, place).run(intent);
}

class StoreSetup {
  readonly #pool: PostgresPool;
  readonly #layout: StoreLayout;
  readonly #place: StorePlace;
  readonly #quotedSchema: string;
  /**
   * A hash of the schema's name. Outside the default schema, it is the advisory lock's key and the
   * suffix of the notification channels.
   */
  readonly #schemaHash: string;
  readonly #warnings: ProtocolError[];

  constructor(pool: PostgresPool, layout: StoreLayout, place: StorePlace) {
    this.#pool = pool;
    this.#layout = layout;
    this.#place = place;
    this.#quotedSchema = escapeIdentifier(place.schema);
    this.#schemaHash = sha256Hex(utf8ToBytes(place.schema)).slice(0, 12);
    this.#warnings = place.warning === undefined ? [] : [place.warning];
  }

  /**
   * Checks the existing tables' version and contents, creates the missing parts, and collects
   * warnings for the operator.
   * It also sets the *mark*, a table comment that says whether the store is in the default schema
   * or in its own. Only the latter gets notification channels with a suffix. An existing store
   * keeps its mark, or stays without one, so that all its processes keep using the same channels.
   */
  async run(intent: Intent): Promise<ReadyStore> {
    const { settings, tables, trigger, selectVersion, insertVersion } = this.#layout;
    const { schema, isDefault } = this.#place;
    const { names, mark } = await this.#find();
    if (!isDefault) checkStoreName("the database URL's schema", schema, names.length > 0);
    const hasVersion = names.includes(settings.name) && (await this.#checkVersion());
    const repairs = intent === "write" || names.length < tables.length;
    await this.#checkRows(names, repairs);
    const [triggerFunction, triggerItself] = triggerParts(trigger);
    const parts = [
      schemaPart(schema),
      ...tables.map(tablePart),
      ...tables.flatMap((table) => indexParts(table)),
      ...tables.filter(({ key }) => key === undefined).map(replicaIdentityPart),
      triggerFunction,
      triggerItself,
    ];
    const missing = await this.#filterBySql(parts, ({ isThere }) => `NOT (${isThere})`);
    // Tables that an operator has moved here from the default schema are marked like new ones. The
    // move leaves the trigger's function behind, unless it sets the mark too, as the advised one does.
    const needsNewMark = names.length === 0 || (!isDefault && missing.includes(triggerFunction));
    const wantedMark = needsNewMark ? MARKS[isDefault ? "default" : "own"] : mark;
    // Write the mark, a table's SQL comment, on every table if it changes, and otherwise only on
    // the tables about to be created.
    const tablesToMark = tables.filter(({ name }) => wantedMark !== mark || !names.includes(name));
    if (wantedMark !== null)
      missing.push(...tablesToMark.map((table) => markPart(table, wantedMark)));
    if (!hasVersion) {
      const name = `the version in ${settings.name}`;
      missing.push({
        name,
        isThere: `EXISTS (${selectVersion})`,
        make: insertVersion,
        isNeeded: true,
      });
    }
    if (repairs && missing.length > 0)
      await this.#make(missing).catch(() => this.#makeEach(missing));
    // Check the version again, because another process may have created the store first. The mark
    // (a table comment) is reread below for the same reason, and because this user may lack the
    // right to set it.
    await this.#checkVersion();
    const exposure = await findExposure(this.#pool, schema, tables, this.#layout.afterExposure);
    if (exposure !== undefined) this.#warn(exposure);
    const suffix =
      ((await this.#find()).mark ?? wantedMark) === MARKS.own ? `_${this.#schemaHash}` : "";
    return { suffix, warnings: this.#warnings };
  }

  /** Returns the names of the store's tables that exist in its schema, and their mark. */
  async #find(): Promise<{ readonly names: readonly string[]; readonly mark: string | null }> {
    const found = await findTables(this.#pool, this.#layout);
    return found.find(({ schema }) => schema === this.#place.schema) ?? { names: [], mark: null };
  }

  /** Throws if the store's format version is too new. Returns false if no version is stored. */
  async #checkVersion(): Promise<boolean> {
    const { settings, selectVersion, refuseNewer } = this.#layout;
    // Qualify the table name. The search path skips a schema that the user may not use, which would
    // give a misleading error about a missing table.
    const qualified = selectVersion.replace(
      settings.name,
      (name) => `${this.#quotedSchema}.${name}`,
    );
    const [stored] = await this.#pool.query(qualified);
    refuseNewer(stored);
    return stored !== undefined;
  }

  /**
   * Detects missing columns and lost rows in the store's tables. Throws for a fatal loss, and warns
   * of any other.
   */
  async #checkRows(names: readonly string[], repairs: boolean): Promise<void> {
    const schema = this.#quotedSchema;
    const exists = (table: string): boolean => names.includes(table);
    const hasRows = (table: string, where = "true"): string =>
      exists(table) ? `EXISTS (SELECT FROM ${schema}.${table} WHERE ${where})` : "false";
    // Reference every column, so that a missing one fails with an error that names it.
    await this.#filterBySql(this.#layout.tables, ({ name, columns }) => {
      const all = columns.replaceAll(/(\w+)[^,]*/g, `${name}.$1`);
      return hasRows(name, `false AND ROW(${all}) IS NULL`);
    });
    const losses = this.#layout.losses({ schema, exists, hasRows });
    for (const loss of await this.#filterBySql(losses, ({ when }) => when)) {
      if (loss.isFatal === true) throw this.#pool.errors.with(loss);
      if (repairs && loss.adjust !== undefined) await this.#underLock(`${loss.adjust};`);
      this.#warn(loss);
    }
  }

  /** Returns the items whose SQL condition is true, using one query. */
  async #filterBySql<Item>(
    items: readonly Item[],
    condition: (item: Item) => string,
  ): Promise<Item[]> {
    const [row] = await this.#pool.query<{ holds: boolean[] }>(
      `SELECT to_json(ARRAY[${items.map(condition).join()}]) AS holds`,
    );
    return items.filter((_, at) => row?.holds[at] === true);
  }

  #make(parts: readonly StorePart[]): Promise<void> {
    const steps = parts.map(({ isThere, make }) => `IF NOT (${isThere}) THEN ${make}; END IF;`);
    return this.#underLock(steps.join("\n"));
  }

  /**
   * Creates the parts one at a time, after creating them together has failed. Throws if a part that
   * the store needs fails, and otherwise warns. This also serves as a retry
   * if another process was creating the same parts under a different lock key.
   */
  async #makeEach(parts: readonly StorePart[]): Promise<void> {
    for (const part of parts)
      await this.#make([part]).catch((error: unknown) => {
        const { what, todo } = this.#pool.errors.faultOf(error);
        const sql = `BEGIN; SET LOCAL search_path = ${this.#quotedSchema}; ${part.make.replaceAll(/\n\s*/g, " ")}; COMMIT`;
        const fault = {
          what: `${part.name} is missing, and could not be created: ${what}`,
          todo: `${todo}. A start as the owner of the database and its tables creates it, and so does \`${sql}\``,
        };
        if (part.isNeeded) throw this.#pool.errors.with(fault);
        this.#warn(fault);
      });
  }

  /**
   * Runs statements under the store's advisory lock. They are sent as one `DO` block, which the
   * server finishes by itself, so a client that is suspended midway cannot keep the lock.
   */
  async #underLock(statements: string): Promise<void> {
    const lock = this.#place.isDefault ? this.#layout.lock : Number.parseInt(this.#schemaHash, 16);
    const block = `BEGIN PERFORM pg_advisory_xact_lock(${lock}); ${statements} END`;
    await this.#pool.query(`DO ${escapeLiteral(block)}`);
  }

  #warn({ what, todo }: Fault): void {
    const where = `in the database's schema ${this.#quotedSchema}`;
    this.#warnings.push(new ProtocolError({ code: "Storage", what: `${where}, ${what}`, todo }));
  }
}
