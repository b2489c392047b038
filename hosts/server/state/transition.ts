/**
 * The pure state machine of a served session. From the manifest (the stored state), a process's
 * `Report` on its in-memory copy, and the time, it computes the next manifest, the commands for
 * that process, and when to run again.
 *
 * Only the process that holds the session's lease runs the server's roles. A session's *phase*
 * (`phase.ts`) follows from the manifest, whereas the roles' *stage* describes their run in this
 * process. A *blocked* session cannot run its roles, and waits for its next *attempt* to resume
 * them. To *conclude* a session is to deliver its receipt and run its last callbacks. A *notice* is
 * a pending callback for a prompt, or for an answer that no role will take.
 */
import { JITTER } from "../../../runtime/wait/lateness.ts";
import {
  streamDesertionTime,
  silenceTimeoutTime,
  nextWorkTime,
  conclusionTime,
} from "./due-times.ts";
import { advanceRoom } from "./gathering.ts";
import { isGathering, isOpen, isWorkflow, withRolesDue, withEnding } from "./manifest.ts";
import type { Ending, Manifest } from "./manifest.ts";
import { noticeTime, owesUndo, pendingAnswers, takesAnswers, withoutUnseen } from "./inbox.ts";
import {
  withLeaseIfDue,
  dueTime,
  isHolder,
  isSettled,
  withLease,
  lacksNeededVersion,
} from "./lease.ts";
import { orphanTime } from "./orphans.ts";
import { secondOf } from "./lists.ts";
import { withOutcome } from "./outcome.ts";
import { phaseOf } from "./phase.ts";
import { nextStepTime, wakeOf, withActivity } from "./progress.ts";
import { withOver, withReported, withRolesEnd } from "./progress.ts";
import type { FinishedRoles, Report } from "./report.ts";
import { withBranchDatesSeen } from "./session-reports.ts";
import {
  withAttemptBegun,
  isBlocked,
  blockedByFailedUndo,
  blockedByFailure,
  withFailures,
  withHang,
  withoutCrashes,
  withoutStall,
} from "./stall.ts";
import type { Terms } from "./terms.ts";

export type Command =
  /** Start the roles, or resume them from their journals. */
  | "startRoles"
  /** Cancel the roles, for the reason in `manifest.ending`. */
  | "cancelRoles"
  /** Deliver the receipt, and wait for the last callbacks. */
  | "concludeRoles"
  /** Discard the roles without recording an end, so that a later attempt resumes them. */
  | "stopRoles"
  | "reportStall"
  /**
   * Run the callbacks that are due: `onPrompt` for a new prompt, and `undo` or `onOrphan` for an
   * answer that no role will take.
   */
  | "notify"
  /** Write the manifest, with the new events and secrets. */
  | "commit"
  /** Release the lease with the next write. */
  | "release"
  /** Unload the session once everything is written. */
  | "leave";

/** The manifest after part of a transition, with the commands that this part has produced. */
interface Decision {
  readonly manifest: Manifest;
  readonly commands: readonly Command[];
}

export interface Transition extends Decision {
  /**
   * The time at which to run the session's state machine again if nothing else happens. `Infinity`
   * means never.
   */
  readonly wakeAt: number;
}

const CLIENT_SILENT: Ending = { reason: "Disconnected", why: "the client was silent for too long" };
const ALL_CLIENTS_LEFT: Ending = {
  reason: "Disconnected",
  why: "every client has left its stream",
};
const CLIENT_OFFLINE: Ending = {
  reason: "Disconnected",
  why: "a client of its stream was offline for too long",
};

/**
 * Computes one transition. It applies the timeouts, records the roles' progress, and decides
 * whether to start or stop them. If the roles need no command, it decides whether to write and
 * whether to unload the session.
 * @param terms the process's fixed settings, such as its lease token and its kind of store
 */
