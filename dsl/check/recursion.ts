/** The rules of loops (C17): each has a bound and an exit, and every step is reachable. */
import { knowledgeIn } from "../model/knowledge.ts";
import { canBeAmount } from "../model/amount.ts";
import { amountText } from "../model/code.ts";
import { UNTIL_CANCELLED } from "../model/stream.ts";
import { allSteps, goesOn } from "../model/global.ts";
import type { GlobalStep, Rec, Steps } from "../model/global.ts";
import { problemAt } from "./problem.ts";
import type { Fault, Problem } from "./problem.ts";

export const recursionRules = Object.freeze({
  AURA1401: {
    rule: "C17",
    title: "An again step names an enclosing recursion.",
    explanation: "Move it inside the recursion, or correct the name.",
  },
  AURA1402: {
    rule: "C17",
    title: "A recursion takes a step before repeating.",
    explanation: "Unguarded recursion would loop without any event. Add a step before again.",
  },
  AURA1403: {
    rule: "C17",
    title: "Nothing follows again or abort.",
    explanation: "The step is unreachable. Remove it, or move it earlier.",
  },
  AURA1404: {
    rule: "C17",
    title: "A recursion has a bound.",
    explanation:
      "The bound guarantees termination. Set atMost to a positive integer or the name of a " +
      "numeric parameter.",
  },
  AURA1405: {
    rule: "C17",
    title: "A recursion's name is not reused.",
    explanation:
      "Inside a recursion, its name starts the next iteration, so a step or nested recursion " +
      "of that name is ambiguous. Rename one.",
  },
  AURA1406: {
    rule: "C17",
    title: "An again step does not leave a parallel block.",
    explanation:
      "The other blocks would be left unfinished. Move the recursion inside the block, or put " +
      "again after the parallel.",
  },
  AURA1407: {
    rule: "C17",
    title: "Every step is reachable.",
    explanation:
      "Every path before this step repeats or aborts. Let one continue, or remove the step.",
  },
  AURA1408: {
    rule: "knowledge",
    title: "The last option names values produced in the recursion.",
    explanation:
      "Only the values named in last carry over to the next iteration, and an action can read " +
      "last only in a rec that declares it. Each name must be the " +
      "label of a step in the recursion that produces a value.",
  },
  AURA1409: {
    rule: "C17",
    title: "A recursion has an exit, or is declared to run until cancelled.",
    explanation:
      "Every path repeats until atMost aborts the session, so no device ever returns. Add a " +
      "choice with a branch that does not repeat, or write until: 'cancelled' in place of atMost.",
  },
} as const);

/**
 * Checks each loop's bound, exit and `last` option. The session type's parser has already checked
 * jumps and reachability.
 */
export function checkRecursion<Code>(steps: Steps<Code>): readonly Problem<Code>[] {
  return allSteps(steps).flatMap((step) => {
    if (step.verb !== "rec") return [];
    const faults = [...boundFaults<Code>(step.atMost), ...exitFaults(step), ...lastFaults(step)];
    return faults.map((fault) => problemAt(step, fault));
  });
}

function boundFaults<Code>(atMost: unknown): readonly Fault<Code>[] {
  if (canBeAmount(atMost, 1)) return [];
  const what = `atMost is ${amountText(atMost)}, which is not a valid number of iterations`;
  const todo = "Give a positive integer, or the name of a parameter";
  return [{ code: "AURA1404", what, todo }];
}

function exitFaults<Code>(rec: Rec<Code>): readonly Fault<Code>[] {
  if (rec.atMost === UNTIL_CANCELLED || !isEndless(rec)) return [];
  const what = `the session never leaves the recursion '${rec.label}'`;
  const todo = "Write until: 'cancelled' in place of atMost, or add a branch that does not repeat";
  return [{ code: "AURA1409", what, todo }];
}

/**
 * Returns whether no path leaves the loop, whether by reaching its end, by an abort or by a jump to
 * an enclosing loop.
 */
export function isEndless<Code>(rec: Rec<Code>): boolean {
  const all = allSteps([rec]);
  const innerLoops = new Set(all.flatMap(({ verb, label }) => (verb === "rec" ? label : [])));
  const leaves = ({ verb, label }: GlobalStep<Code>): boolean =>
    verb === "abort" || (verb === "again" && !innerLoops.has(label));
  return !goesOn(rec) && !all.some(leaves);
}

/**
 * Checks a loop's `last`, which names the values that the next iteration reads. Each must come from
 * a step in the loop, on a path that leads to `again`.
 */
function lastFaults<Code>({ label, last = [], steps }: Rec<Code>): readonly Fault<Code>[] {
  const all = allSteps(steps);
  const known = new Set(all.filter(definesValue).map((step) => step.label));
  const { before } = knowledgeIn({ roles: {}, steps });
  const jumps = all.filter((step) => step.verb === "again" && step.label === label);
  const knownAtJumps = jumps.map((again) => before.get(again));
  return last.flatMap((name): readonly Fault<Code>[] => {
    if (!known.has(name)) {
      const what = `last names '${name}', which is not a step with a value in 'rec ${label}'`;
      return [{ code: "AURA1408", what, todo: "Name a step in the loop that produces a value" }];
    }
    if (knownAtJumps.length === 0 || knownAtJumps.some((facts) => facts?.has(name) === true))
      return [];
    const what = `last names '${name}', which is not available where 'rec ${label}' repeats`;
    return [
      {
        code: "AURA1408",
        what,
        todo: "Name a step on the path that leads to again",
      },
    ];
  });
}

/** Returns whether a step defines a value under its label. */
function definesValue<Code>(step: GlobalStep<Code>): boolean {
  const valuelessVerbs = ["wait", "choice", "rec", "again", "parallel", "abort"];
  return !valuelessVerbs.includes(step.verb);
}
