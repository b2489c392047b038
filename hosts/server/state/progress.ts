/** The changes that record how far a session's events and roles have come. `phase.ts` says which of them begin a phase. */
import { isOpen, NEVER, withEnding } from "./head.ts";
import type { Change, Head } from "./head.ts";
import { noticeTime, withClosedInbox } from "./inbox.ts";
import { needingRoles } from "./lease.ts";
import { withOutcome } from "./outcome.ts";
import type { PlayingRoles, RolesEnd, RolesReport } from "./report.ts";
import { debtRetryTime, withoutStall } from "./stall.ts";

/** The ledger has admitted new events. `stream` counts only with the first. */
export function withEvents(
  { session, stream, isAborted }: Pick<Head, "session" | "stream" | "isAborted">,
  now: number,
): Change {
  return (head) => {
    const opened = head.isOpened === true ? head : { ...head, session, stream, isOpened: true };
    const active = { ...opened, activeAt: now, isAborted: isAborted === true || head.isAborted };
    return needingRoles(active, now);
  };
}

export function withJoined(head: Head): Head {
  return head.wasJoined === true ? head : { ...head, wasJoined: true };
}

/** `save` does not begin in a session that has an ending. */
export function withSaveBegun(saved: Head["saved"]): Change {
  return (head) => ((head.ending ?? head.saved) === undefined ? { ...head, saved } : head);
}

/** `save` has thrown and has stalled the session, which can be cancelled again. */
export function withSaveFailed(head: Head): Head {
  return { ...head, saved: undefined, hasActed: true };
}

export function withSaveDone(head: Head): Head {
  return head.saved === undefined ? head : { ...head, saved: undefined, isSaved: true };
}

/** The server's roles have stopped for good. */
export function withRolesEnd(given: Head, end: RolesEnd, now: number): Head {
  if (given.isDone) return given;
  const { ending, recorded, isAborted, areStepsOver, mayHaveSaved } = end;
  const done = {
    ...withoutStall(ending === undefined ? given : withEnding(ending)(given)),
    isDone: true,
    failures: undefined,
    isAborted: isAborted || given.isAborted,
    // If the only call of `save` has failed, later reports can be trusted.
    saved: ending === undefined || mayHaveSaved ? given.saved : undefined,
  };
  const head = withClosedInbox(withOutcome(done, recorded));
  return areStepsOver || !isOpen(head) ? withOver(head, now) : head;
}

export function withOver(head: Head, now: number): Head {
  return head.overAt === undefined ? { ...head, overAt: now } : head;
}

/** The last callback has returned. */
export function withReported(head: Head, now: number): Head {
  if (head.reportedAt !== undefined) return head;
  return withClosedInbox({ ...withOver(head, now), reportedAt: now });
}

/** Records what the roles wait for, so that any process can tell when they need to run. */
export function withActivity(head: Head, roles: RolesReport, now: number): Head {
  const wake = wakeOf(head, roles, now);
  const isWorking = wake === 0 || noticeTime(head) <= now;
  const { waits = [], running = [], outages = [] } = "activity" in roles ? roles : {};
  return {
    ...head,
    wake,
    dueSince: wake === 0 ? Math.floor(now) : undefined,
    outages: outages.length === 0 ? undefined : outages,
    isWorking,
    isBusy: wake === 0 && !head.isDone,
    crashes: isWorking ? head.crashes : undefined,
    waits,
    running,
    hasActed: hasActed(head, roles),
  };
}

/** When the roles next need a process: 0 while they work, and `undefined` if only a message can wake them. */
export function wakeOf(head: Head, roles: RolesReport | undefined, now: number): Head["wake"] {
  if (roles === undefined) return head.stall?.retryAt ?? head.wake;
  if (roles.isActing || roles.stage === "failed") return 0;
  if ("activity" in roles) return nextStepTime(head, roles, now);
  return roles.debt && debtRetryTime(head, roles.debt.since);
}

/** As `wakeOf`, without the roles' `undo` functions and callbacks. */
export function nextStepTime(head: Head, roles: PlayingRoles, now: number): Head["wake"] {
  if (head.ending !== undefined || roles.activity !== "idle") return 0;
  if ((roles.stalls?.retries ?? Infinity) < (head.retries ?? 0)) return 0;
  if (head.failures !== undefined) return undefined;
  const first = Math.min(...roles.waits.map(({ deadline }) => deadline + 1));
  if (first >= NEVER) return undefined;
  return first > now ? first : 0;
}

/** Whether a side effect of the server may have begun. */
export function hasActed(head: Head, roles: Pick<RolesReport, "hasActed"> | undefined): boolean {
  if (head.hasActed === true || head.saved !== undefined || head.isSaved === true) return true;
  return roles === undefined ? head.isBusy === true : roles.hasActed;
}
