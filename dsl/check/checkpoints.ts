/**
 * The rules of `checkpointEvery`. A loop with that option runs in segments, each a nested session,
 * so that a role that resumes replays only the current one.
 */
import { allSteps } from "../model/global.ts";
import type { GlobalType, Steps } from "../model/global.ts";
import { planStreams } from "../projection/streams.ts";
import { problemAt } from "./problem.ts";
import type { Problem } from "./problem.ts";

export const checkpointRules = /* @__PURE__ */ Object.freeze({
  AURA1413: {
    rule: "checkpoint",
    title: "The checkpointEvery option is a number literal from 1 to 1000.",
    explanation:
      "All devices must end a segment after the same iteration, so the number is written into " +
      "the scripts. A longer segment would save little, and could exceed a session's limit on events.",
  },
  AURA1414: {
    rule: "checkpoint",
    title: "A loop with checkpoints can run in segments.",
    explanation:
      "After each checkpoint, the loop and the steps that follow it continue in a new session. " +
      "Every role must know where a segment ends, and no step may need the events of an earlier " +
      "one. Most loops that break this rule can run in a choreography of their own, which this one calls.",
  },
  AURA1415: {
    rule: "checkpoint",
    title: "A bounded loop with checkpoints does not rebuild state on device.",
    explanation:
      "A role that resumes skips the iterations before its checkpoint, so the state that their " +
      "actions left on device would be missing. Carry such state in last, and write " +
      "rerun: false in the header.",
  },
} as const);

const MAX_LENGTH = 1000;

/** The error for a `checkpointEvery` that is not a valid number. */
export const invalidLength = /* @__PURE__ */ Object.freeze({
  code: "AURA1413",
  what: `checkpointEvery is not a number literal from 1 to ${MAX_LENGTH}`,
  todo: "Write one, such as 8",
} as const);

export function checkCheckpointLengths<Code>(steps: Steps<Code>): readonly Problem<Code>[] {
  return allSteps(steps).flatMap((step) => {
    if (step.verb !== "rec") return [];
    const { checkpointEvery: length = 1 } = step;
    const isValid = Number.isInteger(length) && length >= 1 && length <= MAX_LENGTH;
    return isValid ? [] : problemAt<Code>(step, invalidLength);
  });
}

/** Reports the loops with `checkpointEvery` that cannot run in segments. `global` must be otherwise valid. */
export function checkSegments<Code>(global: GlobalType<Code>): readonly Problem<Code>[] {
  if (!allSteps(global.steps).some((step) => "checkpointEvery" in step)) return [];
  return planStreams(global).obstacles.flatMap(({ rec, what, todo }) =>
    rec.checkpointEvery === undefined
      ? []
      : problemAt<Code>(rec, {
          code: "AURA1414",
          what: `the loop cannot have checkpoints, because ${what}`,
          todo: `${todo}. Or remove checkpointEvery`,
        }),
  );
}
