/**
 * Decides when `service.forget` may delete a session. Deleting it too early would lose an `undo` or
 * a callback that is still owed, or keep a client from learning how the session ended.
 *
 * A `Report` is this process's description of its copy of the session, and includes the stored
 * state (the `Manifest`). There, `seats` has one entry per client, `ending` is a reason for which
 * the server ended the session, and `reportedAt` is when its last callback returned.
 */
import { silenceTimeoutTime, conclusionTime } from "./due-times.ts";
import { hasFinished, isOpen } from "./manifest.ts";
import type { Manifest } from "./manifest.ts";
import { isSettled } from "./lease.ts";
import { hasUnofferedOrphans } from "./orphans.ts";
import { isDecided } from "./outcome.ts";
import type { Report } from "./report.ts";
import { storedStall } from "./stall.ts";
import type { Terms } from "./terms.ts";

/**
 * The reason why a session cannot be deleted yet. It is still `open`, or `stalled` (waiting for a
 * retry after a failure), or `unsettled` (a callback, an `undo` or a write is outstanding), or it
 * keeps `orphans` for a handler, or it waits for a `client` to finish, at most `until` that time.
 */
export type Obstacle =
  | { readonly kind: "open" | "stalled" | "unsettled" | "orphans" }
  | { readonly kind: "client"; readonly until: number };

/** The time after which other processes have seen a write, even if they only poll. */
const DELIVERY_SECONDS = 2;

/** Returns why the session cannot be deleted yet, or `undefined` if it can. */
export function obstacleOf(report: Report, terms: Terms): Obstacle | undefined {
  const { stored: manifest, replica, roles, isNotifying } = report;
  if (storedStall(manifest) !== undefined) return { kind: "stalled" };
  if (isOpen(manifest) && !isDecided(manifest)) return { kind: "open" };
  if (isNotifying || roles?.isActing === true) return { kind: "unsettled" };
  if (hasUnofferedOrphans(manifest)) return { kind: "orphans" };
  if (awaitsClient(manifest)) {
    const until = Math.min(
      conclusionTime(manifest, terms),
      silenceTimeoutTime(manifest, terms, report.clients.heardAt),
    );
    if (Number.isFinite(until)) return { kind: "client", until };
  }
  return replica === "clean" && isSettled(manifest, terms) ? undefined : { kind: "unsettled" };
}

/**
 * Returns true if the server's roles have ended, but the session still waits for a client to
 * finish.
 */
function awaitsClient({ isDone, ending, reportedAt, seats }: Manifest): boolean {
  return isDone && (ending ?? reportedAt) === undefined && !seats.every(hasFinished);
}

/**
 * Returns the time by which clients connected to other processes have learnt of the session's end.
 */
export function deliveredTime({ seats, reportedAt }: Manifest, { store }: Terms): number {
  const mayHaveRemoteClients = store.isShared && seats.length > 0 && reportedAt !== undefined;
  return mayHaveRemoteClients ? reportedAt + DELIVERY_SECONDS : -Infinity;
}
