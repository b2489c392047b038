/**
 * The two rules by which a `Timeline` delays the roles of a host that is catching up after a
 * restart. First, each role replays its script from its journal, up to where it stopped. Second,
 * the timeouts and steps that became due meanwhile run in the order of their times, and not all at
 * once. The rules are separate functions so that tests can disable each and check that this is
 * detected.
 */
import type { RoleSecret } from "./secret.ts";

/**
 * Checks whether the role must replay to the point where it stopped before its host acts on any
 * abort, timer or answer.
 */
export function replaysFirst({ isResumed }: RoleSecret): boolean {
  return isResumed === true;
}

/**
 * Checks whether a timeout or a step must queue behind earlier work, so that overdue work runs in
 * the order of its times.
 * @param due the epoch at which the timeout or step was due
 * @param reached the epoch up to which the session has caught up, which may lag behind the clock
 */
export function waitsForEarlier(due: number, reached: number): boolean {
  return due > reached;
}
