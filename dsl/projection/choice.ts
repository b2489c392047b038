/**
 * Projects a choice onto one role. If the role decides, it gets an internal choice. Otherwise its
 * behaviours in the branches are merged into one, which may differ only after a message has
 * revealed the branch.
 *
 * A role may learn the branch only in a later iteration. The loop `rec X { { A . X | B } }` repeats
 * after `A` and ends after `B`. A role that sees neither has nothing to wait for before the jump.
 * The loop is then unfolded: the jump is replaced by one copy of the loop's body, and the merge is
 * tried again.
 */
import type { Branch, Choice } from "../model/global.ts";
import { everyone } from "../model/role.ts";
import { conflictAt } from "./conflict.ts";
import type { Clash, Conflict } from "./conflict.ts";
import type { ProjectedBody } from "./local.ts";
import { agreedAt } from "./given.ts";
import { followedBy, merge } from "./merge.ts";
import { enterLoop, jumpsTo, withoutContinuation, unfoldLast } from "./unfold.ts";
import type { Enclosing, Env, Projection } from "./unfold.ts";

export function projectChoice<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  // This is the choice's own copy in a loop that is being unfolded for it, so it becomes a jump
  // back.
  if (env.unfoldingFor.includes(choice)) {
    return { body: [{ instruction: "Again", label: loopLabel(choice) }] };
  }
  // If one family member decides, each branch starts with its broadcast, so no role has anything to
  // merge.
  return choice.by === env.role || choice.by === everyone || choice.only !== undefined
    ? projectAsDecider(choice, next, env)
    : projectByMerging(choice, next, env);
}

/**
 * Projects a choice that the role decides. The continuation `next` is copied into the branches only
 * if they cannot be projected without it.
 */
function projectAsDecider<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const withoutNext = buildBranchNode(choice, [], withoutContinuation(env, next));
  if (withoutNext.conflict === undefined) return { body: followedBy(withoutNext.body, next) };
  return next.length === 0 ? withoutNext : buildBranchNode(choice, next, env);
}

/**
 * Builds the `Branch` instruction of a role that decides or selects the decider, with `next`
 * appended to every branch.
 */
function buildBranchNode<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const bodies = projectBranches(choice, next, env);
  if (bodies.conflict !== undefined) return bodies;
  const { label, by, only, retry } = choice;
  const own = { decide: choice.decide, ...(retry !== undefined && { retry }) };
  const branches = Object.fromEntries(
    choice.branches.map((branch, index) => [branch.label, bodies.bodies[index] ?? []]),
  );
  if (only !== undefined) {
    const deciderFields = by === env.role ? own : { from: by };
    const agreed = agreedAt(choice, env).given;
    return { body: [{ instruction: "Branch", label, ...deciderFields, only, agreed, branches }] };
  }
  const given = choice.by === everyone ? agreedAt(choice, env) : {};
  return { body: [{ instruction: "Branch", label, ...own, ...given, branches }] };
}

/**
 * Projects a choice that another role decides, by merging the branches. It tries the branches
 * alone, then with the continuation `next`, and then with the enclosing loops unfolded once.
 */
function projectByMerging<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const withoutNext = mergeBranches(choice, [], withoutContinuation(env, next));
  if (withoutNext.conflict === undefined) return { body: followedBy(withoutNext.body, next) };
  const withNext = next.length === 0 ? withoutNext : mergeBranches(choice, next, env);
  if (withNext.conflict === undefined) return withNext;
  const loops = env.loops.filter((loop) => loop.complete && !isUnfolded(loop));
  for (const [index, outermost] of loops.entries()) {
    const unfolded = mergeUnfolded(choice, next, env, loops.slice(0, index + 1), outermost);
    if (unfolded !== undefined) return unfolded;
  }
  return withNext;
}

/** Returns whether the loop is already unfolded, or is being unfolded. */
function isUnfolded<Code>({ unfolding, unfolded }: Enclosing<Code>): boolean {
  return unfolding || unfolded !== undefined;
}

/**
 * Merges the branches with the `chosen` loops unfolded once, or returns `undefined` if they still
 * conflict. If the result jumps back to this choice, it is wrapped in a loop of its own, with the
 * bound of the outermost chosen loop (the last parameter).
 */
