/**
 * Computes the arguments of a function that several roles run. Each role may know different earlier
 * values, so the function receives only those that all of them know. Each script lists their labels
 * in the field `given`.
 */
import type { GlobalStep } from "../model/global.ts";
import { agreedBy, knownTo } from "../model/knowledge.ts";
import type { Env } from "./unfold.ts";

export interface Given {
  /** The labels of the values that the function receives. */
  readonly given: readonly string[];
}

/**
 * Returns the labels of the agreed values (those that are the same on every device) that all roles
 * know before `step`, for a function whose result must be the same everywhere. For a call, only the
 * roles that take part count.
 */
export function agreedAt<Code>(step: GlobalStep<Code>, env: Env<Code>): Given {
  return labelsGivenAt(agreedBy, step, env);
}

/**
 * Returns the labels of all values that every role knows before `step`, for an `accept` that each
 * receiver runs on its own. Unlike `agreedAt`, it includes views: values that can differ between
 * devices, such as the first two of three votes.
 */
export function commonAt<Code>(step: GlobalStep<Code>, env: Env<Code>): Given {
  return labelsGivenAt(knownTo, step, env);
}

function labelsGivenAt<Code>(
  labelsOf: typeof knownTo,
  step: GlobalStep<Code>,
  { global, knowledge }: Env<Code>,
): Given {
  const known = knowledge.before.get(step) ?? new Map();
  const roles = "callee" in step ? Object.values(step.roles) : Object.keys(global.roles);
  return { given: Object.freeze(labelsOf(roles, known)) };
}
