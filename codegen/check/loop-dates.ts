/**
 * Warns of a loop with side effects that sleeps until the same date in every iteration (AURA1633).
 * Only the first iteration really sleeps. After that the date has passed, and the side effects
 * repeat without a pause.
 */
import { allSteps } from "../../dsl/model/global.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { stepsBeforeAgain } from "./commits.ts";
import { readsOf } from "../read/reads.ts";
import type { SourceCode } from "../read/source.ts";
import type { Risk } from "./risks.ts";

export function loopDateRisks({ steps }: GlobalType<SourceCode>): readonly Risk[] {
  const loops = allSteps(steps).filter((step) => step.verb === "rec");
  return allSteps(steps).flatMap((step): Risk | [] => {
    if (step.verb !== "wait" || step.until === undefined) return [];
    const loop = loops.findLast((each) => allSteps(each.steps).includes(step));
    if (loop === undefined) return [];
    const repeated = stepsBeforeAgain(loop.steps, [loop.label], false);
    const effect = repeated.find((each) => "once" in each || "undo" in each);
    if (effect === undefined || !repeated.includes(step)) return [];
    const { names, whole } = readsOf(step.until);
    const changing = ["turn", "last", ...allSteps(loop.steps).map(({ label }) => label)];
    if (whole || changing.some((name) => names.has(name))) return [];
    return {
      code: "AURA1633",
      step,
      what: `its date is the same in every iteration of '${loop.label}', so once it has passed, '${effect.label}' repeats without a pause`,
      todo: "Compute the date from turn, or from a message of the iteration",
    };
  });
}
