/**
 * Computes the epochs that callers add to the waits inside a call, because its roles enter it at
 * different times.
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
 * Returns a call's delay functions. Each applies to this role's wait, or with `peer` to that of
 * another role of the callee.
 */
export function callDelays(
  caller: RoleEnv,
  { label, roles, delays }: Pick<Call, "label" | "roles" | "delays">,
  state: InterpreterState,
): Pick<CallSite, "delayAt" | "afterDatesAt"> {
  const playerOf = (peer?: string): string | undefined =>
    peer === undefined ? undefined : roles[peer];
  const writtenFor = (role?: string): CallingNode["delays"] => {
    const script = role === undefined ? caller.script : caller.scripts[role];
    return script && scriptFacts(script).calls.find((each) => each.label === label)?.delays;
  };
  return {
    delayAt: (path, peer) => {
      const role = playerOf(peer);
      const all =
        role === undefined
          ? delays
          : delaysOf(writtenFor(role) ?? {}, caller.session, turnIn(state));
      return (all?.get(path) ?? 0) + (caller.call?.delayAt?.(`${label} ${path}`, role) ?? 0);
    },
    afterDatesAt: (path, peer) =>
      Math.max(
        afterDates(writtenFor(playerOf(peer))?.[path], state),
        caller.call?.afterDatesAt?.(`${label} ${path}`, playerOf(peer)) ?? 0,
      ),
  };
}