function mergeUnfolded<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
  chosen: readonly Enclosing<Code>[],
  { rec: { atMost } }: Enclosing<Code>,
): Projection<Code> | undefined {
  const loops: Enclosing<Code>[] = [];
  for (const loop of env.loops) {
    const unfolded = chosen.includes(loop) ? unfold(loop, choice) : loop;
    if (unfolded === undefined) return undefined;
    loops.push(unfolded);
  }
  const merged = mergeBranches(choice, unfoldLast(next, loops), { ...env, loops });
  if (merged.conflict !== undefined) return undefined;
  const label = loopLabel(choice);
  if (!jumpsTo(label, merged.body)) return merged;
  return { body: [{ instruction: "Loop", label, atMost, steps: merged.body }] };
}

/**
 * Projects the body of `loop` once more, to substitute for its `again`. In that copy, `choice`
 * becomes a jump back to itself.
 */
function unfold<Code>(loop: Enclosing<Code>, choice: Choice<Code>): Enclosing<Code> | undefined {
  const { rec, next, env } = loop;
  const inside = enterLoop(
    rec,
    next,
    { ...env, unfoldingFor: [...env.unfoldingFor, choice] },
    true,
  );
  const steps = env.projectSteps(rec.steps, next, inside);
  return steps.conflict === undefined ? { ...loop, unfolded: steps.body } : undefined;
}

/**
 * Returns the label of the loop that a choice becomes for a role that learns the decision only in a
 * later iteration.
 */
function loopLabel<Code>({ branches, label }: Choice<Code>): string {
  return branches[0]?.label ?? label;
}

/** Projects every branch and merges the results into one body, or returns the first conflict. */
function mergeBranches<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const all = projectBranches(choice, next, env);
  if (all.conflict !== undefined) return all;
  // Skip a branch that only jumps back to this choice. It adds no behaviour.
  const jumpBackLabel = loopLabel(choice);
  const bodies = all.bodies.flatMap((body, index) => {
    const branch = choice.branches[index];
    return branch === undefined || isJumpTo(jumpBackLabel, body) ? [] : [{ branch, body }];
  });
  const [firstBranch, ...others] = bodies;
  let merged = firstBranch?.body ?? [];
  for (const [index, { branch, body }] of others.entries()) {
    const { body: combined, clash } = merge(merged, body, env);
    if (clash !== undefined) {
      const earlier = bodies.slice(0, index + 1);
      return { conflict: findConflictingPair(choice, earlier, { branch, body }, clash, env) };
    }
    merged = combined;
  }
  return { body: merged };
}

interface ProjectedBranch<Code> {
  readonly branch: Branch<Code>;
  readonly body: ProjectedBody<Code>;
}

/**
 * Builds the conflict between the branch `late` and the first earlier branch that cannot be merged
 * with it.
 */
function findConflictingPair<Code>(
  choice: Choice<Code>,
  earlier: readonly ProjectedBranch<Code>[],
  late: ProjectedBranch<Code>,
  clash: Clash<Code>,
  env: Env<Code>,
): Conflict<Code> {
  const { role } = env;
  for (const { branch, body } of earlier) {
    const own = merge(body, late.body, env).clash;
    if (own !== undefined) return conflictAt(role, choice, [branch, late.branch], own);
  }
  // No single earlier branch clashes with `late`, only their merge. Report the first of them.
  const first = earlier[0]?.branch ?? late.branch;
  return conflictAt(role, choice, [first, late.branch], clash);
}

function isJumpTo<Code>(label: string, [only, ...others]: ProjectedBody<Code>): boolean {
  return only?.instruction === "Again" && only.label === label && others.length === 0;
}

/** Returns the projections of the branches in order, or the first conflict inside one. */
function projectBranches<Code>(
  choice: Choice<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): { readonly bodies: readonly ProjectedBody<Code>[]; readonly conflict?: never } | Failed<Code> {
  const bodies: ProjectedBody<Code>[] = [];
  for (const branch of choice.branches) {
    const projected = env.projectSteps(branch.steps, next, env);
    if (projected.conflict !== undefined) return projected;
    bodies.push(projected.body);
  }
  return { bodies };
}

interface Failed<Code> {
  readonly conflict: Conflict<Code>;
}
