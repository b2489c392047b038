/**
 * Reports steps whose deadline a receiver cannot compute (AURA1607, under the timing rule C11).
 *
 * A step without its own `within` uses the default timeout from the choreography's header. That
 * timeout counts from when the step's author (its sender) can act, so each receiver extends its
 * wait by a delay for the earlier steps. The delay is unknown if it depends, for example, on a
 * callee's params.
 */
import type { Delays } from "../delay/delays.ts";
import { allSteps } from "../model/global.ts";
import type { Steps } from "../model/global.ts";
import { problemAt } from "./problem.ts";
import type { Problem } from "./problem.ts";

export function checkDelays<Code>(
  steps: Steps<Code>,
  delays: Delays<Code>,
): readonly Problem<Code>[] {
  const uncomputable = delays.all.filter(({ span }) => span.toDelay() === undefined);
  return allSteps(steps).flatMap((step) => {
    // A delay's `path` lists the calls that lead to its step, and then the step. So a delay inside
    // a callee is reported at the outermost call.
    const found = uncomputable.find(({ path }) => path[0] === step.label);
    if (found === undefined || !("isHeadWithin" in step || "callee" in step)) return [];
    const { path, role, span } = found;
    const name = `'${path.at(-1)}'${path.length > 1 ? ` in '${step.label}'` : ""}`;
    const what = `'${role}' cannot compute when the author of ${name} can act, which is when the header's within starts`;
    const todo =
      span.dates.length > 0
        ? `Only the roles of a call can compute its dates, so give '${role}' a role in that call and end it with a broadcast, or do not send ${name} to '${role}'`
        : `Give ${name} its own within`;
    return problemAt<Code>(step, { code: "AURA1607", what, todo, role });
  });
}
