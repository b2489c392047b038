/**
 * The rules for blocked and stalled sessions. A stored session is *blocked*, instead of failing,
 * when the server cannot run it: its roles cannot be resumed, an `undo` fails, or it keeps crashing
 * its process. It is then kept, and a process makes another *attempt* to resume its roles after a
 * backoff. This is recorded in `manifest.stall`, whose name is a stored format, and is the only
 * case that `isBlocked` tests.
 *
 * The operator sees more cases as a `Stall`, since they too need attention:
 * - A hang: a running attempt is stuck (`withHang`).
 * - A failed step: if `stallsOnFailure`, it waits in `manifest.failures` for `service.retry`.
 *   This is the only case that is listed as `stalled`. All others are listed as `blocked`.
 * - A failing `undo` or `onOrphan` for an answer that no prompt took (`failedReport`).
 * - A protocol version that this process does not serve. This is never stored (`stallOf`).
 *
 * Clients get a separate `StallStatus`, only so that they do not time out during a failed step.
 */
import {
  CRASH_LOOP_THRESHOLD,
  crashPause,
  stallPause,
} from "../../../runtime/session/host/stall.ts";
import type { OnFailure, StepFailure } from "../../../runtime/session/journal/stalls.ts";
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { isOpen, withRolesDue } from "./manifest.ts";
import type { Change, Manifest, Stall } from "./manifest.ts";
import { failedReport, takesAnswers } from "./inbox.ts";
import type { FailedRoles, PlayingRoles } from "./report.ts";

/**
 * The number of consecutive crashes after which a session is suspected of causing them. A crash
 * hits every session in the process, so suspects resume at staggered times, and only the guilty one
 * crashes again.
 */
const SUSPECT_CRASHES = CRASH_LOOP_THRESHOLD - 1;
/**
 * The backoff policy that staggers resuming the sessions suspected of crashing the process. A
 * backoff's jitter spans only the upper half of its delay, here 5 to 10 seconds. `withTakeover`
 * subtracts the fixed lower half, which leaves a spread of 0 to 5 seconds.
 */
const STAGGER_SECONDS = { first: 10, max: 10 };
/** How long after a failed attempt a reconnecting client may trigger the next. */
const RECONNECT_RETRY_SECONDS = 5;
/**
 * The bounds on the delay before a failed `undo` or `onOrphan` is retried. Within them, the delay
 * equals the time since the session ended.
 */
const UNDO_RETRY_SECONDS = { min: 60, max: 24 * 60 * 60 };

/**
 * Returns true if the session is blocked and waiting for its next attempt. It is false during an
 * attempt, and for a failed step that waits for `service.retry`.
 */
export function isBlocked({ stall }: Manifest): boolean {
  return stall?.retryAt !== undefined;
}

/**
 * Returns the problem that `service.list` shows as a session's stall. If this process lacks the
 * protocol version of an unfinished session, it is that, with 0 attempts since none can be made
 * here. Otherwise it is the `storedStall`.
 */
export function stallOf(manifest: Manifest, served: AnyProtocol): Stall | undefined {
  const lacksVersion =
    versionFor(served, manifest.digest) === undefined &&
    (isOpen(manifest) || needsVersion(manifest));
  const cause = `this process does not serve version ${manifest.digest} of ${served.name}`;
  return lacksVersion ? { cause, attempts: 0 } : storedStall(manifest);
}

/**
 * Returns the most important problem that the manifest records: roles that cannot run or that hang,
 * then a step that waits for `service.retry`, then a failing `undo` or `onOrphan` for an answer
 * that no prompt took.
 */
export function storedStall(manifest: Manifest): Stall | undefined {
  return (
    manifest.stall ??
    (isOpen(manifest) ? manifest.failures?.[0] : undefined) ??
    failedReport(manifest)
  );
}

