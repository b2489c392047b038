/**
 * Computes which values a function shared by several roles receives. Each script lists their
 * labels, so that no device passes more than the others have.
 */
import type { GlobalStep } from "../model/global.ts";
import { agreedBy, knownTo } from "../model/knowledge.ts";
import type { Env } from "./unfold.ts";

export interface Given {
  /** The labels of the values that the function receives. */
  readonly given: readonly string[];
}

/**
 * Returns the labels of the agreed values that all roles know before `step`, for a function whose
 * result must be the same everywhere. For a call, only the roles that take part count.
 */
export function agreedAt<Code>(step: GlobalStep<Code>, env: Env<Code>): Given {
  return labelsGivenAt(agreedBy, step, env);
}

/**
 * Returns the labels of the values, including views, that all roles know before `step`, for an
 * `accept` that each receiver runs on its own.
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
  const who = "callee" in step ? Object.values(step.roles) : Object.keys(global.roles);
  return { given: Object.freeze(labelsOf(who, known)) };
}
