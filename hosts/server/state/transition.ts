/**
 * The state machine of a served session. From the head, a process's report and the time, it gives the next head, the
 * commands for that process, and when to ask again. It is pure. `phase.ts` lists the phases.
 */
import { JITTER } from "../../../runtime/wait/lateness.ts";
import { desertedTime, lapseTime, neededTime, reportTime } from "./due-times.ts";
import { gathered } from "./gathering.ts";
import { isGathering, isOpen, isWorkflow, madeDue, withEnding } from "./head.ts";
import type { Ending, Head } from "./head.ts";
import { noticeTime, owesUndo, pendingAnswers, takesAnswers, withoutUnseen } from "./inbox.ts";
import { claimed, dueTime, isHolder, isSettled, withLease } from "./lease.ts";
import { secondOf } from "./lists.ts";
import { withOutcome } from "./outcome.ts";
import { phaseOf } from "./phase.ts";
import { nextStepTime, wakeOf, withActivity } from "./progress.ts";
import { withOver, withReported, withRolesEnd } from "./progress.ts";
import type { FinishedRoles, Report } from "./report.ts";
import {
  attempted,
  isStalled,
  stalledByDebt,
  stalledByFailure,
  withFailures,
  withHang,
  withoutCrashes,
  withoutStall,
} from "./stall.ts";
import type { Terms } from "./terms.ts";

export type Command =
  /** Start the roles, or resume them from their journals. */
  | "startRoles"
  /** Give the roles the head's ending. */
  | "cancelRoles"
  /** Deliver the receipt, and wait for the last callbacks. */
  | "concludeRoles"
  /** Drop the roles without a record, so that a later attempt resumes them. */
  | "stopRoles"
  | "reportStall"
  /** Call `onPrompt`, and undo or report unused answers. */
  | "notify"
  /** Write the head, with the new events and secrets. */
  | "commit"
  /** Release the lease with the next write. */
  | "release"
  /** Leave memory once everything is written. */
  | "leave";

interface Step {
  readonly head: Head;
  readonly commands: readonly Command[];
}

export interface Transition extends Step {
  /** When to take the next transition if nothing else happens. `Infinity` stands for never. */
  readonly wakeAt: number;
}

const SILENT: Ending = { reason: "Disconnected", why: "the client was silent for too long" };
const ABANDONED: Ending = { reason: "Disconnected", why: "every client has left its stream" };
const DESERTED: Ending = {
  reason: "Disconnected",
  why: "a client of its stream was offline for too long",
};

export function transition(given: Head, report: Report, terms: Terms, now: number): Transition {
  const current = withoutDelayedPrompts(given, report, Math.floor(now));
  if (current !== given) return { head: current, commands: [], wakeAt: now };
  if (report.residency === "leaving")
    return {
      head: given,
      commands: report.replica === "dirty" ? ["commit"] : [],
      wakeAt: Infinity,
    };
  const followed = followRoles(followTime(given, report, terms, now), report, Math.floor(now));
  const { head, commands } =
    followed.commands.length === 0 ? directRoles(followed.head, report, terms, now) : followed;
  // A command to the roles outdates their report, so the write waits for their next one.
  if (commands.length > 0) return { head, commands, wakeAt: now };
  const replica = report.replica === "clean" && head !== given ? "dirty" : report.replica;
  const kept = persist(head, { ...report, replica }, terms, now);
  const isNoticeDue = mayRun(report, now) && !isStalled(head) && noticeTime(head) <= now;
  return {
    head: kept.head,
    commands: isNoticeDue ? ["notify", ...kept.commands] : kept.commands,
    wakeAt: wakeTime(head, report, terms, now),
  };
}

/** Whether the roles have reached their next prompts, waits or actions, here or in another process, and that is stored. */
export function isAtRest({ stored: head, roles, replica }: Report, now: number): boolean {
  if (!takesAnswers(head) || isStalled(head)) return true;
  if (replica !== "clean" || pendingAnswers(head).length > 0) return false;
  const isHere = roles !== undefined && "activity" in roles;
  const { running = [] } = isHere ? roles : head;
  const wake = (isHere ? nextStepTime(head, roles, now) : head.wake) ?? Infinity;
  return wake > now || running.some(({ retryAt }) => retryAt === undefined);
}

/**
 * Whether the roles of a copy that leaves may be suspended for the cache, and later continue as replayed ones would. Those
 * of a session with clients follow its connections.
 */
export function maySuspend(head: Head, { roles, residency }: Report, { store }: Terms): boolean {
  if (!store.isDurable || residency !== "resident" || head.seats.length > 0) return false;
  if (phaseOf(head) !== "running" || roles?.stage !== "playing" || roles.isActing) return false;
  const isAtFault = roles.hang !== undefined || roles.stalls?.failures.length !== 0;
  return roles.activity === "idle" && !isAtFault && roles.hasAsyncOption !== true;
}

