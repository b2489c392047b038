/** A stored session that the server cannot run is stalled: it stays as it is, and is tried again. A failed step waits for the operator instead. */
import {
  CRASH_LOOP_THRESHOLD,
  crashPause,
  stallPause,
} from "../../../runtime/session/host/stall.ts";
import type { StepFailure } from "../../../runtime/session/journal/stalls.ts";
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { isOpen, madeDue } from "./manifest.ts";
import type { Change, Manifest, Stall } from "./manifest.ts";
import { failedReport, takesAnswers } from "./inbox.ts";
import type { FailedRoles, PlayingRoles } from "./report.ts";

/** One crash is routine. After two, the sessions that were running spread out, so that only the culprit has a third. */
const SUSPECT = CRASH_LOOP_THRESHOLD - 1;
const SPREAD = { first: 10, max: 10 };
const RETURN_SECONDS = 5;
/** An `undo` or `onOrphan` that threw is called again after the time since the session's end, within these bounds. */
const DEBT_SECONDS = { min: 60, max: 24 * 60 * 60 };

/** Whether the session waits for its next attempt. */
export function isStalled({ stall }: Manifest): boolean {
  return stall?.retryAt !== undefined;
}

/** The stall that `service.list` shows, also for a version that this process lacks. */
export function stallOf(manifest: Manifest, served: AnyProtocol): Stall | undefined {
  const isStranded =
    versionFor(served, manifest.digest) === undefined &&
    (isOpen(manifest) || needsVersion(manifest));
  const cause = `this process does not serve version ${manifest.digest} of ${served.name}`;
  return isStranded ? { cause, attempts: 0 } : storedStall(manifest);
}

/** Why the roles cannot run, or else the first step that waits for `service.retry`, or an unused answer that cannot be settled. */
export function storedStall(manifest: Manifest): Stall | undefined {
  return (
    manifest.stall ??
    (isOpen(manifest) ? manifest.failures?.[0] : undefined) ??
    failedReport(manifest)
  );
}

/** What the clients' deadlines depend on. */
export interface StallStatus {
  /** `now`, or the second at which the session's last stall ended. */
  readonly last?: "now" | number | undefined;
  readonly isPaused: boolean;
  readonly periods: readonly StallPeriod[];
}

/** An action that hangs stalls only when a deadline passes, so one that runs or is due counts as `now` too. */
export function stallStatusOf(manifest: Manifest, stallsOnFailure: boolean): StallStatus {
  const { failures, stall, wake, running = [], stallPeriods = [] } = manifest;
  const mayStall = stallsOnFailure && (stall !== undefined || running.length > 0 || wake === 0);
  const last = failures !== undefined || mayStall ? "now" : stallPeriods.at(-1)?.[2];
  return {
    last,
    isPaused: manifest.isPaused === true && takesAnswers(manifest),
    periods: stallPeriods,
  };
}

/** Records the roles' stalled steps, unless a retry or a cancellation has outdated their report. */
export function withFailures(
  given: Manifest,
  { stalls, stallPeriods = [] }: PlayingRoles,
): Manifest {
  const manifest = sameValue(stallPeriods, given.stallPeriods ?? [])
    ? given
    : { ...given, stallPeriods };
  if (stalls?.retries !== (manifest.retries ?? 0) || manifest.ending !== undefined) return manifest;
  const { failures } = stalls;
  const isPaused = stalls.isStalled || undefined;
  if (isPaused === manifest.isPaused && sameValue(failures, manifest.failures ?? []))
    return manifest;
  return { ...manifest, isPaused, failures: failures.length === 0 ? undefined : failures };
}

/** The steps that this write has stalled. */
export function newFailures(
  { failures = [] }: Manifest,
  before: Manifest | undefined,
): readonly StepFailure[] {
  return failures.filter(
    (failure) => before?.failures?.some((each) => sameValue(each, failure)) !== true,
  );
}

/** The roles could not be resumed, so they still wait as they did before the attempt. */
export function stalledByFailure(
  manifest: Manifest,
  { before, cause }: FailedRoles,
  now: number,
): Manifest {
  const retries = before.stall?.attempts ?? 0;
  const retryAt = now + stallPause(before.session ?? "", retries);
  const stall = { cause, attempts: retries + 1, retryAt, earliest: now + RETURN_SECONDS };
  return withStall({ ...manifest, waits: before.waits }, stall, now);
}

/** An `undo` or `onOrphan` has failed. After the last attempt at the `undo` functions, what is left goes to `onOrphan`. */
export function stalledByDebt(
  manifest: Manifest,
  before: Manifest,
  cause: string,
  now: number,
): Manifest {
  const attempts = (before.stall?.attempts ?? 0) + 1;
  return before.lastTry === "undo"
    ? withStall({ ...manifest, lastTry: "report" }, { cause, attempts, retryAt: now }, now)
    : withStall(manifest, { cause, attempts, retryAt: debtRetryTime(manifest, now) }, now);
}

