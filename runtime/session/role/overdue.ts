/** With `onFailure: "stall"`, a required wait for one of the server's own actions stalls that action instead of timing out. */
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Awaited } from "../../wait/lateness.ts";
import type { Work } from "../journal/stalls.ts";
import { awaitedOnServer } from "./awaited.ts";
import { nodesOf } from "./computed.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Checks whether a failure of this role stalls the session. In an optional call it does not,
 * because the choreography handles the failure itself.
 */
export function mayStall({ hosting, call }: RoleEnv): boolean {
  if (hosting.settings.onFailure !== "stall") return false;
  if (call?.from === undefined) return true;
  const { env, label } = call.from;
  const forEach = Object.values(env.scripts)
    .flatMap((script) => nodesOf(script, label))
    .filter((node) => "each" in node);
  const isOptional =
    forEach.length > 0 ? forEach.some((node) => "onTimeout" in node) : call.isOptional === true;
  return !isOptional && mayStall(env);
}

export function pathOf({ script, call }: RoleEnv, label: string): Work["path"] {
  return [...(call?.from ? pathOf(call.from.env, call.from.label) : []), { script, label }];
}

/**
 * Like `awaitedOnServer`, for a wait that fails unless the role `from` performs one of these steps.
 * At its deadline, it stalls that role's overdue action.
 */
export function requiredOnServer(
  env: RoleEnv,
  from: string,
  since: number,
  labels: readonly string[],
): Awaited | undefined {
  const awaited = awaitedOnServer(env, [from], since, labels);
  if (awaited === undefined || awaited.ignoresLateness || !mayStall(env)) return awaited;
  const stallAuthor = (): boolean => {
    const { stalls } = env.timeline;
    const late = stalls.all.filter((work) =>
      labels.some((label) => delays(work, env, from, label)),
    );
    // Record the wait as an outage, so that it also outlasts an action that answers at this very
    // moment.
    if (late.length > 0) env.backlog?.lateness?.begin(since)();
    for (const work of late) stalls.set(work, { status: "overdue" });
    return late.length > 0;
  };
  return { ...awaited, stallAuthor, isRequired: true };
}

/**
 * Marks the deadline of a member's contribution, so that the member stalls only if a role of the
 * server still lacks its quorum.
 */
export function contributedOnServer(
  env: RoleEnv,
  label: string,
  awaited: Awaited | undefined,
): Awaited | undefined {
  if (awaited === undefined || awaited.ignoresLateness || !mayStall(env)) return awaited;
  const stallAuthor = (): boolean =>
    (env.backlog?.lateness?.waitsFor(env.session.id, label) ?? []).some(
      (wait) => wait.isRequired === true && wait.stallAuthor?.() === true,
    );
  return { ...awaited, stallAuthor };
}

/**
 * Checks whether a running action keeps the role `from` from reaching this step. The two are
 * compared in the innermost call that contains both.
 */
function delays(work: Work, env: RoleEnv, from: string, label: string): boolean {
  const calls = pathOf(env, label).slice(0, -1);
  const own = work.path[calls.length];
  if (own === undefined || calls.some((each, depth) => each.label !== work.path[depth]?.label)) {
    const { from: site, roles } = env.call ?? {};
    return site !== undefined && delays(work, site.env, roles?.[from] ?? from, site.label);
  }
  if (own.label === label) return true;
  return own.script.role === from && !areConcurrent(own.script, own.label, label);
}

function areConcurrent({ steps }: Script, one: string, other: string): boolean {
  return allNodes<ScriptNode>(steps).some((node) => {
    if (node.instruction !== "Fork") return false;
    const blocks = bodiesIn<ScriptNode>(node).map((body) => allNodes<ScriptNode>(body));
    const [first, second] = [one, other].map((label) =>
      blocks.find((nodes) => nodes.some((each) => each.label === label)),
    );
    return first !== undefined && second !== undefined && first !== second;
  });
}