export function transition(given: Manifest, report: Report, terms: Terms, now: number): Transition {
  const current = withoutDelayedPrompts(given, report, Math.floor(now));
  if (current !== given) return { manifest: current, commands: [], wakeAt: now };
  // The session is already being unloaded, so only write its remaining changes.
  if (report.residency === "leaving")
    return {
      manifest: given,
      commands: report.replica === "dirty" ? ["commit"] : [],
      wakeAt: Infinity,
    };
  const dated = withBranchDatesSeen(given, terms.availability.since, Math.floor(now));
  const recorded = recordRolesStage(
    applyTimeouts(dated, report, terms, now),
    report,
    Math.floor(now),
  );
  const { manifest, commands } =
    recorded.commands.length === 0 ? directRoles(recorded.manifest, report, terms, now) : recorded;
  // A command to the roles makes their report stale, so postpone the write until their next report.
  if (commands.length > 0) return { manifest, commands, wakeAt: now };
  const replica = report.replica === "clean" && manifest !== given ? "dirty" : report.replica;
  const persisted = persist(manifest, { ...report, replica }, terms, now);
  const isNoticeDue = mayRun(report, now) && !isBlocked(manifest) && noticeTime(manifest) <= now;
  return {
    manifest: persisted.manifest,
    commands: isNoticeDue ? ["notify", ...persisted.commands] : persisted.commands,
    wakeAt: wakeTime(manifest, report, terms, now),
  };
}

/**
 * Returns true if the roles have reached their next prompts, waits or actions, here or in another
 * process, and that state is stored. It is also true for a session that is blocked or accepts no
 * answers. A service call waits for this, so that its caller then finds the next prompts.
 */
export function isAtRest({ stored: manifest, roles, replica }: Report, now: number): boolean {
  if (!takesAnswers(manifest) || isBlocked(manifest)) return true;
  if (replica !== "clean" || pendingAnswers(manifest).length > 0) return false;
  const runsHere = roles !== undefined && "activity" in roles;
  const { running = [] } = runsHere ? roles : manifest;
  const wake = (runsHere ? nextStepTime(manifest, roles, now) : manifest.wake) ?? Infinity;
  // An action without `retryAt` is running right now. It may take long, so do not wait for it.
  return wake > now || running.some(({ retryAt }) => retryAt === undefined);
}

/**
 * Returns true if an unloading session's roles may be suspended in the cache, because they would
 * later behave exactly as replayed ones. Roles of a session with clients never are, since they
 * depend on its connections.
 */
export function maySuspend(
  manifest: Manifest,
  { roles, residency }: Report,
  { store }: Terms,
): boolean {
  if (!store.isDurable || residency !== "resident" || manifest.seats.length > 0) return false;
  if (phaseOf(manifest) !== "running" || roles?.stage !== "playing" || roles.isActing) return false;
  const hasHangOrFailure = roles.hang !== undefined || roles.stalls?.failures.length !== 0;
  return roles.activity === "idle" && !hasHangOrFailure && roles.hasAsyncOption !== true;
}

/**
 * Returns true if this process may run the application's code for the session: its lease is valid,
 * and it is neither shutting down nor unloading the session.
 */
function mayRun({ residency, leaseEnd = 0 }: Report, now: number): boolean {
  return residency === "resident" && now < leaseEnd;
}

/**
 * Takes back new prompts that have waited more than a second for their write. Nobody could answer
 * them meanwhile, so they would have less than their full time. The roles open them again.
 */
function withoutDelayedPrompts(
  manifest: Manifest,
  { stored, replica }: Report,
  now: number,
): Manifest {
  const { inbox } = manifest;
  if (replica !== "dirty" || inbox === undefined) return manifest;
  const seen = new Set(stored.inbox?.prompts.map(({ id }) => id));
  // A prompt's id encodes the time at which it opened. `JITTER` is the tolerated second.
  const delayed = inbox.prompts.filter(({ id }) => !seen.has(id) && secondOf(id) + JITTER < now);
  const [first] = delayed;
  if (first === undefined) return manifest;
  return { ...withRolesDue(manifest, secondOf(first.id)), inbox: withoutUnseen(inbox, delayed) };
}

