/** Finds the streams whose end would undo or report the side effects of earlier iterations. */
import { isCommitPoint, stepsWithin } from "../dsl/check/commits.ts";
import { allSteps } from "../dsl/global.ts";
import type { GlobalType } from "../dsl/global.ts";
import { UNTIL_CANCELLED } from "../dsl/stream.ts";
import type { SourceCode } from "./read/source.ts";
import type { Risk } from "./risks.ts";

export function commitRisks({ steps }: GlobalType<SourceCode>): readonly Risk[] {
  return allSteps(steps).flatMap((step): readonly Risk[] => {
    if (step.verb !== "rec" || step.atMost !== UNTIL_CANCELLED) return [];
    const inside = stepsWithin(step.steps);
    const effect = inside.find((each) => "once" in each || "undo" in each);
    if (effect === undefined || inside.some(isCommitPoint)) return [];
    const what = `the stream has no commit point, so a cancellation or failure undoes or reports '${effect.label}' of earlier iterations too`;
    return [
      {
        code: "AURA1431",
        step,
        what,
        todo: "Give the message that completes an iteration commits: true",
      },
    ];
  });
}
