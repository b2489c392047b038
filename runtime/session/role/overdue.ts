/**
 * Turns a timeout between two of a server's roles into a stall, in a session that
 * can stall. A stalled session is paused until an operator retries the failed action. If
 * role B waits for A's message and A's action hangs, B's timeout would fail the session. Instead,
 * B's wait gets a `stallAuthor` hook, which runs at its deadline: it finds A's running action and
 * marks it as overdue, so that the action stalls and B keeps waiting.
 */
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import type { Work } from "../journal/stalls.ts";
import { awaitedOnServer } from "./awaited.ts";
import { nodesOf } from "./computed.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Checks whether a failure of this role, at this moment, stalls the session instead of aborting it.
 * Ask when the step fails, since another role or block can pass a commit point while it runs.
 */
export function stallsNow(env: RoleEnv): boolean {
  return env.timeline.stalls.rule === "stall" && mayStall(env);
}

/**
 * Checks whether a failure of this role can stall the session, now or after a commit point. In an
 * optional call it cannot, because the choreography handles the failure itself.
 */
export function mayStall({ timeline, call }: RoleEnv): boolean {
  if (timeline.stalls.rule === "abort") return false;
  if (call?.from === undefined) return true;
  const { env, label } = call.from;
  const callsWithEach = Object.values(env.scripts)
    .flatMap((script) => nodesOf(script, label))
    .filter((node) => "each" in node);
  const isOptional =
    callsWithEach.length > 0
      ? callsWithEach.some((node) => "onTimeout" in node)
      : call.isOptional === true;
  return !isOptional && mayStall(env);
}

/**
 * Returns a step's path from the outermost session: the calls around the step, and then the step
 * itself.
 */
export function stepPathOf({ script, call }: RoleEnv, label: string): Work["path"] {
  return [...(call?.from ? stepPathOf(call.from.env, call.from.label) : []), { script, label }];
}

/**
 * Returns the `AwaitedMessages` of a wait that fails unless the role `from` performs one of the
 * steps in `labels`. The record lets stalls and outages extend the deadline. If the server plays
 * both roles (`ignoresLateness` is unset) and may stall, it also gets a `stallAuthor` hook, which
 * stalls the slow action of `from` at the deadline.
 * @param since the epoch at which the wait began
 */
export function requiredOnServer(
  env: RoleEnv,
  from: string,
  since: number,
  labels: readonly string[],
): AwaitedMessages | undefined {
  const awaited = awaitedOnServer(env, [from], since, labels);
  if (awaited === undefined || awaited.ignoresLateness || !mayStall(env)) return awaited;
  const stallAuthor = (): boolean => {
    if (!stallsNow(env)) return false;
    const { stalls } = env.timeline;
    const overdueActions = stalls.all.filter((work) =>
      labels.some((label) => blocksStep(work, env, from, label)),
    );
    // Extend the deadline by the time waited so far, recorded as a server outage that begins at
    // `since` and ends at once. Otherwise, if the action answered before it noticed that it is
    // overdue, no stall would extend this wait, and it would time out just before the message is
    // sent.
    if (overdueActions.length > 0) env.backlog?.lateness?.begin(since)();
    for (const work of overdueActions) stalls.set(work, { status: "overdue" });
    return overdueActions.length > 0;
  };
  return { ...awaited, stallAuthor, isRequired: true };
}

/**
 * Adds a `stallAuthor` hook to the deadline of a family member's contribution to a quorum. A quorum
 * can do without a slow member, so the member's action stalls only if a role of the server still
 * waits for the step, and would fail without it.
 */
export function contributedOnServer(
  env: RoleEnv,
  label: string,
  awaited: AwaitedMessages | undefined,
): AwaitedMessages | undefined {
  if (awaited === undefined || awaited.ignoresLateness || !mayStall(env)) return awaited;
  const stallAuthor = (): boolean =>
    (env.backlog?.lateness?.waitsFor(env.session.id, label) ?? []).some(
      (wait) => wait.isRequired === true && wait.stallAuthor?.() === true,
    );
  return { ...awaited, stallAuthor };
}

/**
 * Checks whether a running action keeps the role `from` from performing the step `label`: it
 * belongs to that step, or to another step of that role that is not in a parallel block. If the
 * action is outside the step's call, it is compared with the call instead.
 */
function blocksStep(work: Work, env: RoleEnv, from: string, label: string): boolean {
  const calls = stepPathOf(env, label).slice(0, -1);
  const actionStep = work.path[calls.length];
  if (
    actionStep === undefined ||
    calls.some((each, depth) => each.label !== work.path[depth]?.label)
  ) {
    const { from: site, roles } = env.call ?? {};
    return site !== undefined && blocksStep(work, site.env, roles?.[from] ?? from, site.label);
  }
  if (actionStep.label === label) return true;
  return (
    actionStep.script.role === from && !areConcurrent(actionStep.script, actionStep.label, label)
  );
}

/** Checks whether two steps of a script are in different blocks of one parallel step or race. */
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
