/**
 * The two rules by which a timeline holds its roles back. They are separate so that tests can
 * disable each and check that this is detected.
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
 * Checks whether work due at the epoch `due` must wait for earlier work, because the session has
 * only reached `reached`.
 */
export function waitsForEarlier(due: number, reached: number): boolean {
  return due > reached;
}
