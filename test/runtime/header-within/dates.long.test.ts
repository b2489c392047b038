/** In random choreographies, the head's `within` allows for the dates before a step, and for no more. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { allSteps, calleesIn, partsOf } from "../../../dsl/model/global.ts";
import { isBlurred } from "../../fuzz/blurred.ts";
import { givesUp, globalOf } from "../../fuzz/steps.ts";
import type { Global, List } from "../../fuzz/steps.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { Dating } from "./dating.ts";
import { TimedRun } from "./run.ts";
import { params } from "./slowing.ts";

/** The delays of larger choreographies with nested loops take seconds to compute. */
const MAX_STEPS = 25;
const first = seedOfRun();
const count = Number(process.env["PROGRAMS"] ?? sized(60, 1500));

interface Outcome {
  readonly global: Global;
  readonly faults: readonly string[];
  readonly hasReachedEnd: boolean;
}

/**
 * After the random steps, each role in turn writes to the next, which may not have seen those steps. If `isSilent`, the first
 * never does. A later date follows. Returns nothing if the choreography is refused.
 */
async function play(seed: number, isSilent: boolean): Promise<Outcome | undefined> {
  const run = new TimedRun();
  const dating = new Dating(run, seed);
  const { roles, steps } = dating.global();
  const limit = dating.latest + 2 * (lengthOf(steps) + 30);
  const global = globalOf(roles, [
    ...steps,
    dating.message("P910", "p", "r", isSilent ? Infinity : 9),
    dating.message("P911", "r", "q", 9),
    dating.wait("W912", "q"),
    dating.message("P913", "q", "p", 9),
  ]);
  if (givesUp(global) || allSteps(steps).length > MAX_STEPS) return undefined;
  const callees = calleesIn(global.steps).map((each) => globalOf(each.roles, each.steps, each));
  const isRefused = [global, ...callees].some((each) => checkGlobal(each).length > 0);
  if (isRefused || isBlurred(global) || dating.hasImpossibleDate(steps)) return undefined;
  const ends = await run.play(global, params);
  const timeouts = ends.filter(({ error }) => error?.code === "Timeout");
  const isAtEnd = timeouts.some(({ error }) => error?.where.step === "P910");
  const wrong = isSilent ? timeouts.filter(({ epoch }) => epoch > limit) : timeouts;
  return {
    global,
    faults: wrong.map(
      ({ epoch, error }) => `seed ${seed}: ${global.session}: at ${epoch}: ${error?.message}`,
    ),
    hasReachedEnd: isSilent ? isAtEnd : ends.every(({ error }) => error === undefined),
  };
}

/** A bound in epochs on all steps one after the other, without their dates. */
function lengthOf(steps: List): number {
  const lengths = steps.map((step) => {
    if (step.verb === "call") return lengthOf(step.callee.steps);
    const inside = lengthOf(partsOf(step).flatMap((part) => part.steps));
    return step.verb === "rec" ? 8 * inside : inside + ("epochs" in step ? 160 : 10);
  });
  return lengths.reduce((sum, each) => sum + each, 0);
}

it.for([
  ["no wait ends while every author answers at once or at the last moment", false],
  ["a silent author is noticed soon after the dates before its step", true],
] as const)("%s", { timeout: 1e9 }, async ([, isSilent]) => {
  const outcomes: Outcome[] = [];
  for (let seed = first; seed < first + count; seed += 1)
    outcomes.push(...[(await play(seed, isSilent)) ?? []].flat());
  expect(outcomes.flatMap(({ faults }) => faults)).toEqual([]);
  const played = outcomes
    .filter(({ hasReachedEnd }) => hasReachedEnd)
    .flatMap(({ global }) => allSteps(global.steps))
    .filter(({ label }) => label !== "W912")
    .flatMap((step) => [
      step.verb,
      ...("interrupts" in step ? ["interrupt"] : []),
      ...("until" in step ? [`dated ${"onTimeout" in step ? "optional" : step.verb}`] : []),
    ]);
  const dated = ["dated wait", "dated send", "dated broadcast", "dated optional"];
  expect([...new Set(played)]).toEqual(
    expect.arrayContaining([...dated, "interrupt", "choice", "rec", "call"]),
  );
});
