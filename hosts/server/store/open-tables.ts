/** Opens a service's session tables. The services of a process share a store's connections. Each driver is loaded on demand. */
import { realpathSync } from "node:fs";
import { fileError } from "../../../dsl/errors/file-error.ts";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { isPostgresUrl } from "../../database/connection.ts";
import { withDriver } from "../../database/driver.ts";
import { unusable } from "../../database/owner.ts";
import { endMark, retentionQueries } from "./retention-queries.ts";
import { SERVER } from "./session-database.ts";
import type { SessionDatabase, Writer, WritesListener } from "./session-database.ts";
import { sessionQueries } from "./session-queries.ts";
import { serviceHash } from "./session-tables.ts";
import type { SessionTables, TablesListener } from "./session-tables.ts";

/** A store's connection, which the services of this process share. */
interface OpenStore {
  /**
   * A random name for this opening of the store. A lease from another opening of an unshared store
   * is void.
   */
  readonly opening: string;
  readonly database: Promise<SessionDatabase>;
  /** The services that use the store, each with its listener once its tables are open. */
  readonly users: Map<Writer, TablesListener | undefined>;
}

/** The stores that are open in this process, by URL or real path. */
const stores = acrossCopies("stores.1", new Map<string, OpenStore>());

/**
 * Opens a service's tables in a store.
 * @param clock a clock in milliseconds, for the deadlines of database calls
 * @param store an existing folder, or a PostgreSQL URL
 */
export async function openSessionTables(
  store: string,
  service: string,
  listener: TablesListener,
  clock: TimeSource = wallClock({ epochMs: 1 }),
): Promise<SessionTables> {
  const place = isPostgresUrl(store) ? store : realFolder(store);
  const { opening, users, database: opened } = getOrMake(stores, place, () => open(place, clock));
  const writer = { service: serviceHash(service), name: randomName() };
  const releaseStore = (): boolean =>
    users.delete(writer) && users.size === 0 && stores.delete(place);
  users.set(writer, undefined);
  const database = await opened.catch((error: unknown) => {
    releaseStore();
    throw error;
  });
  users.set(writer, listener);
  for (const warning of database.warnings ?? []) listener.onWarning?.(warning);
  const requireOpen = (): SessionDatabase => {
    if (users.has(writer)) return database;
    throw unusable(SERVER, database.isShared ? "in PostgreSQL" : place, SERVER.closed);
  };
  const query: SessionDatabase["query"] = (...call) => requireOpen().query(...call);
  let closing: Promise<void> | undefined;
  return {
    ...sessionQueries(query, writer.service),
    ...retentionQueries(query, writer.service),
    isShared: database.isShared,
    opening,
    write: async (write) => requireOpen().write(writer, write),
    delete: async (id, stamp) => requireOpen().delete(writer, id, stamp),
    expire: async (endedBy) => {
      while (await requireOpen().deleteExpired(writer.service, endMark(endedBy)));
      await requireOpen().shrink();
    },
    close: () => (closing ??= releaseStore() ? database.close() : Promise.resolve()),
  };
}

function open(place: string, clock: TimeSource): OpenStore {
  const users: OpenStore["users"] = new Map();
  const listener: WritesListener = {
    onWrite: (writer, id, version) => {
      for (const [{ service, name }, user] of users)
        if (service === writer.service && name !== writer.name) user?.onWrite(id, version);
    },
    onReconnect: () => users.forEach((user) => user?.onReconnect()),
    *watched() {
      for (const [{ service }, user] of users)
        for (const id of user?.watched?.() ?? []) yield [service, id];
    },
  };
  return { opening: randomName(), users, database: openDatabase(place, clock, listener) };
}

async function openDatabase(
  place: string,
  clock: TimeSource,
  listener: WritesListener,
): Promise<SessionDatabase> {
  const isUrl = isPostgresUrl(place);
  try {
    const openSessions = isUrl
      ? (await withDriver("pg", import("./postgres-sessions.ts"))).openPostgresSessions
      : (await withDriver("libsql", import("./sqlite-sessions.ts"))).openSqliteSessions;
    return await openSessions(place, clock, listener);
  } catch (error) {
    throw cannotUse(isUrl ? "in PostgreSQL" : place, error);
  }
}

function realFolder(folder: string): string {
  try {
    return realpathSync.native(folder);
  } catch (error) {
    throw cannotUse(folder, error);
  }
}

function cannotUse(store: string, cause: unknown): Error {
  return fileError("Storage", `the server cannot use its session store ${store}`, cause);
}

function randomName(): string {
  return toHex(systemEntropy(8));
}
