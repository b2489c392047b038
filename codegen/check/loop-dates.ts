/**
 * Finds a loop with side effects that sleeps until the same date in every iteration (AURA1633).
 * Only the first iteration really sleeps. After that the date has passed, and the side effects
 * repeat without a pause.
 */
import { allSteps } from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Rec } from "../../dsl/model/global.ts";
import { stepsWithin } from "../../dsl/model/nested-steps.ts";
import { isRace } from "../../dsl/model/races.ts";
import { hasEffect, isCall } from "./flow.ts";
import { isCode } from "../read/option-text.ts";
import { stepsBeforeAgain } from "./commits.ts";
import { readsOf } from "../read/reads.ts";
import type { SourceCode } from "../read/source.ts";
import type { Risk } from "./risks.ts";

export function loopDateRisks({ steps }: GlobalType<SourceCode>): readonly Risk[] {
  const loops = allSteps(steps).filter((step) => step.verb === "rec");
  return allSteps(steps).flatMap((step): Risk | [] => {
    const loop = loops.findLast((each) => allSteps(each.steps).includes(step));
    if (loop === undefined || !hasFixedDate(step, loop)) return [];
    const repeated = stepsBeforeAgain(loop.steps, [loop.label], false);
    const effect = repeated.find((each) => hasEffect(each) && !isRival(each, step, loop));
    if (effect === undefined || !repeated.includes(step)) return [];
    const pauses = (each: GlobalStep<unknown>): boolean =>
      each.verb === "wait" && !hasFixedDate(each, loop) && !isRival(each, step, loop);
    if ([...repeated, ...stepsWithin(repeated.filter(isCall))].some(pauses)) return [];
    return {
      code: "AURA1633",
      step,
      what: `its date is the same in every iteration of '${loop.label}', so once it has passed, '${effect.label}' repeats without a pause`,
      todo: "Compute the date from turn, or from a message of the iteration",
    };
  });
}

function hasFixedDate(step: GlobalStep<unknown>, loop: Rec<SourceCode>): boolean {
  if (step.verb !== "wait" || !isCode(step.until)) return false;
  const { names, whole } = readsOf(step.until);
  const changing = ["turn", "last", ...allSteps(loop.steps).map(({ label }) => label)];
  return !whole && !changing.some((name) => names.has(name));
}

/** Returns whether `step` races against `wait`, and so loses once that date has passed, as a late bid does. */
function isRival(
  step: GlobalStep<unknown>,
  wait: GlobalStep<unknown>,
  loop: Rec<SourceCode>,
): boolean {
  return allSteps(loop.steps)
    .filter(isRace)
    .some(({ blocks }) => {
      const [own, other] = [step, wait].map((each) =>
        blocks.find((block) => allSteps<unknown>(block.steps).includes(each)),
      );
      return own !== undefined && other !== undefined && own !== other;
    });
}