/**
 * Ends a session whose clients have been silent or offline for too long. A room (a session that
 * waits for several clients) begins once enough have joined, or ends if too few have by its
 * deadline.
 */
function applyTimeouts(
  manifest: Manifest,
  { clients }: Report,
  terms: Terms,
  now: number,
): Manifest {
  if (silenceTimeoutTime(manifest, terms, clients.heardAt) <= now)
    return withEnding(CLIENT_SILENT)(manifest);
  const advanced = advanceRoom(manifest, terms, Math.floor(now));
  if (streamDesertionTime(advanced, terms) > now) return advanced;
  return withEnding(
    manifest.seats.every(({ isDone }) => isDone === true) ? ALL_CLIENTS_LEFT : CLIENT_OFFLINE,
  )(manifest);
}

/**
 * Records in the manifest what the roles report: their completion, failures or end. If they could
 * not be resumed, it blocks the session and stops them.
 */
function recordRolesStage(manifest: Manifest, { roles, stored }: Report, now: number): Decision {
  switch (roles?.stage) {
    case undefined:
      return decision(manifest);
    case "playing":
    case "saving":
    case "cancelled": {
      // Record completion once the party `"server"` has completed, without waiting for family
      // members that it did not need.
      const isNewlyCompleted = roles.hasLeadCompleted && manifest.isCompleted !== true;
      const next = withFailures(withHang(manifest, roles.hang), roles);
      return decision(
        isNewlyCompleted && roles.activity === "idle" ? withOutcome(next, "completed") : next,
      );
    }
    case "failed":
      return decision(blockedByFailure(manifest, roles, now), "reportStall", "stopRoles");
    case "finished":
    case "concluding":
    case "concluded": {
      const done = roles.end === undefined ? manifest : withRolesEnd(manifest, roles.end, now);
      return recordFailedUndo(
        roles.stage === "concluded" ? withReported(done, now) : done,
        stored,
        roles,
        now,
      );
    }
  }
}

/**
 * Blocks an ended session, for a later attempt, while its `undo` or `onOrphan` keeps failing. Its
 * receipt is delivered regardless.
 */
function recordFailedUndo(
  manifest: Manifest,
  stored: Manifest,
  roles: FinishedRoles,
  now: number,
): Decision {
  const cause = roles.unsettledEffects?.cause;
  if (cause === undefined) return decision(roles.isActing ? manifest : withoutStall(manifest));
  if (!roles.isActing && phaseOf(manifest) === "ended")
    return decision(blockedByFailedUndo(manifest, stored, cause, now), "stopRoles");
  // Show the cause while the attempts are still running, since slow ones can take half an hour.
  return decision(withHang(manifest, cause));
}

/**
 * Claims the lease if the session is due. With the lease, it decides whether to start, cancel or
 * conclude the roles.
 */
function directRoles(manifest: Manifest, report: Report, terms: Terms, now: number): Decision {
  const { roles, stored, residency } = report;
  if (residency === "closing") {
    // During a shutdown, start nothing new, but finish a cancellation up to its receipt.
    const isCancelled = roles?.stage === "finished" && manifest.ending !== undefined;
    return isCancelled && phaseOf(manifest) === "ending"
      ? decision(manifest, "concludeRoles")
      : decision(manifest);
  }
  if (!mayRun(report, now)) return decision(withLeaseIfDue(manifest, terms, now));
  if (roles === undefined && lacksNeededVersion(manifest, terms)) return decision(manifest);
  const isDue = (wakeOf(manifest, roles, now) ?? Infinity) <= now;
  const isConclusionDue = conclusionTime(manifest, terms) <= now;
  switch (phaseOf(manifest)) {
    case "gathering":
    case "opening":
      return decision(manifest);
    case "blocked":
      return decision(isDue ? withAttemptBegun(manifest) : manifest);
    case "running":
    case "saving":
    case "ending":
    case "ended":
      // Without a first event there are no roles to run, so the session can only be marked as
      // ended.
      if (manifest.isOpened !== true)
        return decision(isConclusionDue ? withReported(manifest, Math.floor(now)) : manifest);
      // Wait until the start of the attempt is stored, so that a crash in the application's code is
      // counted.
      if (isBlocked(stored)) return decision(manifest);
      return decision(
        manifest,
        ...commandsToRoles(manifest, roles, { isDue, isReportDue: isConclusionDue }),
      );
  }
}