/** Shows why a running attempt is stuck, or that it no longer is. The session stays in its phase. */
export function withHang(manifest: Manifest, cause: string | undefined): Manifest {
  if (cause === undefined)
    return manifest.stall?.attempts === 0 && !manifest.isDone ? withoutStall(manifest) : manifest;
  return manifest.stall === undefined ? { ...manifest, stall: { cause, attempts: 0 } } : manifest;
}

export function debtRetryTime({ overAt = Infinity }: Manifest, attemptedAt: number): number {
  return attemptedAt + Math.min(Math.max(attemptedAt - overAt, DEBT_SECONDS.min), DEBT_SECONDS.max);
}

function withStall(manifest: Manifest, stall: Stall, now: number): Manifest {
  return { ...madeDue(manifest, now), stall, running: undefined, isWorking: false, isBusy: false };
}

/** An event of the server shows that its roles get further. */
export function withoutCrashes(manifest: Manifest): Manifest {
  return manifest.crashes === undefined ? manifest : { ...manifest, crashes: undefined };
}

export function withoutStall(manifest: Manifest): Manifest {
  return manifest.stall === undefined ? manifest : { ...manifest, stall: undefined };
}

/** This is stored before the application's code runs, so that the next process can tell that it never returned. */
export function attempted(manifest: Manifest): Manifest {
  return {
    ...manifest,
    isWorking: true,
    stall: manifest.stall && { ...manifest.stall, retryAt: undefined },
  };
}

/** For a process that has just taken the lease. */
export function takenOver(manifest: Manifest, now: number): Manifest {
  if (manifest.isWorking !== true || manifest.isOpened !== true) return attempted(manifest);
  const { session = "", lastTry, running = [] } = manifest;
  const crashes = (manifest.crashes ?? 0) + 1;
  if (lastTry === "undo") return attempted({ ...manifest, crashes, lastTry: "report" });
  if (crashes < SUSPECT) return attempted({ ...manifest, crashes });
  const pause =
    crashes < CRASH_LOOP_THRESHOLD
      ? stallPause(session, 0, SPREAD) - SPREAD.first / 2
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

/** Whether the stall is only the few seconds by which the sessions spread out after a second crash. */
export function isSpreadOut({ stall, crashes, isDone }: Manifest): boolean {
  return (
    crashes === SUSPECT && stall?.attempts === SUSPECT && stall.earliest === undefined && !isDone
  );
}

/** Whether this write has stalled a session that seems to end its processes. */
export function isNewCulprit(manifest: Manifest, before: Manifest | undefined): boolean {
  return (
    isStalled(manifest) &&
    (manifest.crashes ?? 0) >= CRASH_LOOP_THRESHOLD &&
    manifest.crashes !== before?.crashes
  );
}

/** Brings the next attempt forward. */
export function retriedBy(time: number): Change {
  return (manifest) => {
    const { stall } = manifest;
    return stall?.retryAt === undefined || stall.retryAt <= time
      ? manifest
      : { ...manifest, stall: { ...stall, retryAt: time } };
  };
}

/** A `save` that was cut off must not complete a cancelled session, and an `undo` that ends its process must not run again. */
export function givenUp(manifest: Manifest, now: number): Manifest {
  const isUnsafe =
    manifest.saved !== undefined ||
    ((manifest.crashes ?? 0) >= CRASH_LOOP_THRESHOLD && manifest.isDone);
  return retriedBy(now)({
    ...madeDue(manifest, now),
    lastTry: isUnsafe ? "report" : (manifest.lastTry ?? "undo"),
  });
}

/** Whether the session is to be ended even without its version or its actions. */
export function isExpendable(manifest: Manifest): boolean {
  const isOver = manifest.ending !== undefined || manifest.isAborted === true;
  return manifest.lastTry !== undefined || (isOver && !mayHaveActed(manifest));
}

/** Whether a process that lacks the session's version must leave it to another. */
export function needsVersion(manifest: Manifest): boolean {
  const isSettled = manifest.isDone && (manifest.isErased === true || !mayHaveActed(manifest));
  return !isSettled && !isExpendable(manifest);
}

/** For a process that lacks the session's version: whether this client is to come back after the next deployment. */
export function awaitsVersion(
  manifest: Manifest,
  frame: Frame<"hello" | "resume">,
  now: number,
): boolean {
  const { ending, isDone, isAborted, room, wake, waits = [] } = manifest;
  if (ending !== undefined || (isDone && room === undefined)) return false;
  if (frame.type === "hello") return true;
  if (frame.isLeaving === true) return false;
  if (frame.isOutdated !== true) return true;
  // The version may have been dropped for good, and the client can start no other session until this one has ended.
  const isOverdue =
    wake !== 0 && waits.some(({ from, deadline }) => from.length > 0 && deadline < now);
  return isAborted !== true && !isOverdue && (room !== undefined || mayHaveActed(manifest));
}

function mayHaveActed({ hasActed, isBusy, saved }: Manifest): boolean {
  return hasActed === true || isBusy === true || saved !== undefined;
}
