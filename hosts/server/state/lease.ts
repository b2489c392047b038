/**
 * The lease is the right to run a session's roles. A write succeeds only if it has seen all earlier ones, and none is made
 * once another holder is seen. So the lease's time decides who may try, and never whose write counts.
 */
import { neededTime } from "./due-times.ts";
import { gatheringTime } from "./gathering.ts";
import { HOLDER_SECONDS, isGathering, madeDue } from "./head.ts";
import type { Head } from "./head.ts";
import { phaseOf } from "./phase.ts";
import { needsVersion, takenOver } from "./stall.ts";
import type { Terms } from "./terms.ts";

export function isHolder({ lease }: Head, { holder }: Terms): boolean {
  return lease?.holder === holder;
}

/** When a process that lacks the lease must look at the session. */
export function dueTime(head: Head, terms: Terms): number {
  if (isGathering(head)) return gatheringTime(head);
  const { lease } = head;
  const { isShared, opening } = terms.store;
  const needed = neededTime(head, terms);
  if (lease === undefined || (!isShared && lease.opening !== opening)) return needed;
  return Math.max(lease.until, needed + HOLDER_SECONDS);
}

/** Takes or renews the lease. It never lapses if no other copy could resume the roles. */
export function withLease(head: Head, { holder, store, seconds }: Terms, now: number): Head {
  const until = store.isDurable ? Math.ceil(now) + seconds.lease : Infinity;
  return { ...head, lease: { holder, until, opening: store.opening } };
}

/** Takes the lease if the session is due, and this process can run it. */
export function claimed(head: Head, terms: Terms, now: number): Head {
  if (isHolder(head, terms) || isGathering(head) || dueTime(head, terms) > now) return head;
  if (terms.protocol === undefined && needsVersion(head)) return head;
  const hasActed = head.hasActed === true || (head.isBusy === true && terms.mayHaveEffects);
  return takenOver({ ...withLease(head, terms, now), hasActed, isBusy: false }, Math.floor(now));
}

/** Whether the session has ended, and has nothing left to undo or report. */
export function isSettled(head: Head, terms: Terms): boolean {
  return phaseOf(head) === "ended" && neededTime(head, terms) === Infinity;
}

/** The last holder of a settled session leaves without releasing its lease, for which a late answer must not wait. */
export function withoutSpentLease(head: Head, terms: Terms): Head {
  const isSpent = isSettled(head, terms) && !isHolder(head, terms);
  return isSpent ? { ...head, lease: undefined, isWorking: false } : head;
}

/** @param last the holder's last draft, whose account of the roles outlasts a conflict */
export function released(head: Head, last: Head, terms: Terms): Head {
  if (!isHolder(head, terms)) return head;
  const { wake, dueSince, outages, waits, running, hasActed, crashes } = last;
  const roles = { wake, dueSince, outages, waits, running, hasActed, crashes };
  return { ...head, ...roles, lease: undefined, isBusy: false, isWorking: false };
}

/**
 * Marks the roles as due, after an event, an answer or a cancellation. In a room or at a prompt, the process that has them
 * in memory gets a moment to react before another replays them.
 */
export function needingRoles(head: Head, now: number): Head {
  const { isOpened, isDone, wake, lease, room, inbox } = head;
  if (isOpened !== true || isDone || wake === 0) return head;
  if (lease === undefined || (room ?? inbox) === undefined) return madeDue(head, now);
  const until = Math.max(lease.until, now + HOLDER_SECONDS);
  return { ...madeDue(head, now), lease: { ...lease, until } };
}
