/**
 * Resolves the `store` option of `serve` to the server's keys and its session tables. The tables
 * open in the background, and again after a failure.
 */
import { resolve } from "node:path";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isPostgresUrl } from "../../database/connection.ts";
import type { ServiceContext } from "../options/context.ts";
import { isConnectionString } from "../../database/connection-string.ts";
import { detached } from "./detached.ts";
import { openSessionTables } from "./open-tables.ts";
import { folderKey, makeStoreFolder, serverKey, sharedKey } from "./server-keys.ts";
import type { ServerKey } from "./server-keys.ts";
import { SQLITE_FILE } from "./session-database.ts";
import type { SessionTables, TablesListener } from "./session-tables.ts";
import { publicKeyIn } from "./session-row.ts";
import { ServiceName } from "./service-name.ts";
import { checkStoreFolder } from "../../../runtime/platform/store-location.ts";

export class DatabaseLocation {
  /**
   * The server's keys. The first is used for new sessions, and the others only for sessions that
   * began under them. A key that is kept in PostgreSQL is added only once the tables are open.
   */
  readonly keys: ServerKey[];
  readonly #location: string;
  readonly #name: ServiceName;
  /**
   * True if the key that is kept in the store itself is used, and is generated there if `secretKey`
   * is missing. Passing `previousKeys`, even empty, turns this off, so that the stored key can be
   * retired.
   */
  readonly #usesStoredKey: boolean;
  #tables: Promise<SessionTables> | undefined;
  #isClosed = false;

  /**
   * @throws ProtocolError `InvalidInput` if `location` is neither a folder nor a URL; `Storage` if
   * the folder cannot be used
   */
  constructor(context: Pick<ServiceContext, "served" | "settings" | "time">) {
    const { secretKey, previousKeys } = context.settings;
    const location: unknown = context.settings.store;
    const isUrl = typeof location === "string" && isPostgresUrl(location);
    // The error does not quote the value, because it may contain a password.
    if (
      typeof location !== "string" ||
      location.trim() === "" ||
      (!isUrl && isConnectionString(location, SQLITE_FILE))
    )
      throw new ProtocolError({
        code: "InvalidInput",
        what: "the option store is invalid",
        todo: "Pass the path of a folder, or a URL that begins with postgres://, without quotes or spaces around it",
      });
    this.#location = isUrl ? location : resolve(location);
    this.#name = new ServiceName(context, this.#location);
    if (!isUrl)
      checkStoreFolder("the option store", location, (name) => name.startsWith(SQLITE_FILE));
    this.keys = secretKey ? [secretKey, ...(previousKeys ?? [])].map(serverKey) : [];
    this.#usesStoredKey = !previousKeys;
    if (isUrl) return;
    makeStoreFolder(this.#location);
    const keyInStore = this.#usesStoredKey ? folderKey(this.#location, !secretKey) : undefined;
    if (keyInStore !== undefined) this.keys.push(keyInStore);
  }

  /** Opens the tables on the first call, and again on the next call after a failure. */
  open(listener: TablesListener): Promise<SessionTables> {
    if (this.#tables === undefined && !this.#isClosed) this.#name.claim();
    return (this.#tables ??= detached(() => this.#open(listener)).catch((error: unknown) => {
      if (!this.#isClosed) this.#tables = undefined;
      throw error;
    }));
  }

  /**
   * Returns the key for a session's `kind`, which names its protocol version and public key, or
   * `undefined` if this process lacks that key.
   */
  keyOf(kind: string): ServerKey | undefined {
    return this.keys.find(({ publicKey }) => publicKey === publicKeyIn(kind));
  }

  /** Returns the key that is kept in the store itself, whether or not this process uses it. */
  async storedKey(tables: SessionTables): Promise<ServerKey | undefined> {
    return tables.isShared ? sharedKey(tables, false) : folderKey(this.#location, false);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#name.release();
    await (await this.#tables?.catch(() => undefined))?.close();
  }

  async #open(listener: TablesListener): Promise<SessionTables> {
    const tables = await openSessionTables(this.#location, this.#name.key, listener);
    try {
      await this.#name.check(tables, listener.onWarning);
      if (!tables.isShared || !this.#usesStoredKey) return tables;
      const keyInStore = await sharedKey(tables, this.keys.length === 0);
      if (keyInStore !== undefined) this.keys.push(keyInStore);
      return tables;
    } catch (error) {
      await tables.close();
      throw error;
    }
  }
}
