/** Decides when `service.forget` may delete a session. */
import { silenceTimeoutTime, conclusionTime } from "./due-times.ts";
import { hasFinished, isOpen } from "./manifest.ts";
import type { Manifest } from "./manifest.ts";
import { isSettled } from "./lease.ts";
import { isDecided } from "./outcome.ts";
import type { Report } from "./report.ts";
import { storedStall } from "./stall.ts";
import type { Terms } from "./terms.ts";

/**
 * The reason why a session cannot be deleted yet. After its outcome, it is `unsettled` until the
 * application's last callback has returned, and may then wait for a `client`.
 */
export type Obstacle =
  | { readonly kind: "open" | "stalled" | "unsettled" }
  | { readonly kind: "client"; readonly until: number };

/** The time after which other processes have seen a write, even if they only poll. */
const DELIVERY_SECONDS = 2;

/** Returns why the session cannot be deleted yet, or `undefined` if it can. */
export function obstacleOf(report: Report, terms: Terms): Obstacle | undefined {
  const { stored: manifest, replica, roles, isNotifying } = report;
  if (storedStall(manifest) !== undefined) return { kind: "stalled" };
  if (isOpen(manifest) && !isDecided(manifest)) return { kind: "open" };
  if (isNotifying || roles?.isActing === true) return { kind: "unsettled" };
  if (awaitsClient(manifest)) {
    const until = Math.min(
      conclusionTime(manifest, terms),
      silenceTimeoutTime(manifest, terms, report.clients.heardAt),
    );
    if (Number.isFinite(until)) return { kind: "client", until };
  }
  return replica === "clean" && isSettled(manifest, terms) ? undefined : { kind: "unsettled" };
}

function awaitsClient({ isDone, ending, reportedAt, seats }: Manifest): boolean {
  return isDone && (ending ?? reportedAt) === undefined && !seats.every(hasFinished);
}

/**
 * Returns the time by which clients connected to other processes have learnt of the session's end.
 */
export function deliveredTime({ seats, reportedAt }: Manifest, { store }: Terms): number {
  const mayHaveOthers = store.isShared && seats.length > 0 && reportedAt !== undefined;
  return mayHaveOthers ? reportedAt + DELIVERY_SECONDS : -Infinity;
}