/** Whether this process may run the application's code for the session. */
function mayRun({ residency, leaseEnd = 0 }: Report, now: number): boolean {
  return residency === "resident" && now < leaseEnd;
}

/** A prompt whose write has been delayed would show too early a deadline. The roles open it again, with its full time. */
function withoutDelayedPrompts(head: Head, { stored, replica }: Report, now: number): Head {
  const { inbox } = head;
  if (replica !== "dirty" || inbox === undefined) return head;
  const seen = new Set(stored.inbox?.prompts.map(({ id }) => id));
  const delayed = inbox.prompts.filter(({ id }) => !seen.has(id) && secondOf(id) + JITTER < now);
  const [first] = delayed;
  if (first === undefined) return head;
  return { ...madeDue(head, secondOf(first.id)), inbox: withoutUnseen(inbox, delayed) };
}

/** Ends a session whose clients are gone, and begins or ends one whose room is due. */
function followTime(head: Head, { clients }: Report, terms: Terms, now: number): Head {
  if (lapseTime(head, terms, clients.heardAt) <= now) return withEnding(SILENT)(head);
  if (desertedTime(head, terms) > now) return gathered(head, terms, Math.floor(now));
  return withEnding(head.seats.every(({ isDone }) => isDone === true) ? ABANDONED : DESERTED)(head);
}

/** Records the stage that the roles have reached. */
function followRoles(head: Head, { roles, stored }: Report, now: number): Step {
  switch (roles?.stage) {
    case undefined:
      return step(head);
    case "playing":
    case "saving":
    case "cancelled": {
      // The result does not wait for members whom the lead has done without.
      const isNews = roles.hasLeadCompleted && head.isCompleted !== true;
      const next = withFailures(withHang(head, roles.hang), roles);
      return step(isNews && roles.activity === "idle" ? withOutcome(next, "completed") : next);
    }
    case "failed":
      return step(stalledByFailure(head, roles, now), "reportStall", "stopRoles");
    case "finished":
    case "concluding":
    case "concluded": {
      const done = roles.end === undefined ? head : withRolesEnd(head, roles.end, now);
      return followDebt(
        roles.stage === "concluded" ? withReported(done, now) : done,
        stored,
        roles,
        now,
      );
    }
  }
}

/** A session is stalled while its `undo` or `onOrphan` fails. Its receipt does not wait for that. */
function followDebt(head: Head, stored: Head, roles: FinishedRoles, now: number): Step {
  const cause = roles.debt?.cause;
  if (cause === undefined) return step(roles.isActing ? head : withoutStall(head));
  if (!roles.isActing && phaseOf(head) === "ended")
    return step(stalledByDebt(head, stored, cause, now), "stopRoles");
  // Slow attempts can take half an hour, so the cause is shown meanwhile.
  return step(withHang(head, cause));
}

/** Claims the lease if the session is due. Its holder starts, cancels and concludes the roles. */
function directRoles(head: Head, report: Report, terms: Terms, now: number): Step {
  const { roles, stored, residency } = report;
  if (residency === "closing") {
    // A shutdown starts nothing, but sees a cancellation through to its receipt.
    const isCancelled = roles?.stage === "finished" && head.ending !== undefined;
    return isCancelled && phaseOf(head) === "ending" ? step(head, "concludeRoles") : step(head);
  }
  if (!mayRun(report, now)) return step(claimed(head, terms, now));
  const isDue = (wakeOf(head, roles, now) ?? Infinity) <= now;
  const isReportDue = reportTime(head, terms) <= now;
  switch (phaseOf(head)) {
    case "gathering":
    case "opening":
      return step(head);
    case "stalled":
      return step(isDue ? attempted(head) : head);
    case "running":
    case "saving":
    case "ending":
    case "ended":
      if (head.isOpened !== true)
        return step(isReportDue ? withReported(head, Math.floor(now)) : head);
      // An attempt is stored before the application's code runs.
      if (isStalled(stored)) return step(head);
      return step(head, ...commandsToRoles(head, roles, { isDue, isReportDue }));
  }
}

function commandsToRoles(
  { ending }: Head,
  roles: Report["roles"],
  { isDue, isReportDue }: Readonly<Record<"isDue" | "isReportDue", boolean>>,
): readonly Command[] {
  const cancel: readonly Command[] = ending === undefined ? [] : ["cancelRoles"];
  switch (roles?.stage) {
    case undefined:
      return isDue || isReportDue ? ["startRoles", ...cancel] : [];
    case "playing":
      return cancel;
    case "finished":
    case "concluded":
      if (isDue && !roles.isActing) return ["stopRoles", "startRoles", ...cancel];
      return isReportDue ? ["concludeRoles"] : [];
    case "saving":
    case "cancelled":
    case "concluding":
    case "failed":
      return [];
  }
}

