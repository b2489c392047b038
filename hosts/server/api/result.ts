/**
 * `service.result`: waits for a session's outcome by watching its writes from any process, without
 * keeping it in memory.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { isSignal } from "../../../runtime/time/signals.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { secondAfter } from "../../wire/seconds.ts";
import {
  requireOptions,
  invalidArgument,
  quoted,
  requireText,
  unknownSession,
} from "./arguments.ts";
import type { ServiceContext } from "../options/context.ts";
import { CLOSED } from "../store/session-store.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import type { Manifest } from "../state/manifest.ts";
import { isDecided, outcomeOf } from "../state/outcome.ts";

/** The delay before reading the session again after a store failure. */
const RETRY_SECONDS = 2;

/** Waits for the session's outcome, and resolves with its result or rejects with its error. */
export async function resultOf(
  context: ServiceContext,
  sessions: ServedSessions,
  given: unknown,
  options: unknown,
): Promise<unknown> {
  const id = requireText("session's id", given);
  const { signal } = requireOptions("result", options, ["signal"]);
  if (signal !== undefined && !isSignal(signal))
    throw invalidArgument("the option signal is invalid", "Pass an AbortSignal");
  const manifest = await sessions.lookUp(id, (rowId) =>
    awaitFinalManifest(context, sessions, rowId, signal),
  );
  if (manifest === undefined) throw unknownSession(id);
  const outcome = outcomeOf(manifest, context.served.name, context.served.scripts);
  if (outcome.error !== undefined) throw outcome.error;
  if ("result" in outcome) return outcome.result;
  if (manifest.privateResult !== undefined) return restore(manifest.privateResult);
  throw new ProtocolError({
    code: "InvalidState",
    what: `session ${quoted(id)} has completed, but the server has not kept its result`,
    todo: "Take it in save or in a client. The server keeps plain data that its own roles return, unless a client began the session and a step is sealed",
  });
}

/**
 * Waits until the session's stored state (its manifest) has an outcome, and returns that manifest.
 * Returns `undefined` if the session does not exist or is deleted. Once the session has been found,
 * the wait survives store failures.
 */
async function awaitFinalManifest(
  { time }: ServiceContext,
  sessions: ServedSessions,
  id: string,
  signal: AbortSignal | undefined,
): Promise<Manifest | undefined> {
  const changes = new Notifier();
  // Track the newest known version (0 until the session is found), whether the store must be read
  // again, and in `last` the manifest with the outcome.
  const seen: { version: number; isStale: boolean; last?: Manifest } = {
    version: 0,
    isStale: false,
  };
  const onWrite = (version: number, manifest?: Manifest): void => {
    // A write by another process comes with only its version. Read again if that differs, even if
    // it is lower, since the session may have been deleted.
    if (manifest === undefined) seen.isStale ||= version !== seen.version;
    else seen.version = Math.max(seen.version, version);
    if (manifest !== undefined && isDecided(manifest)) seen.last ??= manifest;
    changes.notify();
  };
  const stop = sessions.watchers.add(id, onWrite);
  try {
    for (; seen.last === undefined; seen.isStale = false) {
      const row = await sessions.store.manifest(id).catch((error: unknown) => {
        const isOutage = error instanceof ProtocolError && error.code === "Storage";
        if (seen.version === 0 || !isOutage) throw error;
        // A shutdown closes the store without waiting for this read, which is no failure to report.
        if (!sessions.isClosing) sessions.reportSeldom(error);
        return "failed" as const;
      });
      if (row === undefined) break;
      if (row !== "failed" && isDecided(row.manifest)) return row.manifest;
      if (row !== "failed") onWrite(row.version, row.manifest);
      if (sessions.watchers.isClosed) throw new ProtocolError(CLOSED);
      const epoch = row === "failed" ? secondAfter(time, RETRY_SECONDS) : Infinity;
      const hasNews = (): boolean => seen.isStale || seen.last !== undefined;
      const isWoken = await waitUntil(hasNews, {
        watch: changes.watch,
        signal,
        deadline: { time, epoch },
      });
      if (!isWoken) signal?.throwIfAborted();
    }
    return seen.last;
  } finally {
    stop();
  }
}
