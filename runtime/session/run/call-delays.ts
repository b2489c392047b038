/**
 * Extends the deadlines inside a call (a nested session). Its roles enter it at different times,
 * because each first finishes its own earlier steps, so a wait must allow for a sender that enters
 * late. For example, if the sender sleeps for 30 epochs before the call and the receiver does not,
 * the receiver's wait in the call needs 30 more. The extensions of nested calls add up.
 */
import type { CallingNode } from "../../../dsl/projection/script.ts";
import { delaysOf } from "../../interpreter/amount.ts";
import { afterDates } from "../../interpreter/dates.ts";
import type { Instruction, InterpreterState } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { turnIn } from "../../interpreter/turns.ts";
import type { CallSite, RoleEnv } from "../role/role-env.ts";

type Call = Extract<Instruction, { readonly kind: "RunSubProtocol" }>;

/**
 * Returns two functions that extend the deadlines in one call, taking the enclosing calls into
 * account:
 *
 * - `delayAt` returns the number of epochs to add to a wait.
 * - `afterDatesAt` returns the epoch until which the sender may be held up by an `until` date in a
 *   caller, or 0.
 *
 * Both take `path`, the space-separated labels that lead to the wait in the callee. They describe
 * this role's wait, unless `peer` names another role of the callee.
 */
export function callDelays(
  caller: RoleEnv,
  { label, roles, delays }: Pick<Call, "label" | "roles" | "delays">,
  state: InterpreterState,
): Pick<CallSite, "delayAt" | "afterDatesAt"> {
  const callerRoleOf = (peer?: string): string | undefined =>
    peer === undefined ? undefined : roles[peer];
  const delaysInScriptOf = (role?: string): CallingNode["delays"] => {
    const script = role === undefined ? caller.script : caller.scripts[role];
    return script && scriptFacts(script).calls.find((each) => each.label === label)?.delays;
  };
  return {
    delayAt: (path, peer) => {
      const role = callerRoleOf(peer);
      const all =
        role === undefined
          ? delays
          : delaysOf(delaysInScriptOf(role) ?? {}, caller.session, turnIn(state));
      return (all?.get(path) ?? 0) + (caller.call?.delayAt?.(`${label} ${path}`, role) ?? 0);
    },
    afterDatesAt: (path, peer) =>
      Math.max(
        afterDates(delaysInScriptOf(callerRoleOf(peer))?.[path], state),
        caller.call?.afterDatesAt?.(`${label} ${path}`, callerRoleOf(peer)) ?? 0,
      ),
  };
}
