/** Makes a choreography that fails smaller, while it still fails. */
import { partsOf } from "../../dsl/model/global.ts";
import * as make from "./steps.ts";
import type { Global, List, Step } from "./steps.ts";

/** The smallest that is found by leaving out one thing after another. */
export async function smallest(
  global: Global,
  fails: (global: Global) => Promise<boolean>,
): Promise<Global> {
  for (const smaller of allSmaller(global)) {
    if (await fails(smaller)) return smallest(smaller, fails);
  }
  return global;
}

function* allSmaller({ name, roles, steps, result }: Global): Generator<Global> {
  const more = { name, ...(result === undefined ? {} : { result }) };
  for (const fewer of smallerLists(steps)) yield make.globalOf(roles, fewer, more);
  for (const left of Object.keys(roles)) {
    // Where a step names it, that is refused.
    const others = Object.entries(roles).filter(([role]) => role !== left);
    yield make.globalOf(Object.fromEntries(others), steps, more);
  }
  if (result !== undefined) yield make.globalOf(roles, steps, { name });
}

/** Without a step, with what is in it instead, or with a smaller one. */
function* smallerLists(steps: List): Generator<List> {
  for (const [index, step] of steps.entries()) {
    yield steps.toSpliced(index, 1);
    for (const part of partsOf(step)) yield steps.toSpliced(index, 1, ...part.steps);
    for (const smaller of smallerSteps(step)) yield steps.toSpliced(index, 1, smaller);
  }
}

function* smallerSteps(step: Step): Generator<Step> {
  const parts = partsOf(step).map((part) => part.steps);
  for (const [index, part] of parts.entries()) {
    if (parts.length > 2) yield withParts(step, parts.toSpliced(index, 1));
    for (const fewer of smallerLists(part)) yield withParts(step, parts.toSpliced(index, 1, fewer));
  }
  if ("onTimeout" in step) {
    const { onTimeout: _, ...rest } = step;
    yield rest;
  }
  if (step.verb !== "call") return;
  const fed = Object.keys(step.inputs ?? {});
  for (const callee of allSmaller(step.choreography as Global)) {
    const call = make.withInputs(make.call(step.label, callee), fed);
    yield step.each === undefined ? call : make.withEach(call);
  }
}

/** The step with other branches, blocks or steps. */
function withParts(step: Step, parts: readonly List[]): Step {
  if (step.verb === "choice") return make.choice(step.by, ...parts);
  return step.verb === "parallel" ? make.parallel(...parts) : make.rec(step.label, ...parts.flat());
}
