/** A stored session that the server cannot run is stalled: it stays as it is, and is tried again. A failed step waits for the operator instead. */
import { CULPRIT, crashPause, stallPause } from "../../../runtime/session/host/stall.ts";
import type { StepFailure } from "../../../runtime/session/journal/stalls.ts";
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { isOpen, madeDue } from "./head.ts";
import type { Change, Head, Stall } from "./head.ts";
import { failedReport, takesAnswers } from "./inbox.ts";
import type { FailedRoles, PlayingRoles } from "./report.ts";

/** One crash is routine. After two, the sessions that were running spread out, so that only the culprit has a third. */
const SUSPECT = CULPRIT - 1;
const SPREAD = { first: 10, max: 10 };
const RETURN_SECONDS = 5;
/** An `undo` or `onOrphan` that threw is called again after the time since the session's end, within these bounds. */
const DEBT_SECONDS = { min: 60, max: 24 * 60 * 60 };

/** Whether the session waits for its next attempt. */
export function isStalled({ stall }: Head): boolean {
  return stall?.retryAt !== undefined;
}

/** The stall that `service.list` shows, also for a version that this process lacks. */
export function stallOf(head: Head, served: AnyProtocol): Stall | undefined {
  const isStranded =
    versionFor(served, head.digest) === undefined && (isOpen(head) || needsVersion(head));
  const cause = `this process does not serve version ${head.digest} of ${served.name}`;
  return isStranded ? { cause, attempts: 0 } : storedStall(head);
}

/** Why the roles cannot run, or else the first step that waits for `service.retry`, or an unused answer that cannot be settled. */
export function storedStall(head: Head): Stall | undefined {
  return head.stall ?? (isOpen(head) ? head.failures?.[0] : undefined) ?? failedReport(head);
}

/** What the clients' deadlines depend on. */
export interface StallStatus {
  /** `now`, or the second at which the session's last stall ended. */
  readonly last?: "now" | number | undefined;
  readonly isPaused: boolean;
  readonly periods: readonly StallPeriod[];
}

/** An action that hangs stalls only when a deadline passes, so one that runs or is due counts as `now` too. */
export function stallStatusOf(head: Head, stallsOnFailure: boolean): StallStatus {
  const { failures, stall, wake, running = [], stallPeriods = [] } = head;
  const mayStall = stallsOnFailure && (stall !== undefined || running.length > 0 || wake === 0);
  const last = failures !== undefined || mayStall ? "now" : stallPeriods.at(-1)?.[2];
  return { last, isPaused: head.isPaused === true && takesAnswers(head), periods: stallPeriods };
}

/** Records the roles' stalled steps, unless a retry or a cancellation has outdated their report. */
export function withFailures(given: Head, { stalls, stallPeriods = [] }: PlayingRoles): Head {
  const head = sameValue(stallPeriods, given.stallPeriods ?? [])
    ? given
    : { ...given, stallPeriods };
  if (stalls?.retries !== (head.retries ?? 0) || head.ending !== undefined) return head;
  const { failures } = stalls;
  const isPaused = stalls.isStalled || undefined;
  if (isPaused === head.isPaused && sameValue(failures, head.failures ?? [])) return head;
  return { ...head, isPaused, failures: failures.length === 0 ? undefined : failures };
}

/** The steps that this write has stalled. */
export function newFailures(
  { failures = [] }: Head,
  before: Head | undefined,
): readonly StepFailure[] {
  return failures.filter(
    (failure) => before?.failures?.some((each) => sameValue(each, failure)) !== true,
  );
}

/** The roles could not be resumed, so they still wait as they did before the attempt. */
export function stalledByFailure(head: Head, { before, cause }: FailedRoles, now: number): Head {
  const retries = before.stall?.attempts ?? 0;
  const retryAt = now + stallPause(before.session ?? "", retries);
  const stall = { cause, attempts: retries + 1, retryAt, earliest: now + RETURN_SECONDS };
  return withStall({ ...head, waits: before.waits }, stall, now);
}

/** An `undo` or `onOrphan` has failed. After the last attempt at the `undo` functions, what is left goes to `onOrphan`. */
export function stalledByDebt(head: Head, before: Head, cause: string, now: number): Head {
  const attempts = (before.stall?.attempts ?? 0) + 1;
  return before.lastTry === "undo"
    ? withStall({ ...head, lastTry: "report" }, { cause, attempts, retryAt: now }, now)
    : withStall(head, { cause, attempts, retryAt: debtRetryTime(head, now) }, now);
}

