/**
 * Collects the absolute deadlines of a choreography: the `until` functions of its waits and
 * messages. Every role's script lists all of them, by name.
 */
import type { AnyAmount } from "./amount.ts";
import { codeKey } from "./code.ts";
import { allSteps, partsOf } from "./global.ts";
import type { AmountCode, GlobalStep, GlobalType, Rec, Steps } from "./global.ts";
import { agreedBy, knowledgeIn } from "./knowledge.ts";

/**
 * One entry of a script's `dates`: the function `until`, which computes the date of a step's
 * deadline or of the end of its sleep. Other roles need it too, to know how long they must wait for
 * a later step.
 */
export interface StepDate<Until = (context: never) => unknown, Most = AnyAmount> {
  readonly until: Until;
  /** The labels of the agreed values that `until` receives. */
  readonly agreed: readonly string[];
  /** The labels of the enclosing loops, outermost first. `atMost` is the bound of the innermost. */
  readonly loops?: readonly string[];
  readonly atMost?: Most;
}

export type DatedStep<Code> = GlobalStep<Code> & { readonly until: Code };

export function isDated<Code>(step: GlobalStep<Code>): step is DatedStep<Code> {
  return "until" in step;
}

/**
 * Returns the key of a step's date in a script's `dates`: the step's label, plus a number if an
 * earlier branch has the same label with a different `until`.
 */
export function dateName<Code>(step: DatedStep<Code>, steps: Steps<Code>): string {
  const functions = allSteps(steps)
    .filter((each) => each.label === step.label)
    .filter(isDated)
    .map(untilKey);
  const index = [...new Set(functions)].indexOf(untilKey(step));
  return index < 1 ? step.label : `${step.label} ${index + 1}`;
}

/**
 * Returns a key for comparing `until` functions. It uses their text, so that a loaded choreography
 * merges the same branches as its source does.
 */
function untilKey({ until }: DatedStep<unknown>): unknown {
  return typeof until === "function" ? String(until) : codeKey(until);
}

/**
 * Returns the `dates` field of a script: every step's `until`, by name, with the values that it may
 * read and the loops around it.
 */
export function datesOf<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
): Readonly<Record<string, StepDate<Code, AmountCode<Code>>>> {
  const dates: Record<string, StepDate<Code, AmountCode<Code>>> = {};
  const { before } = knowledgeIn(global);
  const add = (steps: Steps<Code>, loops: readonly Rec<Code>[]): void => {
    for (const step of steps) {
      for (const part of partsOf(step))
        add(part.steps, step.verb === "rec" ? [...loops, step] : loops);
      if (!isDated(step)) continue;
      const name = dateName(step, global.steps);
      const known = agreedBy(Object.keys(global.roles), before.get(step) ?? new Map());
      const innermost = loops.at(-1);
      dates[name] = {
        until: step.until,
        agreed: [...new Set([...(dates[name]?.agreed ?? []), ...known])],
        ...(innermost && { loops: loops.map(({ label }) => label), atMost: innermost.atMost }),
      };
    }
  };
  add(global.steps, []);
  return dates;
}
