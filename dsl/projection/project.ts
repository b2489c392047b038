/**
 * Projection by value: what one role does of a global type, G↾r (Honda, Yoshida, Carbone,
 * "Multiparty asynchronous session types", POPL 2008, §4.2), as a right fold: each step is put
 * before the instructions that follow it. Local types are written as `localText` writes them.
 *
 *     (broadcast A by p . G)↾r       =  !A . G↾r                    r = p
 *                                       p?A . G↾r                   else
 *     (send A by p to q . G)↾r       =  !A . G↾r                    r = p
 *                                       p?A . G↾r                   r = q
 *                                       G↾r                         else
 *     (collect A by p . G)↾r         =  !A . p?A* . G↾r             r = p
 *                                       p?A* . G↾r                  else
 *     (distribute A by p to q . G)↾r =  !A where r = p, then p?A* where r = q, then G↾r
 *     (A at p . G)↾r                 =  A . G↾r                     r = p, or p is everyone
 *                                       G↾r                         else
 *     (choice by p { Gᵢ } . G)↾r     =  +{ Gᵢ↾r } . G↾r             r = p, or p is everyone
 *                                       (G₁↾r ⊔ … ⊔ Gₙ↾r) . G↾r     else: see `merge`
 *     (rec X { G₁ } . G)↾r           =  rec X { G₁↾r } . G↾r        r takes part in G₁
 *                                       G↾r                         else
 *     (again X)↾r                    =  X
 *     (( G₁ || … || Gₙ ) . G)↾r      =  ( G₁↾r || … || Gₙ↾r ) . G↾r
 *     (first ( Gᵢ ) . G)↾r           =  first ( Gᵢ↾r ) . G↾r        r takes part in some Gᵢ
 *                                       G↾r                         else
 *     (call A with roles . G)↾r      =  A . G↾r                     r plays in it
 *                                       G↾r                         else
 *     (abort by p)↾r                 =  abort                       r = p
 *                                       p?abort                     else
 *
 * `Project` computes the same in the type system; both treat their cases in the same order, and a
 * generated script, made by this one, must satisfy the other.
 */
import { sameCode } from "../model/code.ts";
import type { SameCode } from "../model/code.ts";
import { ProtocolError } from "../errors/errors.ts";
import type { GlobalStep, GlobalType, Parallel, Rec } from "../model/global.ts";
import { takesPart, isRace } from "../model/races.ts";
import { knowledgeIn } from "../model/knowledge.ts";

import { projectChoice } from "./choice.ts";
import { withDelays } from "./delayed.ts";
import type { ProjectedBody } from "./local.ts";
import { followedBy, waitsNext } from "./merge.ts";
import { raceFields } from "./race.ts";
import { projectStep } from "./step.ts";
import { enterLoop, goesBackTo, truncated } from "./unfold.ts";
import type { Env, Projection } from "./unfold.ts";

/**
 * What role `role` does in `global`, in order.
 *
 * @throws ProtocolError `NotProjectable` where it cannot follow a choice
 * @tier internal
 */
export function project<Code>(
  global: GlobalType<Code>,
  role: string,
  same: SameCode = sameCode,
): ProjectedBody<Code> {
  const projected = projection(global, role, same);
  if (projected.conflict === undefined) return withDelays(global, role, projected.body);
  const { choice, what, todo } = projected.conflict;
  const where = { protocol: global.name, step: choice.label, role };
  throw new ProtocolError({ code: "NotProjectable", what, todo, where });
}

/** What role `role` does in `global`, or the conflict that keeps it from doing anything. @tier internal */
export function projection<Code>(
  global: GlobalType<Code>,
  role: string,
  same: SameCode = sameCode,
): Projection<Code> {
  const label = global.result;
  const end = { instruction: "Return", ...(label === undefined ? {} : { label }) } as const;
  const knowledge = knowledgeIn(global);
  const env: Env<Code> = { global, knowledge, role, same, loops: [], staying: [], projectSteps };
  return projectSteps(global.steps, [end], env);
}

function projectSteps<Code>(
  steps: readonly GlobalStep<Code>[],
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  return steps.reduceRight<Projection<Code>>(
    (rest, step) => (rest.conflict === undefined ? before(step, rest.body, env) : rest),
    { body: next },
  );
}

/** `step`, and after it `next`. */
function before<Code>(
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

/** A loop, or only its steps where the role never goes back. */
function projectRec<Code>(
  rec: Rec<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const { label, atMost, steps } = rec;
  if (!participates(rec, env.role)) return { body: next };
  const loop = (body: ProjectedBody<Code>): ProjectedBody<Code> =>
    goesBackTo(label, body) ? [{ instruction: "Loop", label, atMost, steps: body }] : body;
  const apart = projectSteps(steps, [], enterLoop(rec, [], truncated(env, next)));
  if (apart.conflict === undefined) return { body: followedBy(loop(apart.body), next) };
  if (next.length === 0) return apart;
  const joined = projectSteps(steps, next, enterLoop(rec, next, env));
  return joined.conflict === undefined ? { body: loop(joined.body) } : joined;
}

function projectParallel<Code>(
  step: Parallel<Code>,
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const { label, blocks } = step;
  const parts: [string, ProjectedBody<Code>][] = [];
  for (const block of blocks) {
    // In a race, every role but the arbiter next waits for the record.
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

/** A block by itself. If a branch in it aborts, a role that only waits after the blocks need not be told. */
function projectBlock<Code>(
  steps: readonly GlobalStep<Code>[],
  next: ProjectedBody<Code>,
  env: Env<Code>,
): Projection<Code> {
  const apart = projectSteps(steps, [], { ...env, loops: [], waitsAfter: false });
  if (apart.conflict === undefined || !waitsNext(next, env)) return apart;
  return projectSteps(steps, [], { ...env, loops: [], waitsAfter: true });
}

/**
 * Whether `role` takes part in the recursion. An abort only wakes those who wait elsewhere, so that it
 * is no part of its own; a jump to a recursion around it is, for the role goes along.
 */
function participates<Code>({ label, steps }: Rec<Code>, role: string): boolean {
  return takesPart(steps, role, [label]);
}
