/**
 * The rules for a session's lease, which is the right to run its roles.
 * Safety does not depend on clocks: a write succeeds only if it has seen all earlier writes, and a
 * process stops writing once it sees another holder. The lease's expiry only decides who may try.
 *
 * Several processes can serve one session. The lease is a field of its *manifest* (its stored
 * state), and `Terms` are one process's settings for it, such as its own `holder` token. A session
 * is *due* when a process without the lease must look at it, for example because a deadline has
 * passed and no other process is running the roles.
 */
import { nextWorkTime } from "./due-times.ts";
import { gatheringTime } from "./gathering.ts";
import { HOLDER_SECONDS, isGathering, withRolesDue } from "./manifest.ts";
import type { Manifest } from "./manifest.ts";
import { orphanTime } from "./orphans.ts";
import { phaseOf } from "./phase.ts";
import { isBlocked, needsVersion, withTakeover } from "./stall.ts";
import type { Terms } from "./terms.ts";

/**
 * Returns true if the manifest names this process's copy of the session as the lease holder, even
 * if the lease has expired.
 */
export function isHolder({ lease }: Manifest, { holder }: Terms): boolean {
  return lease?.holder === holder;
}

/**
 * Returns when a process without the lease must look at the session: once it has work to do, and
 * any holder's lease has expired. A store that only one process can use ignores a lease from before
 * it was last opened, since that holder is gone.
 */
export function dueTime(manifest: Manifest, terms: Terms): number {
  // A room that is still waiting for its clients has no roles to run, and needs no lease.
  if (isGathering(manifest)) return gatheringTime(manifest);
  const { lease } = manifest;
  const { isShared, opening } = terms.store;
  const workTime = nextWorkTime(manifest, terms);
  if (lease === undefined || (!isShared && lease.opening !== opening)) return workTime;
  // Give the holder a head start, since it has the roles in memory and others must replay them.
  return Math.max(lease.until, workTime + HOLDER_SECONDS);
}

/**
 * Takes or renews the lease. In the memory store it never expires, since no other copy could resume
 * the roles.
 */
export function withLease(
  manifest: Manifest,
  { holder, store, seconds }: Terms,
  now: number,
): Manifest {
  const until = store.isDurable ? Math.ceil(now) + seconds.lease : Infinity;
  return { ...manifest, lease: { holder, until, opening: store.opening } };
}

/**
 * Returns true if the session must be left to a process that has its version. This one then holds
 * the lease only to pass kept orphans to `onOrphan`.
 */
export function lacksNeededVersion(
  manifest: Manifest,
  { protocol }: Pick<Terms, "protocol">,
): boolean {
  return protocol === undefined && needsVersion(manifest);
}

/**
 * Takes the lease if the session is due, and this process can run it. If the previous holder
 * stopped while its roles were working, they are assumed to have begun any side effect that they
 * can have.
 */
export function withLeaseIfDue(manifest: Manifest, terms: Terms, now: number): Manifest {
  if (isHolder(manifest, terms) || isGathering(manifest) || dueTime(manifest, terms) > now)
    return manifest;
  if (lacksNeededVersion(manifest, terms)) {
    // Releasing the lease would erase the signs of a crash, which the roles' next run needs.
    const isAtRest =
      !isBlocked(manifest) && manifest.isWorking !== true && manifest.isBusy !== true;
    return isAtRest && orphanTime(manifest) <= now ? withLease(manifest, terms, now) : manifest;
  }
  const hasActed = manifest.hasActed === true || (manifest.isBusy === true && terms.mayHaveEffects);
  return withTakeover(
    { ...withLease(manifest, terms, now), hasActed, isBusy: false },
    Math.floor(now),
  );
}

/** Returns true if the session has ended, and has nothing left to undo or report. */
export function isSettled(manifest: Manifest, terms: Terms): boolean {
  return phaseOf(manifest) === "ended" && nextWorkTime(manifest, terms) === Infinity;
}

/**
 * Clears the lease that the last holder of a completely finished session (see `isSettled`) left
 * behind, so that a late answer need not wait for it to expire.
 */
export function withoutSpentLease(manifest: Manifest, terms: Terms): Manifest {
  const isSpent = isSettled(manifest, terms) && !isHolder(manifest, terms);
  return isSpent ? { ...manifest, lease: undefined, isWorking: false } : manifest;
}

/**
 * Releases the lease, if this process holds it.
 * @param last the holder's last draft. Its fields about the roles are copied, because after a write
 * conflict `manifest` is another process's version, which lacks them
 */
export function withLeaseReleased(manifest: Manifest, last: Manifest, terms: Terms): Manifest {
  if (!isHolder(manifest, terms)) return manifest;
  const { wake, dueSince, outages, waits, running, hasActed, crashes } = last;
  const roles = { wake, dueSince, outages, waits, running, hasActed, crashes };
  return { ...manifest, ...roles, lease: undefined, isBusy: false, isWorking: false };
}

/**
 * Marks the roles as due, after an event, an answer or a cancellation. If the session has a room or
 * prompts, the lease is also extended a little, so that its holder, which has the roles in memory,
 * can react before another process replays them.
 */
export function withRolesWoken(manifest: Manifest, now: number): Manifest {
  const { isOpened, isDone, wake, lease, room, inbox } = manifest;
  // The roles have not begun, have ended, or are already due (`wake` is 0).
  if (isOpened !== true || isDone || wake === 0) return manifest;
  if (lease === undefined || (room ?? inbox) === undefined) return withRolesDue(manifest, now);
  const until = Math.max(lease.until, now + HOLDER_SECONDS);
  return { ...withRolesDue(manifest, now), lease: { ...lease, until } };
}