/** The stall information that clients need to extend their deadlines. */
export interface StallStatus {
  /**
   * `"now"` while a step has failed or may be about to. Otherwise it is the time at which the last
   * stall period ended, and absent if there has been none.
   */
  readonly last?: "now" | number | undefined;
  /** True while a failed step has paused the timers of the server's running roles. */
  readonly isPaused: boolean;
  /** The recorded periods during which failed steps held up the session. */
  readonly periods: readonly StallPeriod[];
}

/**
 * Returns true if a step that fails now stalls the session.
 * @param onFailure the option of `serve`
 */
export function stallsOnFailure(manifest: Manifest, onFailure: OnFailure | undefined): boolean {
  return (onFailure ?? manifest.defaultRule) === "stall";
}

/**
 * Returns the stall status for clients. If a failed step would stall, it says `"now"` as a precaution
 * whenever the server has work: an action is running, the roles are due (`wake` is 0), or they
 * cannot be resumed. A hanging action becomes a failed step only when a deadline passes, and the
 * client must not time out first.
 */
export function stallStatusOf(manifest: Manifest, onFailure: OnFailure | undefined): StallStatus {
  const { failures, stall, wake, running = [], stallPeriods = [] } = manifest;
  const mayStall =
    stallsOnFailure(manifest, onFailure) &&
    (stall !== undefined || running.length > 0 || wake === 0);
  // A period is `[from, stalledAt, to]`, so index 2 is its end.
  const last = failures !== undefined || mayStall ? "now" : stallPeriods.at(-1)?.[2];
  return {
    last,
    isPaused: manifest.isPaused === true && takesAnswers(manifest),
    periods: stallPeriods,
  };
}

/**
 * Records the roles' stall periods and failed steps. The failed steps are ignored if the session
 * has an ending, or a retry that the roles have not seen yet.
 */
export function withFailures(
  given: Manifest,
  { stalls, stallPeriods = [] }: PlayingRoles,
): Manifest {
  const manifest = sameValue(stallPeriods, given.stallPeriods ?? [])
    ? given
    : { ...given, stallPeriods };
  // Roles that have seen fewer retries would report again the failures that `service.retry` has
  // just cleared. `stalls` is absent while they replay or send.
  if (stalls?.retries !== (manifest.retries ?? 0) || manifest.ending !== undefined) return manifest;
  const { failures } = stalls;
  const isPaused = stalls.isStalled || undefined;
  if (isPaused === manifest.isPaused && sameValue(failures, manifest.failures ?? []))
    return manifest;
  return { ...manifest, isPaused, failures: failures.length === 0 ? undefined : failures };
}

/** Returns the failed steps that are in this manifest but not in the previous one. */
export function newFailures(
  { failures = [] }: Manifest,
  before: Manifest | undefined,
): readonly StepFailure[] {
  return failures.filter(
    (failure) => before?.failures?.some((each) => sameValue(each, failure)) !== true,
  );
}

/**
 * Blocks a session whose roles could not be resumed. Its waits stay as they were before the
 * attempt.
 */
export function blockedByFailure(
  manifest: Manifest,
  { before, cause }: FailedRoles,
  now: number,
): Manifest {
  const retries = before.stall?.attempts ?? 0;
  const retryAt = now + stallPause(before.session ?? "", retries);
  const stall = { cause, attempts: retries + 1, retryAt, earliest: now + RECONNECT_RETRY_SECONDS };
  return withStall({ ...manifest, waits: before.waits }, stall, now);
}

/**
 * Blocks a session whose `undo` or `onOrphan` has failed. Normally the next attempt follows at
 * `undoRetryTime`. If this was the last attempt after `service.cancel` (`lastTry` is `"undo"`), the
 * next one is due at once, and only passes the remaining side effects to `onOrphan` (`"report"`).
 * @param before the stored manifest, without this attempt's unwritten changes
 */
export function blockedByFailedUndo(
  manifest: Manifest,
  before: Manifest,
  cause: string,
  now: number,
): Manifest {
  const attempts = (before.stall?.attempts ?? 0) + 1;
  return before.lastTry === "undo"
    ? withStall({ ...manifest, lastTry: "report" }, { cause, attempts, retryAt: now }, now)
    : withStall(manifest, { cause, attempts, retryAt: undoRetryTime(manifest, now) }, now);
}

