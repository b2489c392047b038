/**
 * Helps the model checker with a sub-protocol call that has the option `each`. Such a call runs one
 * nested session for each member of a family, which is a role played by several devices.
 */
import { membersOf } from "../event/session.ts";
import { amountsOf } from "../interpreter/amount.ts";
import { nodeOf } from "../interpreter/frames.ts";
import type { InterpreterState } from "../interpreter/instruction.ts";

/**
 * The quorum for which the caller of a call with `each` waits, if it takes part in all the nested
 * sessions.
 */
export interface CallQuorum {
  /** The number of nested sessions that must complete. */
  readonly need: number;
  /** True if the caller continues without the quorum, instead of failing. */
  readonly isOptional: boolean;
}

/**
 * Returns the family of the current call with `each`, and the members whose sessions `self` takes
 * part in: only its own if it is a member, and otherwise all. Returns `undefined` at any other
 * step.
 */
export function membersCalled(state: InterpreterState, self: string) {
  const node = nodeOf(state.frames);
  const family = node?.instruction === "RunSubProtocol" ? node.each : undefined;
  if (family === undefined) return undefined;
  const isMember = family === state.script.role;
  return { family, members: isMember ? [self] : membersOf(state.session.participants, family) };
}

/**
 * Returns the quorum of the current call, or `undefined` unless the role is collecting the sessions
 * of a call with `each`.
 */
export function callQuorum(state: InterpreterState): CallQuorum | undefined {
  const node = nodeOf(state.frames);
  if (node?.instruction !== "RunSubProtocol" || node.atLeast === undefined) return undefined;
  const amounts = amountsOf(node, state.session, 0);
  const need = "what" in amounts ? Infinity : amounts.atLeast;
  return { need, isOptional: node.onTimeout !== undefined };
}