/** Shows why a running attempt is stuck, or that it no longer is. The session stays in its phase. */
export function withHang(head: Head, cause: string | undefined): Head {
  if (cause === undefined)
    return head.stall?.attempts === 0 && !head.isDone ? withoutStall(head) : head;
  return head.stall === undefined ? { ...head, stall: { cause, attempts: 0 } } : head;
}

export function debtRetryTime({ overAt = Infinity }: Head, attemptedAt: number): number {
  return attemptedAt + Math.min(Math.max(attemptedAt - overAt, DEBT_SECONDS.min), DEBT_SECONDS.max);
}

function withStall(head: Head, stall: Stall, now: number): Head {
  return { ...madeDue(head, now), stall, running: undefined, isWorking: false, isBusy: false };
}

/** An event of the server shows that its roles get further. */
export function withoutCrashes(head: Head): Head {
  return head.crashes === undefined ? head : { ...head, crashes: undefined };
}

export function withoutStall(head: Head): Head {
  return head.stall === undefined ? head : { ...head, stall: undefined };
}

/** This is stored before the application's code runs, so that the next process can tell that it never returned. */
export function attempted(head: Head): Head {
  return { ...head, isWorking: true, stall: head.stall && { ...head.stall, retryAt: undefined } };
}

/** For a process that has just taken the lease. */
export function takenOver(head: Head, now: number): Head {
  if (head.isWorking !== true || head.isOpened !== true) return attempted(head);
  const { session = "", lastTry, running = [] } = head;
  const crashes = (head.crashes ?? 0) + 1;
  if (lastTry === "undo") return attempted({ ...head, crashes, lastTry: "report" });
  if (crashes < SUSPECT) return attempted({ ...head, crashes });
  const pause =
    crashes < CULPRIT
      ? stallPause(session, 0, SPREAD) - SPREAD.first / 2
      : crashPause(session, crashes);
  const place =
    running.length === 0 ? "" : `, last seen in ${running.map(({ step }) => step).join(" and ")}`;
  const cause = `${crashes} processes in a row have stopped while they ran it${place}`;
  return withStall({ ...head, crashes }, { cause, attempts: crashes, retryAt: now + pause }, now);
}

/** Whether the stall is only the few seconds by which the sessions spread out after a second crash. */
export function isSpreadOut({ stall, crashes, isDone }: Head): boolean {
  return (
    crashes === SUSPECT && stall?.attempts === SUSPECT && stall.earliest === undefined && !isDone
  );
}

/** Whether this write has stalled a session that seems to end its processes. */
export function isNewCulprit(head: Head, before: Head | undefined): boolean {
  return isStalled(head) && (head.crashes ?? 0) >= CULPRIT && head.crashes !== before?.crashes;
}

/** Brings the next attempt forward. */
export function retriedBy(time: number): Change {
  return (head) => {
    const { stall } = head;
    return stall?.retryAt === undefined || stall.retryAt <= time
      ? head
      : { ...head, stall: { ...stall, retryAt: time } };
  };
}

/** A `save` that was cut off must not complete a cancelled session, and an `undo` that ends its process must not run again. */
export function givenUp(head: Head, now: number): Head {
  const isUnsafe = head.saved !== undefined || ((head.crashes ?? 0) >= CULPRIT && head.isDone);
  return retriedBy(now)({
    ...madeDue(head, now),
    lastTry: isUnsafe ? "report" : (head.lastTry ?? "undo"),
  });
}

/** Whether the session is to be ended even without its version or its actions. */
export function isExpendable(head: Head): boolean {
  const isOver = head.ending !== undefined || head.isAborted === true;
  return head.lastTry !== undefined || (isOver && !mayHaveActed(head));
}

/** Whether a process that lacks the session's version must leave it to another. */
export function needsVersion(head: Head): boolean {
  const isSettled = head.isDone && (head.isErased === true || !mayHaveActed(head));
  return !isSettled && !isExpendable(head);
}

/** For a process that lacks the session's version: whether this client is to come back after the next deployment. */
export function awaitsVersion(head: Head, frame: Frame<"hello" | "resume">, now: number): boolean {
  const { ending, isDone, isAborted, room, wake, waits = [] } = head;
  if (ending !== undefined || (isDone && room === undefined)) return false;
  if (frame.type === "hello") return true;
  if (frame.isLeaving === true) return false;
  if (frame.isOutdated !== true) return true;
  // The version may have been dropped for good, and the client can start no other session until this one has ended.
  const isOverdue =
    wake !== 0 && waits.some(({ from, deadline }) => from.length > 0 && deadline < now);
  return isAborted !== true && !isOverdue && (room !== undefined || mayHaveActed(head));
}

function mayHaveActed({ hasActed, isBusy, saved }: Head): boolean {
  return hasActed === true || isBusy === true || saved !== undefined;
}