/**
 * Records why a running attempt is stuck, for `service.list`, unless the session already has a
 * stall. A hang is stored as a stall with 0 attempts and no retry time, so the session's phase does
 * not change.
 * @param cause `undefined` to clear a hang of roles that have not ended. Any other stall stays
 */
export function withHang(manifest: Manifest, cause: string | undefined): Manifest {
  if (cause === undefined)
    return manifest.stall?.attempts === 0 && !manifest.isDone ? withoutStall(manifest) : manifest;
  return manifest.stall === undefined ? { ...manifest, stall: { cause, attempts: 0 } } : manifest;
}

/**
 * Returns when a failed `undo` or `onOrphan` is next retried. The delay is the time since the
 * session closed (`overAt`), so it doubles with each attempt. While the session is open, it is the
 * minimum.
 */
export function undoRetryTime({ overAt = Infinity }: Manifest, attemptedAt: number): number {
  return (
    attemptedAt +
    Math.min(Math.max(attemptedAt - overAt, UNDO_RETRY_SECONDS.min), UNDO_RETRY_SECONDS.max)
  );
}

/**
 * Blocks the session. Its roles stay due, so that the next attempt resumes them. They are marked as
 * not working, so that the next lease holder does not take this stop for a crash.
 */
function withStall(manifest: Manifest, stall: Stall, now: number): Manifest {
  return {
    ...withRolesDue(manifest, now),
    stall,
    running: undefined,
    isWorking: false,
    isBusy: false,
  };
}

/**
 * Resets the crash count. Call this when the server writes an event, which proves that its roles
 * make progress.
 */
export function withoutCrashes(manifest: Manifest): Manifest {
  return manifest.crashes === undefined ? manifest : { ...manifest, crashes: undefined };
}

export function withoutStall(manifest: Manifest): Manifest {
  return manifest.stall === undefined ? manifest : { ...manifest, stall: undefined };
}

/**
 * Marks an attempt as begun, by setting `isWorking` and clearing the retry time. This is stored
 * before the application's code runs, so that the next process can detect a crash in it.
 */
export function withAttemptBegun(manifest: Manifest): Manifest {
  return {
    ...manifest,
    isWorking: true,
    stall: manifest.stall && { ...manifest.stall, retryAt: undefined },
  };
}

/**
 * Updates the manifest for a process that has just taken the lease. If the previous holder stopped
 * while working, it counts a crash, and blocks the session after repeated ones.
 */
export function withTakeover(manifest: Manifest, now: number): Manifest {
  if (manifest.isWorking !== true || manifest.isOpened !== true) return withAttemptBegun(manifest);
  const { session = "", lastTry, running = [] } = manifest;
  const crashes = (manifest.crashes ?? 0) + 1;
  // The last attempt to undo a cancelled session has crashed, so only report its side effects.
  if (lastTry === "undo") return withAttemptBegun({ ...manifest, crashes, lastTry: "report" });
  if (crashes < SUSPECT_CRASHES) return withAttemptBegun({ ...manifest, crashes });
  const pause =
    crashes < CRASH_LOOP_THRESHOLD
      ? stallPause(session, 0, STAGGER_SECONDS) - STAGGER_SECONDS.first / 2
      : crashPause(session, crashes);
  const place =
    running.length === 0 ? "" : `, last seen in ${running.map(({ step }) => step).join(" and ")}`;
  const cause = `${crashes} processes in a row have stopped while they ran it${place}`;
  return withStall(
    { ...manifest, crashes },
    { cause, attempts: crashes, retryAt: now + pause },
    now,
  );
}

/**
 * Returns true if the stall is only the few seconds of jitter that stagger the sessions after a
 * second crash, so that this session has no known fault. A stall from a failed resumption can have
 * the same counts, but has `earliest`. One from a failed `undo` has `isDone`.
 */
