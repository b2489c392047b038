/** The epochs that the callers add to the waits inside a call, because its roles enter it at different times. */
import { delaysOf } from "../../interpreter/amount.ts";
import type { Instruction } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { RoleEnv } from "../role/role-env.ts";

type Call = Extract<Instruction, { readonly kind: "RunSubProtocol" }>;

/** The result gives the delay of this role's wait, or of that of another role of the callee. */
export function callDelays(
  caller: RoleEnv,
  { label, roles, delays }: Pick<Call, "label" | "roles" | "delays">,
  turn: number,
): (path: string, peer?: string) => number {
  const delaysFor = (role: string): Call["delays"] => {
    const script = caller.scripts[role];
    const node = script && scriptFacts(script).calls.find((each) => each.label === label);
    return node?.delays && delaysOf(node.delays, caller.session, turn);
  };
  return (path, peer) => {
    const role = peer === undefined ? undefined : roles[peer];
    const here = (role === undefined ? delays : delaysFor(role))?.get(path) ?? 0;
    return here + (caller.call?.delayAt?.(`${label} ${path}`, role) ?? 0);
  };
}
