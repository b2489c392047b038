/**
 * The environment of a projection, and helpers for unfolding a loop: replacing the jump back to it
 * by one copy of its body. A role that learns a choice's outcome only in a later iteration needs
 * this. With the copy in place, its branches start with messages that tell them apart, and so can
 * be merged.
 */
import type { SameCode } from "../model/code.ts";
import type { Choice, GlobalStep, GlobalType, Rec } from "../model/global.ts";
import type { KnownWhere } from "../model/knowledge.ts";
import type { Conflict } from "./conflict.ts";
import type { ProjectedBody, ProjectedNode } from "./local.ts";
import { bodiesIn } from "./script.ts";

/** The result of a projection: the role's instructions, or a merge conflict. */
export type Projection<Code> =
  | { readonly body: ProjectedBody<Code>; readonly conflict?: never }
  | { readonly body?: never; readonly conflict: Conflict<Code> };

/** A loop that encloses the steps being projected. */
export interface Enclosing<Code> {
  readonly rec: Rec<Code>;
  /** The continuation with which the loop's body is projected. */
  readonly next: ProjectedBody<Code>;
  /** The environment outside the loop. */
  readonly env: Env<Code>;
  /**
   * True if the steps being projected extend to the end of the loop's body. Only then can the loop
   * be unfolded.
   */
  readonly complete: boolean;
  /**
   * True while the unfolded copy of the body is being projected, which prevents a second unfolding.
   */
  readonly unfolding: boolean;
  /** The projected copy of the body that replaces a jump to this loop. */
  readonly unfolded?: ProjectedBody<Code>;
}

export interface Env<Code> {
  readonly global: GlobalType<Code>;
  /** The values that each role knows before each step. */
  readonly knowledge: KnownWhere<Code>;
  readonly role: string;
  /**
   * Compares two pieces of the choreography's own code, to decide whether two projected
   * instructions are equal.
   */
  readonly same: SameCode;
  /** The enclosing loops, innermost first. */
  readonly loops: readonly Enclosing<Code>[];
  /**
   * The choices whose branches are being merged by unfolding a loop. The copy of the loop's body
   * contains such a choice again, and projecting it there would need yet another copy, without end.
   * So it becomes a jump back to its first occurrence, which `mergeUnfolded` wraps in a new loop.
   */
  readonly unfoldingFor: readonly Choice<Code>[];
  /**
   * True if the steps being projected end a parallel block, after which the role waits for an
   * event. This lets a branch that aborts merge with one in which the role has no further step in
   * the block. The role need not learn which was taken, because an abort would interrupt that wait.
   */
  readonly waitsAfter?: boolean;
  /**
   * The function that projects a list of steps, passed in so that `choice.ts` can recurse into
   * branches.
   */
  readonly projectSteps: (
    steps: readonly GlobalStep<Code>[],
    next: ProjectedBody<Code>,
    env: Env<Code>,
  ) => Projection<Code>;
}

/** Returns `env` with `rec` pushed as the innermost enclosing loop. */
export function enterLoop<Code>(
  rec: Rec<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
  unfolding = false,
): Env<Code> {
  const loop = { rec, next, env, complete: true, unfolding };
  return { ...env, loops: [loop, ...env.loops] };
}

/**
 * Returns the environment for projecting steps separately from their continuation `next`, which the
 * caller appends afterwards. Unless `next` is empty, the steps then do not reach the end of an
 * enclosing loop, so no loop may be unfolded. Nor do they reach the end of a parallel block, so
 * `waitsAfter` is reset: the role may act in `next` before it gets to the wait after the block.
 */
export function withoutContinuation<Code>(env: Env<Code>, next: ProjectedBody<Code>): Env<Code> {
  if (next.length === 0) return env;
  return {
    ...env,
    waitsAfter: false,
    loops: env.loops.map((loop) => ({ ...loop, complete: false })),
  };
}

/**
 * Returns whether `body` contains a jump to `label` at any depth. Nodes may be shared, so each is
 * visited only once.
 */
export function jumpsTo<Code>(label: string, body: ProjectedBody<Code>): boolean {
  const seen = new Set<ProjectedNode<Code>>();
  const search = (nodes: ProjectedBody<Code>): boolean =>
    nodes.some((node) => {
      if (seen.has(node)) return false;
      seen.add(node);
      const isJump = node.instruction === "Again" && node.label === label;
      return isJump || bodiesIn(node).some(search);
    });
  return search(body);
}

/**
 * Replaces the final jump of `body`, or of the branches of its final choice, by the unfolded body
 * of the target loop.
 */
export function unfoldLast<Code>(
  body: ProjectedBody<Code>,
  loops: readonly Enclosing<Code>[],
): ProjectedBody<Code> {
  const last = body.at(-1);
  if (last?.instruction === "Again") {
    const unfolded = loops.find(({ rec }) => rec.label === last.label)?.unfolded;
    return unfolded === undefined ? body : [...body.slice(0, -1), ...unfolded];
  }
  if (last?.instruction !== "Branch") return body;
  const branches = Object.fromEntries(
    Object.entries(last.branches).map(([label, steps]) => [label, unfoldLast(steps, loops)]),
  );
  return [...body.slice(0, -1), { ...last, branches }];
}
