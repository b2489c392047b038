/**
 * `startRelay`, which assembles the relay server. A relay stores and forwards encrypted messages.
 * It acknowledges a message only after committing it, and keeps all its state in the database.
 */
import { existsSync } from "node:fs";
import { isError } from "../../dsl/support/built-ins.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { DEADLINE_MS } from "../database/connection.ts";
import { requirePositive } from "../wire/limit.ts";
import { Clients } from "./clients.ts";
import type { Audience } from "./clients.ts";
import { CredentialJournal } from "./credential-journal.ts";
import { credentialsIn } from "./credentials.ts";
import type { RelayCredentials } from "./credentials.ts";
import { DatabaseWatch } from "./database-watch.ts";
import { defaultToken } from "./default-token.ts";
import { databaseProbe } from "./health.ts";
import { httpServer, listen, respond } from "./http.ts";
import { Logs } from "./logs.ts";
import type { RelayContext } from "./logs.ts";
import { maintain } from "./maintenance.ts";
import { Metrics } from "./metrics.ts";
import { refuseUnknown, retentionOf } from "./options.ts";
import type { RelayServerOptions } from "./options.ts";
import type { Database } from "./store/database.ts";
import { openDatabase } from "./store/open.ts";
import { initSetting, readSetting } from "./store/settings.ts";
import { Topics } from "./topics.ts";
import { warn } from "../../runtime/warning.ts";

/** A running relay, as returned by `startRelay`. @tier everyday */
export interface RelayServer {
  /**
   * The URL for devices. Its path is the token of the default credential, which the relay creates
   * for itself. The path is empty if that credential has been revoked.
   */
  readonly url: string;
  /** Issues and revokes the tokens with which devices connect. */
  readonly credentials: RelayCredentials;
  /** Finishes the writes in progress, and closes the connections and the database. It takes at most eight seconds. */
  readonly close: () => Promise<void>;
}

const REPORT_EVERY_SECONDS = 60;

/**
 * Starts a relay in this process.
 *
 * @throws ProtocolError `InvalidInput` for an invalid option or a port or SQLite folder in use, `Storage` if the
 *   database cannot be opened, `Outdated` if a newer release wrote it
 * @tier everyday
 */
export function startRelay(options: RelayServerOptions = {}): Promise<RelayServer> {
  return startRelayFor("everyone", options);
}

/** Like `startRelay`, but can refuse web pages. */
export async function startRelayFor(
  audience: Audience,
  options: RelayServerOptions,
): Promise<RelayServer> {
  refuseUnknown(options);
  const { folder = ".aura/relay", maxConnections = 256 } = options;
  const { time = wallClock({ epochMs: 1000 }) } = options;
  const onError = reporterOf(options);
  const retention = retentionOf(options, time);
  requirePositive("maxConnections", maxConnections);
  const http = httpServer(options);
  // Database deadlines use real time, whatever clock the retention follows.
  const clock = wallClock({ epochMs: 1 });
  const database = await openDatabase(folder, options.database, clock, "serve");
  let isClosed = false;
  try {
    database.warnings?.forEach(onError);
    const context = contextOf(database, time, (error) => isClosed || onError(error));
    const journal = database.isShared
      ? undefined
      : new CredentialJournal(database, folder, "serve", onError);
    await journal?.reconcile();
    const token = await defaultToken(database, folder, clock, onError);
    await importOldDocumentsOnce(context, onError);
    const logs = new Logs(context);
    const topics = new Topics(database, context.metrics);
    await listenToOtherProcesses(database, logs, topics);
    const watch: DatabaseWatch = new DatabaseWatch(database, journal, {
      onChange: () => clients.disconnectRevoked(),
      onRestore: () => clients.reconnectAll(),
      report: context.report,
    });
    const admission = { audience, maxConnections };
    const clients = new Clients({ ...context, ...admission, logs, topics, watch, onError });
    await watch.start();
    const databaseAnswers = databaseProbe(context, clock);
    const isHealthy = async (): Promise<boolean> =>
      !clients.isStopping && !logs.isFailing && (await databaseAnswers());
    http.on("request", (request, response) => {
      respond(request, response, context.metrics, isHealthy).catch(onError);
    });
    http.on("upgrade", (request, _, head) => void clients.upgrade(request, head).catch(onError));
    const origin = await listen(http, options);
    http.on("error", onError);
    const stopMaintenance = maintain(context, clients, watch, topics.heartbeats, retention);
    const closeDatabase = (): Promise<void> => ((isClosed = true), database.close());
    const close = async (): Promise<void> => {
      http.close();
      stopMaintenance();
      // Close the database at the deadline even if writes are still pending.
      const cancel = clock.at(clock.epoch() + DEADLINE_MS, () => void closeDatabase());
      // Check for a restore once more. A restore undoes credential changes, and this process may be
      // the only one that still knows them.
      await Promise.all([clients.close(), watch.checkForRestore()]);
      cancel();
      http.closeAllConnections();
      await closeDatabase();
    };
    let closing: Promise<void> | undefined;
    return {
      url: `${origin}/${token ?? ""}`,
      credentials: watchedCredentials(database, clock, watch, clients),
      close: () => (closing ??= close()),
    };
  } catch (error) {
    await database.close();
    throw error;
  }
}