/** Writes the changes once no role is advancing, and leaves memory if nothing is left to do. */
function persist(head: Head, report: Report, terms: Terms, now: number): Step {
  const { roles, replica, clients } = report;
  const activity = roles !== undefined && "activity" in roles ? roles.activity : undefined;
  const isAdvancing =
    activity === "advancing" || (activity === "held" && clients.backlog === "polling");
  if (isAdvancing) return step(head);
  const isWorking = hasWork(head, report, terms, now);
  const isStale = !isWorking && roles !== undefined && wakeOf(head, roles, now) !== head.wake;
  const isDirty = replica !== "clean" || isStale;
  if (mayLeave(head, report, terms, now)) {
    // The lease of a session that never runs again is not worth a write.
    if (!isDirty && (isSettled(head, terms) || !isHolder(head, terms))) return step(head, "leave");
    return step(forWrite(head, report, terms, now), "release", "leave");
  }
  const isRenewed = isWorking || isActing(report);
  if (replica === "busy") {
    // A change keeps further reads from delaying the renewal.
    const isDue =
      isRenewed && isHolder(head, terms) && renewalTime(head.lease?.until, terms) <= now;
    return step(isDue ? withLease(head, terms, now) : head);
  }
  const mustWrite = isDirty || (isRenewed && renewalTime(report.leaseEnd, terms) <= now);
  return mustWrite ? step(forWrite(head, report, terms, now), "commit") : step(head);
}

/** Each write of the holder renews the lease, and says when the roles need a process. */
function forWrite(given: Head, { roles }: Report, terms: Terms, now: number): Head {
  const head = isOpen(given) ? given : withOver(given, Math.floor(now));
  if (!isHolder(head, terms)) return head;
  if (roles !== undefined) return withLease(withActivity(head, roles, now), terms, now);
  const hasDoneAll = !isStalled(head) && neededTime(head, terms) > now;
  return withLease(hasDoneAll ? withoutCrashes(head) : head, terms, now);
}

function mayLeave(head: Head, report: Report, terms: Terms, now: number): boolean {
  const { roles, replica, clients, residency, isInUse, isNotifying } = report;
  if (residency === "closing") return !isActing(report);
  if (replica === "busy") return false;
  if (!terms.store.isDurable)
    return (
      phaseOf(head) === "ended" &&
      !isInUse &&
      !isNotifying &&
      noticeTime(head) > now &&
      !owesUndo(head)
    );
  if (isActing(report)) return false;
  if (isInUse || clients.isConnected || hasWork(head, report, terms, now)) return false;
  if (roles?.stage === "playing" && clients.backlog !== "read") return false;
  // The write that holds a workflow's steps also releases its lease.
  return replica === "clean" || (isWorkflow(head) && roles !== undefined);
}

function hasWork(head: Head, { roles, leaseEnd }: Report, terms: Terms, now: number): boolean {
  return leaseEnd !== undefined && workTimes(head, roles, terms, now).some((time) => time <= now);
}

/** When the lease's holder must run the roles, report the session, and call `onPrompt` or `onOrphan`. */
function workTimes(head: Head, roles: Report["roles"], terms: Terms, now: number): number[] {
  const wake = wakeOf(head, roles, now) ?? Infinity;
  return isStalled(head) ? [wake] : [wake, reportTime(head, terms), noticeTime(head)];
}

function isActing({ roles, isNotifying }: Report): boolean {
  return isNotifying || roles?.isActing === true;
}

function renewalTime(leaseEnd: number | undefined, { seconds }: Terms): number {
  return (leaseEnd ?? Infinity) - Math.floor((2 * seconds.lease) / 3);
}

function wakeTime(head: Head, report: Report, terms: Terms, now: number): number {
  const { roles, clients } = report;
  const isOwn = isHolder(head, terms) && !isGathering(head);
  const isRenewed = isActing(report) || hasWork(head, report, terms, now);
  const times = [
    ...(isOwn ? workTimes(head, roles, terms, now) : [dueTime(head, terms)]),
    isRenewed ? renewalTime(report.leaseEnd, terms) : Infinity,
    clients.silenceTime,
    lapseTime(head, terms, clients.heardAt),
    desertedTime(head, terms),
  ];
  return Math.min(...times.filter((time) => time > now));
}

function step(head: Head, ...commands: readonly Command[]): Step {
  return { head, commands };
}
