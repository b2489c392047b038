/**
 * The rules of two options of a call. `each` runs the callee once per member of a family, and
 * `inputs` computes a role's private inputs for the callee.
 */
import { allSteps, calleesIn, roleKind } from "../model/global.ts";
import type { Call, RolesOf } from "../model/global.ts";
import type { Fault } from "./problem.ts";

export const callOptionRules = Object.freeze({
  AURA1520: {
    rule: "C16",
    title: "A call with each has a family, a role that collects, a quorum and a deadline.",
    explanation:
      "each names a family in roles, and starts one session for each member. The other roles " +
      "take part in all of them, and wait up to within for atLeast to complete. A session " +
      "that fails is left out, so onAbort does not apply. The sessions run concurrently, so " +
      "the callee cannot take a lock.",
  },
  AURA1521: {
    rule: "C16",
    title: "A call gives inputs only to roles that take part in it.",
    explanation:
      "The keys of inputs are the caller's roles, which are the values of roles. Each " +
      "function gives that role's device in the callee.",
  },
} as const);

export function callOptionFaults<Code>(step: Call<Code>, global: RolesOf): readonly Fault<Code>[] {
  const players = Object.values(step.roles);
  const nonPlayers = Object.keys(step.inputs ?? {}).filter((role) => !players.includes(role));
  const fault = eachFault(step, global);
  return [
    ...(fault === undefined ? [] : [{ code: "AURA1520" as const, ...fault }]),
    ...nonPlayers.map((role) => ({
      code: "AURA1521" as const,
      what: `inputs lists '${role}', which takes no part in this call`,
      todo: `Name one of: ${players.join(", ")}`,
    })),
  ];
}

/** Returns the first misuse of `each` or of the options that depend on it, or `undefined`. */
function eachFault<Code>(step: Call<Code>, global: RolesOf) {
  const { each, callee, roles } = step;
  const eachOnlyOption = (["atLeast", "within", "onTimeout"] as const).find((name) => name in step);
  if (each === undefined) {
    if (eachOnlyOption === undefined) return undefined;
    return { what: `${eachOnlyOption} is for a call with each`, todo: "Add each, or leave it out" };
  }
  const players = Object.values(roles);
  if (roleKind(each, global) !== "many" || !players.includes(each)) {
    const what = `each names '${each}', which is not a family in roles`;
    return { what, todo: "Name the family whose members each get a session" };
  }
  if (players.length === 1) {
    const what = `no other role collects the sessions of '${each}'`;
    return { what, todo: `Give ${callee.name} such a role, or leave each out` };
  }
  if (step.atLeast === undefined || step.within === undefined) {
    const todo = "Add atLeast, the number of sessions that must complete, and within";
    return { what: "a call with each needs a quorum and a deadline of its own", todo };
  }
  if (step.onAbort !== undefined) {
    const what = "a call with each already continues without a session that fails";
    return {
      what,
      todo: 'Leave onAbort out, and write onTimeout: "absent" to continue without a quorum',
    };
  }
  const locking = [callee, ...calleesIn(callee.steps)].find(({ steps }) =>
    allSteps(steps).some((inner) => "lock" in inner),
  );
  if (locking === undefined) return undefined;
  const what = `${locking.name} takes a lock, and its sessions would run concurrently`;
  return { what, todo: "Take the lock before this call, and release it after" };
}
