/**
 * Projection: computes the instructions of one role r from the global type G, written G↾r (Honda,
 * Yoshida and Carbone, "Multiparty asynchronous session types", POPL 2008, §4.2). It is a right
 * fold, in which each step prepends its instructions to those that follow it.
 *
 * `!A` sends A, `p?A` waits for A from p, `p?A*` waits for the members of the family p, `+{ … }` is
 * the role's own decision, and ⊔ is the merge of `merge.ts`.
 *
 *     (broadcast A by p . G)↾r       =  !A . G↾r                    if r = p
 *                                       p?A . G↾r                   otherwise
 *     (send A by p to q . G)↾r       =  !A . G↾r                    if r = p
 *                                       p?A . G↾r                   if r = q
 *                                       G↾r                         otherwise
 *     (collect A by p . G)↾r         =  !A . p?A* . G↾r             if r = p
 *                                       p?A* . G↾r                  otherwise
 *     (distribute A by p to q . G)↾r =  !A if r = p, then p?A* if r = q, then G↾r
 *     (A at p . G)↾r                 =  A . G↾r                     if r = p, or p is everyone
 *                                       G↾r                         otherwise
 *     (choice by p { Gᵢ } . G)↾r     =  +{ Gᵢ↾r } . G↾r             if r = p, or p is everyone
 *                                       (G₁↾r ⊔ … ⊔ Gₙ↾r) . G↾r     otherwise
 *     (rec X { G₁ } . G)↾r           =  rec X { G₁↾r } . G↾r        if r takes part in G₁
 *                                       G↾r                         otherwise
 *     (again X)↾r                    =  X
 *     (( G₁ || … || Gₙ ) . G)↾r      =  ( G₁↾r || … || Gₙ↾r ) . G↾r
 *     (first ( Gᵢ ) . G)↾r           =  first ( Gᵢ↾r ) . G↾r        if r takes part in some Gᵢ
 *                                       G↾r                         otherwise
 *     (call A with roles . G)↾r      =  A . G↾r                     if r plays a role in A
 *                                       G↾r                         otherwise
 *     (abort by p)↾r                 =  abort                       if r = p
 *                                       p?abort                     otherwise
 *
 * The type `Project` applies the same rules, in the same order, in the type system. Each script
 * that is generated from this file's result is type-checked against it.
 */
import { sameCode } from "../model/code.ts";
import type { SameCode } from "../model/code.ts";
import type { GlobalStep, GlobalType, Parallel, Rec } from "../model/global.ts";
import { takesPart, isRace } from "../model/races.ts";
import { knowledgeIn } from "../model/knowledge.ts";
import { present } from "../support/defined-fields.ts";

import { projectChoice } from "./choice.ts";
import type { ProjectedBody } from "./local.ts";
import { followedBy, waitsNext } from "./merge.ts";
import { raceFields } from "./race.ts";
import { projectStep } from "./step.ts";
import { enterLoop, jumpsTo, withoutContinuation } from "./unfold.ts";
import type { Env, Projection } from "./unfold.ts";

/**
 * Projects `global` onto `role`, without delays. Returns the instructions, or the merge conflict
 * that prevents projection.
 */
export function projection<Code>(
  global: GlobalType<Code>,
  role: string,
  same: SameCode = sameCode,
): Projection<Code> {
  const { result, results } = global;
  const label = results !== undefined && Object.hasOwn(results, role) ? results[role] : result;
  const owners = results && Object.keys(results);
  const end = { instruction: "Return", ...present({ label, owners }) } as const;
  const knowledge = knowledgeIn(global);
  const env: Env<Code> = {
    global,
    knowledge,
    role,
    same,
    loops: [],
    unfoldingFor: [],
    projectSteps,
  };
  return projectSteps(global.steps, [end], env);
}

function projectSteps<Code>(
  steps: readonly GlobalStep<Code>[],
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  return steps.reduceRight<Projection<Code>>(
    (rest, step) => (rest.conflict === undefined ? prependStep(step, rest.body, env) : rest),
    { body: next },
  );
}

