/**
 * Warns of empty messages that look like their sender's decision, but are always sent at once
 * unless the role passes an action (AURA1631).
 */
import { allSteps, isEventStep, ownerOf, partsOf } from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Steps } from "../../dsl/model/global.ts";
import { isRace } from "../../dsl/model/races.ts";
import type { SourceCode } from "../read/source.ts";
import type { Risk } from "./risks.ts";

/**
 * A step that is probably not meant to happen unconditionally, with the consequence for the
 * warning's text.
 */
interface Suspect {
  readonly step: GlobalStep<SourceCode>;
  readonly effect: string;
}

export function emptyMessageRisks({ steps }: GlobalType<SourceCode>): readonly Risk[] {
  return [...optionalSteps(steps), ...wholeBlocks(steps)].flatMap(({ step, effect }): Risk | [] => {
    if (!isEventStep(step) || step.payload.isEmpty !== true) return [];
    return {
      code: "AURA1631",
      step,
      what: `the message is empty, so without an action '${step.by}' always sends it at once, ${effect}`,
      todo: `Give it a schema, which makes the action required. Or pass ask or a function for '${step.label}', and write // @allow AURA1631 in its options`,
    };
  });
}

/**
 * Returns the optional steps, except those right after a `local` or `wait` of their sender, which
 * then decides whether the message is in time.
 */
function optionalSteps(steps: Steps<SourceCode>): readonly Suspect[] {
  const inner = allSteps(steps).flatMap((step) => partsOf(step).map((part) => part.steps));
  return [steps, ...inner].flatMap((list) =>
    list.flatMap((step, index) => {
      const before = list[index - 1];
      const isHeld =
        (before?.verb === "local" || before?.verb === "wait") && before.at === ownerOf(step);
      return "onTimeout" in step && !isHeld ? { step, effect: "although it is optional" } : [];
    }),
  );
}

/**
 * Returns the empty messages that would win a race at once: each opens a block that otherwise has
 * only required empty messages, or only steps of the arbiter.
 */
function wholeBlocks(all: Steps<SourceCode>): readonly Suspect[] {
  const isEmpty = (step: GlobalStep<SourceCode>): boolean =>
    isEventStep(step) && step.payload.isEmpty === true && step.onTimeout === undefined;
  return allSteps(all)
    .filter(isRace)
    .flatMap(({ blocks, first: arbiter }) =>
      blocks.flatMap(({ steps: [first, ...rest] }) => {
        if (first === undefined || !isEmpty(first)) return [];
        const isAnswered =
          ownerOf(first) !== arbiter && rest.every((step) => ownerOf(step) === arbiter);
        return isAnswered || rest.every(isEmpty) ? first : [];
      }),
    )
    .map((step) => ({ step, effect: "and its block ends the race" }));
}
