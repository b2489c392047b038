/** Classifies the calls of a role's functions by the care that they need. */
import type { Instruction } from "../../interpreter/instruction.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { hasAction } from "./empty-message.ts";

export type Compute = Extract<Instruction, { readonly kind: "Compute" }>;

/**
 * - `action`: a role's own action, which may reach another system. It starts only when all that it
 *   can read is stored, and a host that closes waits for its answer.
 * - `once`: such an action, which is also undone or reported if no result accounts for it.
 * - `repeatable`: a computation of every role, a call's params or inputs, the payload of an empty
 *   message, or a function of a built-in protocol.
 */
export type CallKind = "once" | "action" | "repeatable";

export function kindOf({ rules }: RoleEnv, step: Compute): CallKind {
  const { once, purpose, isAgreed, label, writes, action } = step;
  if (once === true) return "once";
  const isOwn =
    writes === undefined
      ? (purpose === "value" || purpose === "branch") && isAgreed !== true
      : hasAction(label, writes.event, action);
  return isOwn && rules.guardsActions ? "action" : "repeatable";
}

/** Checks whether the author has marked the step, which exempts it from `rerun`. `commits` alone does not. */
export function isMarkedOnce({ once, commits }: Compute): boolean {
  return once === true && commits !== true;
}

/**
 * Whether a replay of this script may call a function that has answered. A script has no `rerun` if
 * its header has no `device`, or if 0.5 generated it, whose default was `true`.
 */
export function reruns({ script, inputs }: Pick<RoleEnv, "script" | "inputs">): boolean {
  return script.rerun ?? inputs !== undefined;
}