/** Projects one `step` and prepends it to the continuation `next`. */
function prependStep<Code>(
  step: GlobalStep<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const { role } = env;
  switch (step.verb) {
    case "broadcast":
    case "send":
    case "collect":
    case "distribute":
    case "local":
    case "wait":
    case "check":
      return { body: [...projectStep(step, env), ...next] };
    case "choice":
      return projectChoice(step, next, env);
    case "rec":
      return projectRec(step, next, env);
    case "again": {
      const loop = env.loops.find(({ rec }) => rec.label === step.label);
      const unfolded = loop?.complete === true ? loop.unfolded : undefined;
      return { body: unfolded ?? [{ instruction: "Again", label: step.label }] };
    }
    case "parallel":
      return projectParallel(step, next, env);
    case "call":
    case "acquire":
    case "release":
      return { body: [...projectStep(step, env), ...next] };
    case "abort": {
      const { label, by: from, reason, within } = step;
      if (role === from) return { body: [{ instruction: "Abort", label, reason }] };
      return { body: [{ instruction: "AwaitAbort", label, from, within }] };
    }
  }
}

/** Projects a loop. The result has no `Loop` instruction if the role never jumps back. */
function projectRec<Code>(
  rec: Rec<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const { label, atMost, steps } = rec;
  if (!participates(rec, env.role)) return { body: next };
  const loop = (body: ProjectedBody<Code>): ProjectedBody<Code> =>
    jumpsTo(label, body) ? [{ instruction: "Loop", label, atMost, steps: body }] : body;
  const withoutNext = projectSteps(steps, [], enterLoop(rec, [], withoutContinuation(env, next)));
  if (withoutNext.conflict === undefined) return { body: followedBy(loop(withoutNext.body), next) };
  if (next.length === 0) return withoutNext;
  const withNext = projectSteps(steps, next, enterLoop(rec, next, env));
  return withNext.conflict === undefined ? { body: loop(withNext.body) } : withNext;
}

/**
 * Projects parallel blocks or a race. The role's `Fork` has only the blocks in which it has steps.
 * Outside a race, a single such block is inlined.
 */
function projectParallel<Code>(
  step: Parallel<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const { label, blocks } = step;
  const parts: [string, ProjectedBody<Code>][] = [];
  for (const block of blocks) {
    // In a race, every role but the arbiter next waits for the record of the winner.
    const part = isRace(step)
      ? projectBlock(block.steps, [], { ...env, waitsAfter: env.role !== step.first })
      : projectBlock(block.steps, next, env);
    if (part.conflict !== undefined) return part;
    if (part.body.length > 0) parts.push([block.label, part.body]);
  }
  const fork = { instruction: "Fork", label, blocks: Object.fromEntries(parts) } as const;
  if (isRace(step) && takesPart([step], env.role, []))
    return { body: [{ ...fork, ...raceFields(step, env) }, ...next] };
  const [only, ...others] = parts;
  if (only === undefined) return { body: next };
  return { body: others.length === 0 ? followedBy(only[1], next) : [fork, ...next] };
}

/**
 * Projects one parallel block on its own. After a conflict, it tries again if the role's next
 * action after the blocks is a wait. An abort would interrupt that wait, so the role need not be
 * told whether a branch in the block aborts.
 */
function projectBlock<Code>(
  steps: readonly GlobalStep<Code>[],
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const withoutNext = projectSteps(steps, [], { ...env, loops: [], waitsAfter: false });
  if (withoutNext.conflict === undefined || !waitsNext(next, env)) return withoutNext;
  return projectSteps(steps, [], { ...env, loops: [], waitsAfter: true });
}

/**
 * Returns whether `role` takes part in the loop. The loop's own `again` does not count, but a jump
 * to an enclosing loop does, because the role must follow it.
 */
function participates<Code>({ label, steps }: Rec<Code>, role: string): boolean {
  return takesPart(steps, role, [label]);
}