/**
 * Returns the commands that the lease holder gives the roles at their current stage. `isDue` means
 * that the roles need to run, and `isReportDue` that it is time to conclude the session, which also
 * requires starting them.
 */
function commandsToRoles(
  { ending }: Manifest,
  roles: Report["roles"],
  { isDue, isReportDue: isConclusionDue }: Readonly<Record<"isDue" | "isReportDue", boolean>>,
): readonly Command[] {
  const cancel: readonly Command[] = ending === undefined ? [] : ["cancelRoles"];
  switch (roles?.stage) {
    case undefined:
      return isDue || isConclusionDue ? ["startRoles", ...cancel] : [];
    case "playing":
      return cancel;
    case "finished":
    case "concluded":
      // Finished roles are due only to retry a failed `undo`, which takes a replay from their
      // journals.
      if (isDue && !roles.isActing) return ["stopRoles", "startRoles", ...cancel];
      return isConclusionDue ? ["concludeRoles"] : [];
    case "saving":
    case "cancelled":
    case "concluding":
    case "failed":
      return [];
  }
}

/**
 * Decides whether to write the changes, renew the lease, or unload the session. It does nothing
 * while a role is about to take another step, so that one write covers both.
 */
function persist(manifest: Manifest, report: Report, terms: Terms, now: number): Decision {
  const { roles, replica, clients } = report;
  const activity = roles !== undefined && "activity" in roles ? roles.activity : undefined;
  // A `held` role waits for this process's brief poll of the sockets, and continues right after it.
  const isAdvancing =
    activity === "advancing" || (activity === "held" && clients.backlog === "polling");
  if (isAdvancing) return decision(manifest);
  const isWorking = hasWork(manifest, report, terms, now);
  // Other processes learn from the stored `wake` when to run the roles, so a new time needs a
  // write.
  const isWakeOutdated =
    !isWorking && roles !== undefined && wakeOf(manifest, roles, now) !== manifest.wake;
  const isDirty = replica !== "clean" || isWakeOutdated;
  if (mayUnload(manifest, report, terms, now)) {
    // Skip the write that releases the lease if the session will never run again.
    if (!isDirty && (isSettled(manifest, terms) || !isHolder(manifest, terms)))
      return decision(manifest, "leave");
    return decision(prepareWrite(manifest, report, terms, now), "release", "leave");
  }
  const needsLease = isWorking || isActing(report);
  if (replica === "busy") {
    // Nothing can be committed during a read or a write. Renew the lease in the unwritten manifest
    // anyway, because with a change pending, further reads cannot delay the next write.
    const isDue =
      needsLease && isHolder(manifest, terms) && renewalTime(manifest.lease?.until, terms) <= now;
    return decision(isDue ? withLease(manifest, terms, now) : manifest);
  }
  const mustWrite = isDirty || (needsLease && renewalTime(report.leaseEnd, terms) <= now);
  return mustWrite
    ? decision(prepareWrite(manifest, report, terms, now), "commit")
    : decision(manifest);
}

/**
 * Prepares a manifest for writing. Each write by the lease holder renews the lease and records when
 * the roles next need to run.
 */
