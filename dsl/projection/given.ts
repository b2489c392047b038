/** What everyone's functions are given: it stands in each script, so that no device gives more. */
import type { GlobalStep } from "../model/global.ts";
import { agreedBy, knownTo } from "../model/knowledge.ts";
import type { Env } from "./unfold.ts";

export interface Given {
  /** Labels of facts. */
  readonly given: readonly string[];
}

/** What all agree on when they come to `step`: everyone computes it alike; of a call, who plays in it. */
export function agreedAt<Code>(step: GlobalStep<Code>, env: Env<Code>): Given {
  return given(agreedBy, step, env);
}

/** What all know when they come to `step`: everyone judges it for itself. */
export function commonAt<Code>(step: GlobalStep<Code>, env: Env<Code>): Given {
  return given(knownTo, step, env);
}

function given<Code>(
  labelsOf: typeof knownTo,
  step: GlobalStep<Code>,
  { global, knowledge }: Env<Code>,
): Given {
  const known = knowledge.before.get(step) ?? new Map();
  const who = "callee" in step ? Object.values(step.roles) : Object.keys(global.roles);
  return { given: Object.freeze(labelsOf(who, known)) };
}
