/**
 * The advice for a shared function, one that every device runs, that reads a value on which devices
 * may not agree. Each remedy rests on an assumption or gives up some secrecy or trust, and says so.
 */
import { isDated } from "../../dsl/model/dates.ts";
import { allSteps, canBeMissing, partsOf } from "../../dsl/model/global.ts";
import type { GlobalStep, Steps } from "../../dsl/model/global.ts";

type Step = GlobalStep<unknown>;

/** The advice for a function that uses a clock, randomness or other state of its device. */
export const nondeterminismAdvice =
  "Compute it from params and Agreed values, with commit-reveal for randomness, or let one role broadcast it, which the others must then trust";

/**
 * Returns the advice for reading `name`, a step's label or a private field of the context.
 * @param reader the step that reads it, if it does so directly and not through `last`
 */
export function readAdvice(name: string, steps: Steps<unknown>, reader?: Step): string {
  const source = allSteps(steps).find(({ label }) => label === name);
  if (source?.verb === "collect") return quorumAdvice(source, steps, reader);
  if (source === undefined && /^[A-Z]/.test(name)) return "Read the label of an earlier step";
  const broadcast = `let a role that knows '${name}' broadcast what is needed, which every role then learns and must trust`;
  if (reader?.verb === "call")
    return `Pass it in the call's inputs, which stay on one device, or ${broadcast}`;
  if (reader?.verb === "local")
    return `Put this step at a role that knows '${name}', or ${broadcast}`;
  return `Read only Agreed values, or ${broadcast}`;
}

/**
 * Offers `combines` and `pins` for a collect of which devices may hold different quorums. A new step
 * goes right after the collect, because a later place may be outside its branch, race block or stream.
 */
function quorumAdvice(collect: Step, steps: Steps<unknown>, reader: Step | undefined): string {
  const { label } = collect;
  const pin = `a broadcast with pins: "${label}", whose sender chooses which contributions count`;
  const follow = `a step right after '${label}'`;
  // A collect that can end without its quorum cannot be combined.
  if (canBeMissing(collect)) return `Read ${follow} instead: ${pin}`;
  const assumption = "if every quorum gives the same value";
  const canCombine =
    reader?.verb === "local" && reader.combines === undefined && follows(reader, collect, steps);
  return canCombine
    ? `Add combines: "${label}" ${assumption}, or read ${follow} instead: ${pin}`
    : `Read ${follow} instead: a local step at everyone with combines: "${label}" ${assumption}, or ${pin}`;
}

/** Returns whether `later` is among or inside the steps that follow `earlier` in its own sequence. */
function follows(later: Step, earlier: Step, steps: Steps<unknown>): boolean {
  const at = steps.indexOf(earlier);
  if (at >= 0) return allSteps(steps.slice(at + 1)).includes(later);
  return steps.flatMap(partsOf).some((part) => follows(later, earlier, part.steps));
}

/**
 * Suggests `failover` if the step labelled `name` is an optional broadcast by one selected member.
 * Devices can disagree on whether such a message was in time. With `failover` a majority decides
 * that, so shared functions may read it. The vote needs a `within`, so a step with a date has none.
 */
export function failoverAdvice(name: string, steps: Steps<unknown>): string | undefined {
  const step = allSteps(steps).find(({ label }) => label === name);
  if (step?.verb !== "broadcast" || step.only === undefined || isDated(step)) return undefined;
  if (step.onTimeout === undefined || step.failover !== undefined) return undefined;
  return `Give '${step.label}' the option failover: true, so that a majority of '${step.by}' decides whether it counts`;
}