function prepareWrite(given: Manifest, { roles }: Report, terms: Terms, now: number): Manifest {
  const manifest = isOpen(given) ? given : withOver(given, Math.floor(now));
  if (!isHolder(manifest, terms)) return manifest;
  if (roles !== undefined) return withLease(withActivity(manifest, roles, now), terms, now);
  // Nothing is left to run, so the work that was interrupted by any earlier crashes is over.
  const hasNoWorkDue = !isBlocked(manifest) && nextWorkTime(manifest, terms) > now;
  return withLease(hasNoWorkDue ? withoutCrashes(manifest) : manifest, terms, now);
}

/**
 * Returns true if the session can be unloaded from this process. With a durable store it can
 * whenever it is idle and has no connection, but with the in-memory store only after its end.
 */
function mayUnload(manifest: Manifest, report: Report, terms: Terms, now: number): boolean {
  const { roles, replica, clients, residency, isInUse, isNotifying } = report;
  if (residency === "closing") return !isActing(report);
  if (replica === "busy") return false;
  if (!terms.store.isDurable)
    return (
      phaseOf(manifest) === "ended" &&
      !isInUse &&
      !isNotifying &&
      noticeTime(manifest) > now &&
      !owesUndo(manifest)
    );
  if (isActing(report)) return false;
  if (isInUse || clients.isConnected || hasWork(manifest, report, terms, now)) return false;
  // A client's events may still be on their way to the roles.
  if (roles?.stage === "playing" && clients.backlog !== "read") return false;
  // A session that the application drives may unload with unwritten changes, so that one write
  // stores its steps and releases its lease.
  return replica === "clean" || (isWorkflow(manifest) && roles !== undefined);
}

/**
 * Returns true if this process has claimed the session's lease, and the roles or a callback are due
 * to run.
 */
function hasWork(
  manifest: Manifest,
  { roles, leaseEnd }: Report,
  terms: Terms,
  now: number,
): boolean {
  return (
    leaseEnd !== undefined && workTimes(manifest, roles, terms, now).some((time) => time <= now)
  );
}

/**
 * Returns the times at which the lease holder must run the roles, conclude the session, and call
 * `onPrompt` or `onOrphan`.
 */
function workTimes(
  manifest: Manifest,
  roles: Report["roles"],
  terms: Terms,
  now: number,
): number[] {
  if (roles === undefined && lacksNeededVersion(manifest, terms))
    return isBlocked(manifest) ? [] : [orphanTime(manifest)];
  const wake = wakeOf(manifest, roles, now) ?? Infinity;
  return isBlocked(manifest)
    ? [wake]
    : [wake, conclusionTime(manifest, terms), noticeTime(manifest)];
}

/** Returns true if stopping now would interrupt a side effect or a callback. */
function isActing({ roles, isNotifying }: Report): boolean {
  return isNotifying || roles?.isActing === true;
}

/** Returns when the lease must be renewed, which is after a third of its duration. */
function renewalTime(leaseEnd: number | undefined, { seconds }: Terms): number {
  return (leaseEnd ?? Infinity) - Math.floor((2 * seconds.lease) / 3);
}

/** Returns the next future time at which the session's state machine may have something to do. */
function wakeTime(manifest: Manifest, report: Report, terms: Terms, now: number): number {
  const { roles, clients } = report;
  const holdsLease = isHolder(manifest, terms) && !isGathering(manifest);
  const needsLease = isActing(report) || hasWork(manifest, report, terms, now);
  const times = [
    ...(holdsLease ? workTimes(manifest, roles, terms, now) : [dueTime(manifest, terms)]),
    needsLease ? renewalTime(report.leaseEnd, terms) : Infinity,
    clients.silenceTime,
    silenceTimeoutTime(manifest, terms, clients.heardAt),
    streamDesertionTime(manifest, terms),
  ];
  return Math.min(...times.filter((time) => time > now));
}

function decision(manifest: Manifest, ...commands: readonly Command[]): Decision {
  return { manifest, commands };
}
