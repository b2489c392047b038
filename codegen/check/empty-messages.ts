/**
 * Warns of empty messages that look like a decision, such as an optional `Cancel`, but are always
 * sent (AURA1631). A message without a payload needs no action, so unless the role passes one, it
 * is sent as soon as its step is reached.
 */
import { allSteps, isEventStep, ownerOf, partsOf } from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Steps } from "../../dsl/model/global.ts";
import { isRace } from "../../dsl/model/races.ts";
import type { SourceCode } from "../read/source.ts";
import type { Risk } from "./risks.ts";

/**
 * An empty message that is always sent but probably not meant to be, with the consequence for the
 * warning's text.
 */
interface Suspect {
  readonly step: GlobalStep<SourceCode>;
  /** The clause that ends the warning, and says why always sending the message is surprising. */
  readonly effect: string;
}

export function emptyMessageRisks({ steps }: GlobalType<SourceCode>): readonly Risk[] {
  return [...optionalSteps(steps), ...instantRaceWinners(steps)].flatMap(
    ({ step, effect }): Risk | [] => {
      if (!isEventStep(step) || step.payload.isEmpty !== true) return [];
      return {
        code: "AURA1631",
        step,
        what: `the message is empty, so without an action '${step.by}' always sends it at once, ${effect}`,
        todo: `Give it a schema, which makes the action required. Or pass ask or a function for '${step.label}', and write // @allow AURA1631 in its options`,
      };
    },
  );
}

/**
 * Returns the optional steps. One that directly follows a `local` or `wait` of its sender is
 * exempt, because the duration of that step decides whether the message is in time.
 */
function optionalSteps(steps: Steps<SourceCode>): readonly Suspect[] {
  const inner = allSteps(steps).flatMap((step) => partsOf(step).map((part) => part.steps));
  return [steps, ...inner].flatMap((list) =>
    list.flatMap((step, index) => {
      const before = list[index - 1];
      const isDelayedBySender =
        (before?.verb === "local" || before?.verb === "wait") && before.at === ownerOf(step);
      return "onTimeout" in step && !isDelayedBySender
        ? { step, effect: "although it is optional" }
        : [];
    }),
  );
}

/**
 * Returns the empty messages that would win a race at once. Each is the first step of a block whose
 * other steps wait for nobody's decision: they are all required empty messages, or all replies by
 * the race's arbiter (the role that records the winner).
 */
function instantRaceWinners(all: Steps<SourceCode>): readonly Suspect[] {
  const isRequiredEmpty = (step: GlobalStep<SourceCode>): boolean =>
    isEventStep(step) && step.payload.isEmpty === true && step.onTimeout === undefined;
  return allSteps(all)
    .filter(isRace)
    .flatMap(({ blocks, first: arbiter }) =>
      blocks.flatMap(({ steps: [first, ...rest] }) => {
        if (first === undefined || !isRequiredEmpty(first)) return [];
        const hasOnlyArbiterReplies =
          ownerOf(first) !== arbiter && rest.every((step) => ownerOf(step) === arbiter);
        return hasOnlyArbiterReplies || rest.every(isRequiredEmpty) ? first : [];
      }),
    )
    .map((step) => ({ step, effect: "and its block ends the race" }));
}