function reporterOf({ onError }: RelayServerOptions): (error: unknown) => void {
  return (error) => (onError ?? warn)(isError(error) ? error : new Error(String(error)));
}

/**
 * Returns the credential operations, wired so that `watch` can redo each change after a restore,
 * and a revocation disconnects its clients at once.
 */
function watchedCredentials(
  database: Database,
  clock: TimeSource,
  watch: DatabaseWatch,
  clients: Clients,
): RelayCredentials {
  return credentialsIn(database, clock, {
    beforeChange: () => watch.checkForRestore(),
    onChange: async (row) => {
      watch.note(row);
      if (row.token_hash === null) await clients.disconnectRevoked();
    },
    onPurge: () => watch.check(),
  });
}

/**
 * Builds the context that the relay's components share. Its `report` counts every database failure,
 * and passes at most one a minute to `onError`.
 */
function contextOf(
  database: Database,
  time: TimeSource,
  onError: (error: unknown) => void,
): RelayContext {
  const metrics = new Metrics();
  let reportedAt = -Infinity;
  const report = (error: unknown): undefined => {
    metrics.databaseErrors.inc();
    if (time.epoch() < reportedAt + REPORT_EVERY_SECONDS) return;
    reportedAt = time.epoch();
    onError(error);
  };
  return { database, metrics, time, report };
}

/**
 * Passes the appends and broadcasts of other relay processes on the same database to this process's
 * clients.
 */
function listenToOtherProcesses(
  database: Database,
  { readers }: Logs,
  topics: Topics,
): Promise<void> {
  return database.listen({
    onAppend: (account, channel) => {
      for (const reader of readers.of(account, channel)) reader.wake();
    },
    watched: () => readers.channels(),
    onLatest: (account, channel, seq) => {
      for (const reader of readers.of(account, channel)) reader.hear(seq);
    },
    onReconnect: () => {
      for (const reader of readers.all()) reader.wake();
      topics.heartbeats.noteConnection();
    },
    onBroadcast: (text) => topics.receive(text),
  });
}

/**
 * Imports the Automerge documents that an earlier release kept as files, unless the database
 * records that they have been imported.
 */
async function importOldDocumentsOnce(
  context: RelayContext,
  onError: (error: Error) => void,
): Promise<void> {
  const documents = context.database.oldDocuments;
  if (!existsSync(documents) || (await readSetting(context.database, "imported")) !== undefined)
    return;
  const { importDocuments } = await import("./automerge/format1-folder.ts");
  const isComplete = await importDocuments(documents, context, onError).catch((error: unknown) =>
    Promise.reject(fileError("Storage", `the relay cannot import ${documents}`, error)),
  );
  if (isComplete) await initSetting(context.database, "imported", "format 1");
}
