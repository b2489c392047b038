/**
 * The rules of commit points. A commit point is a message with `commits: true`, after which earlier
 * side effects are never undone. A single device must send it, and the session must not be able to
 * continue without it.
 */
import { isEventStep, roleKind } from "../model/global.ts";
import type { GlobalStep, RolesOf } from "../model/global.ts";
import { stepsWithin } from "../model/nested-steps.ts";
import type { Fault } from "./problem.ts";

export const commitRules = /* @__PURE__ */ Object.freeze({
  AURA1410: {
    rule: "commit",
    title: "A commit point is sent by a single-device role.",
    explanation:
      "Some members of a family may send while others fail, so that some steps would be final " +
      "and the rest undone. Let a single role wait for the family, and commit with its next message.",
  },
  AURA1411: {
    rule: "commit",
    title: "A commit point is not optional.",
    explanation:
      "A commit point takes effect when it is sent. An optional message may come too late, so " +
      "that its sender keeps the steps while the receivers continue as if they had not happened. " +
      "Commit with a later message that is required.",
  },
  AURA1412: {
    rule: "commit",
    title: "An optional call has no commit point.",
    explanation:
      "With onAbort or each, the caller continues after a failed callee as if its steps had not " +
      "happened. A commit point would keep them, and the caller's earlier steps too. Commit in " +
      "the caller, after the call.",
  },
} as const);

export function isCommitPoint(step: GlobalStep<unknown>): boolean {
  return isEventStep(step) && step.commits === true;
}

/** Returns whether the session may continue without `step`, as it may not if that is or calls a commit point. */
export function mayBeOptional(step: GlobalStep<unknown>): boolean {
  if (step.verb !== "call" && !isEventStep(step)) return false;
  return !("interrupts" in step) && !stepsWithin([step]).some(isCommitPoint);
}

/**
 * Returns the first of `commitRules` that `step` violates, or an empty list. A call with `onAbort`
 * or `each` is optional, so its callee is searched for commit points.
 */
export function commitFaults<Code>(
  step: GlobalStep<Code>,
  global: RolesOf,
): readonly Fault<Code>[] {
  if (step.verb === "call" && (step.onAbort ?? step.each) !== undefined) {
    const point = stepsWithin([step]).find(isCommitPoint);
    if (point === undefined) return [];
    const what = `the session can continue without this call, so '${point.label}' cannot commit in it`;
    return [{ code: "AURA1412", what, todo: "Move commits to a message after the call" }];
  }
  if (!isEventStep(step) || !isCommitPoint(step)) return [];
  if (roleKind(step.by, global) === "many") {
    const todo = "Move commits to a later message of a single role";
    return [{ code: "AURA1410", what: "a family cannot commit", todo }];
  }
  if (step.onTimeout === undefined) return [];
  const todo = "Move commits to a later message without '?'";
  return [{ code: "AURA1411", what: "an optional message cannot commit", todo }];
}
