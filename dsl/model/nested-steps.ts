/** A query that is not in `global.ts`, because all exports of that file are public. */
import { allSteps, calleesIn } from "./global.ts";
import type { Steps } from "./global.ts";

/** Returns all of `steps`, including nested steps and those of their callees. */
export function stepsWithin(steps: Steps<unknown>): Steps<unknown> {
  return [steps, ...calleesIn(steps).map((callee) => callee.steps)].flatMap(allSteps);
}
