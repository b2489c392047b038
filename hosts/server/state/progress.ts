/**
 * The changes to a session's manifest (its stored state) that record the progress of its events and
 * roles: it opens, `save` begins and returns, the roles stop, and the last callback returns.
 * `phase.ts` says which of them begin a phase.
 *
 * `save` is the application's function that stores the session's result, and the field `saved` is
 * set from its start, not its end. An `ending` is a reason for which the server ends the session,
 * such as a cancellation. `wake` is when the roles next need to run, with 0 for now. A *stalled*
 * session is kept after a failure, to be tried again.
 */
import { isOpen, NEVER, withEnding } from "./manifest.ts";
import type { Change, Manifest } from "./manifest.ts";
import { noticeTime, withClosedInbox } from "./inbox.ts";
import { withRolesWoken } from "./lease.ts";
import { withOutcome } from "./outcome.ts";
import type { PlayingRoles, RolesEnd, RolesReport } from "./report.ts";
import { undoRetryTime, withoutStall } from "./stall.ts";

/**
 * Records in a session's manifest that its ledger has admitted new events. `session` and `stream`
 * are stored only the first time.
 */
export function withEvents(
  { session, stream, isAborted }: Pick<Manifest, "session" | "stream" | "isAborted">,
  now: number,
): Change {
  return (manifest) => {
    const opened =
      manifest.isOpened === true ? manifest : { ...manifest, session, stream, isOpened: true };
    const active = {
      ...opened,
      activeAt: now,
      isAborted: isAborted === true || manifest.isAborted,
    };
    return withRolesWoken(active, now);
  };
}

/**
 * Records that the server's roles have accepted the session, which means that it gets a receipt.
 */
export function withJoined(manifest: Manifest): Manifest {
  return manifest.wasJoined === true ? manifest : { ...manifest, wasJoined: true };
}

/**
 * Records that the application's `save` begins, unless the session already has an ending or an
 * earlier call is recorded.
 * @param saved the number of events per party that the roles have now
 */
export function withSaveBegun(saved: Manifest["saved"]): Change {
  return (manifest) =>
    (manifest.ending ?? manifest.saved) === undefined ? { ...manifest, saved } : manifest;
}

/** Records that `save` has thrown and stalled the session, which makes it cancellable again. */
export function withSaveFailed(manifest: Manifest): Manifest {
  return { ...manifest, saved: undefined, hasActed: true };
}

/** Records that `save` has returned, if it had begun. */
export function withSaveDone(manifest: Manifest): Manifest {
  return manifest.saved === undefined ? manifest : { ...manifest, saved: undefined, isSaved: true };
}

/**
 * Records that the server's roles have stopped for good, with their outcome, and closes their
 * prompts. The session closes too, unless it is a room whose clients still have steps.
 */
export function withRolesEnd(given: Manifest, end: RolesEnd, now: number): Manifest {
  if (given.isDone) return given;
  const { ending, recorded, isAborted, areStepsOver, mayHaveSaved } = end;
  const done = {
    ...withoutStall(ending === undefined ? given : withEnding(ending)(given)),
    isDone: true,
    failures: undefined,
    effects: undefined,
    isAborted: isAborted || given.isAborted,
    // Clear `saved` if the only call of `save` has failed, since nothing can have been saved then.
    saved: ending === undefined || mayHaveSaved ? given.saved : undefined,
  };
  const manifest = withClosedInbox(withOutcome(done, recorded));
  return areStepsOver || !isOpen(manifest) ? withOver(manifest, now) : manifest;
}

/** Records the time at which the session stopped being open, unless that is already set. */
export function withOver(manifest: Manifest, now: number): Manifest {
  return manifest.overAt === undefined ? { ...manifest, overAt: now } : manifest;
}

/** Records that the session's last callback has returned. */
export function withReported(manifest: Manifest, now: number): Manifest {
  if (manifest.reportedAt !== undefined) return manifest;
  return withClosedInbox({ ...withOver(manifest, now), reportedAt: now });
}

/**
 * Records the roles' waits and running actions, so that any process can tell when they need to run.
 * It also records whether they are at work, from which the next lease holder detects a crash
 * (`isWorking`) and a possible side effect (`isBusy`).
 */
export function withActivity(manifest: Manifest, roles: RolesReport, now: number): Manifest {
  const wake = wakeOf(manifest, roles, now);
  const isWorking = wake === 0 || noticeTime(manifest) <= now;
  const { waits = [], running = [], outages = [] } = "activity" in roles ? roles : {};
  return {
    ...manifest,
    wake,
    dueSince: wake === 0 ? Math.floor(now) : undefined,
    outages: outages.length === 0 ? undefined : outages,
    isWorking,
    isBusy: wake === 0 && !manifest.isDone,
    crashes: isWorking ? manifest.crashes : undefined,
    waits,
    running,
    hasActed: hasActed(manifest, roles),
    reports: manifest.reports ?? [],
  };
}

/**
 * Returns when the roles next need to run: 0 while they are working, and `undefined` if no timer
 * will wake them. For roles that have ended, it is the next attempt at a failed `undo`.
 */
export function wakeOf(
  manifest: Manifest,
  roles: RolesReport | undefined,
  now: number,
): Manifest["wake"] {
  if (roles === undefined) return manifest.stall?.retryAt ?? manifest.wake;
  // A running side effect or callback is work. So is a failed resumption, until its stall is
  // recorded.
  if (roles.isActing || roles.stage === "failed") return 0;
  if ("activity" in roles) return nextStepTime(manifest, roles, now);
  return roles.unsettledEffects && undoRetryTime(manifest, roles.unsettledEffects.since);
}

/**
 * Returns when the roles can take their next step: 0 for now, the second after their first
 * deadline, or `undefined` if they wait for a message or a retry without one. Unlike `wakeOf`, it
 * ignores `undo` functions and callbacks.
 */
export function nextStepTime(
  manifest: Manifest,
  roles: PlayingRoles,
  now: number,
): Manifest["wake"] {
  if (manifest.ending !== undefined || roles.activity !== "idle") return 0;
  // `service.retry` has been called since the roles last looked, so they must run their failed
  // steps again.
  if ((roles.stalls?.retries ?? Infinity) < (manifest.retries ?? 0)) return 0;
  // A failed step pauses all timers until `service.retry`.
  if (manifest.failures !== undefined) return undefined;
  const first = Math.min(...roles.waits.map(({ deadline }) => deadline + 1));
  if (first >= NEVER) return undefined;
  return first > now ? first : 0;
}

/** Returns true if a side effect may have begun on the server. */
export function hasActed(
  manifest: Manifest,
  roles: Pick<RolesReport, "hasActed"> | undefined,
): boolean {
  if (manifest.hasActed === true || manifest.saved !== undefined || manifest.isSaved === true)
    return true;
  // Without the roles in this process, assume that roles which were working at the last write have
  // acted since.
  return roles === undefined ? manifest.isBusy === true : roles.hasActed;
}
