/** The two rules by which a timeline holds its roles back. Tests replace them, to show that they notice a missing one. */
import type { RoleSecret } from "./secret.ts";

/** Whether the role must reach the point where it stopped before its host acts on any abort, timer or answer. */
export function replaysFirst({ isResumed }: RoleSecret): boolean {
  return isResumed === true;
}

/** Whether something that was due at the epoch `due` must wait for the earlier ones, because the session has only reached `reached`. */
export function waitsForEarlier(due: number, reached: number): boolean {
  return due > reached;
}