export function isOnlyStaggered({ stall, crashes, isDone }: Manifest): boolean {
  return (
    crashes === SUSPECT_CRASHES &&
    stall?.attempts === SUSPECT_CRASHES &&
    stall.earliest === undefined &&
    !isDone
  );
}

/**
 * Returns true if this write has blocked a session that appears to crash every process that runs
 * it. Comparing with the manifest `before` it makes `onError` hear of each such crash only once.
 */
export function isNewCrashLoop(manifest: Manifest, before: Manifest | undefined): boolean {
  return (
    isBlocked(manifest) &&
    (manifest.crashes ?? 0) >= CRASH_LOOP_THRESHOLD &&
    manifest.crashes !== before?.crashes
  );
}

/** Brings a blocked session's next attempt forward to `time`. */
export function withRetryBy(time: number): Change {
  return (manifest) => {
    const { stall } = manifest;
    return stall?.retryAt === undefined || stall.retryAt <= time
      ? manifest
      : { ...manifest, stall: { ...stall, retryAt: time } };
  };
}

/**
 * Schedules the last attempt for a blocked session that is cancelled. Normally it resumes the roles
 * to undo their steps (`"undo"`). It only passes the side effects to `onOrphan` (`"report"`) if
 * resuming is unsafe: an interrupted `save` could complete the session, or an `undo` could crash
 * the process again.
 */
export function withLastTry(manifest: Manifest, now: number): Manifest {
  const isUnsafe =
    manifest.saved !== undefined ||
    ((manifest.crashes ?? 0) >= CRASH_LOOP_THRESHOLD && manifest.isDone);
  return withRetryBy(now)({
    ...withRolesDue(manifest, now),
    lastTry: isUnsafe ? "report" : (manifest.lastTry ?? "undo"),
  });
}

/**
 * Returns true if the session may be ended even without its protocol version or its actions. That
 * holds once it was cancelled while blocked, or if it has failed before any side effect can have
 * begun.
 */
export function isExpendable(manifest: Manifest): boolean {
  const hasFailed = manifest.ending !== undefined || manifest.isAborted === true;
  return manifest.lastTry !== undefined || (hasFailed && !mayHaveActed(manifest));
}

/**
 * Returns true if the session may still have steps to run or undo, so that a process that lacks its
 * protocol version must leave it for another.
 */
export function needsVersion(manifest: Manifest): boolean {
  // The roles' secrets (`isErased`) are needed to replay them, so nothing can be undone without
  // those.
  const hasNothingToUndo =
    manifest.isDone && (manifest.isErased === true || !mayHaveActed(manifest));
  return !hasNothingToUndo && !isExpendable(manifest);
}

/**
 * For a process that lacks the session's protocol version: returns true if the client that sent
 * this greeting should keep its session, and try again after the next deployment. In the greeting,
 * `isOutdated` means that the client lacks the version too, and `isLeaving` that it only reports
 * that its run is over.
 */
export function awaitsVersion(
  manifest: Manifest,
  frame: Frame<"hello" | "resume">,
  now: number,
): boolean {
  const { ending, isDone, isAborted, room, wake, waits = [] } = manifest;
  // The session is over for this client. A room may continue after the server's roles have ended.
  if (ending !== undefined || (isDone && room === undefined)) return false;
  if (frame.type === "hello") return true;
  if (frame.isLeaving === true) return false;
  if (frame.isOutdated !== true) return true;
  // Neither side has the version, which may be gone for good. A waiting client can start no other
  // session, so wait only for a live session that has other clients or a possible side effect.
  const isOverdue =
    wake !== 0 && waits.some(({ from, deadline }) => from.length > 0 && deadline < now);
  return isAborted !== true && !isOverdue && (room !== undefined || mayHaveActed(manifest));
}

/**
 * Returns true if a side effect may have begun on the server: one is recorded, the roles were
 * working at the last write (`isBusy`), or `save` has begun (`saved`).
 */
function mayHaveActed({ hasActed, isBusy, saved }: Manifest): boolean {
  return hasActed === true || isBusy === true || saved !== undefined;
}
