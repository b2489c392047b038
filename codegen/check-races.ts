/** Finds blocks of a race that time out, or win, when their author would not expect it. */
import { amountText, numberOf } from "../dsl/code.ts";
import { allSteps, canBeMissing, isEventStep, partsOf } from "../dsl/global.ts";
import type { Branch, GlobalType, Race, Steps } from "../dsl/global.ts";
import { isRace } from "../dsl/races.ts";
import type { Risk } from "./risks.ts";

export function raceRisks({ steps }: GlobalType<unknown>): readonly Risk[] {
  return allSteps(steps)
    .filter(isRace)
    .flatMap((race) =>
      race.blocks.flatMap((block) => [...earlyTimeouts(block, race), ...optionalEnd(block)]),
    );
}

/** A step's own `within` is taken to be meant. */
function earlyTimeouts({ steps }: Branch<unknown>, { blocks }: Race<unknown>): readonly Risk[] {
  const waits = allSteps(
    blocks.flatMap((other) => (other.steps === steps ? [] : other.steps)),
  ).filter((step) => step.verb === "wait");
  return firstSteps(steps).flatMap((step): Risk | [] => {
    if (!isEventStep(step) || step.isHeadWithin !== true || canBeMissing(step)) return [];
    const within = numberOf(step.within) ?? Infinity;
    const wait = waits.find(({ epochs }) => (numberOf(epochs) ?? 0) > within);
    if (wait === undefined) return [];
    return {
      code: "AURA1324",
      step,
      what: `its block loses after the head's within of ${amountText(step.within)}, although '${wait.label}' waits for ${amountText(wait.epochs)}`,
      todo: "Give it a within of its own, as long as the other blocks can take",
    };
  });
}

function firstSteps([first]: Steps<unknown>): Steps<unknown> {
  return first === undefined
    ? []
    : [first, ...partsOf(first).flatMap((part) => firstSteps(part.steps))];
}

function optionalEnd({ steps }: Branch<unknown>): readonly Risk[] {
  return steps
    .filter(
      (step, at) =>
        (at === 0 || at === steps.length - 1) && canBeMissing(step) && !("atLeast" in step),
    )
    .map((step) => ({
      code: "AURA1325",
      step,
      what: "the step is optional, so its block can win the race without it",
      todo: "Make it required: its block then loses if it times out",
    }));
}
