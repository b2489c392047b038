/**
 * Generic traversal of a script's control flow, without running it. A walker is a table with a case
 * for each instruction and no default, so a new instruction is a compile error in every walker.
 */
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import type { RaceNode, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";

/** A race is written as a `Fork`, but its control flow differs, so it has a case of its own. */
type Kind = ScriptNode["instruction"] | "Race";

export type NodeOf<K extends Kind> = K extends "Race"
  ? RaceNode
  : Extract<ScriptNode, { readonly instruction: K }>;

/**
 * A walker: one handler per kind of node. The handler of a branch, loop, fork, race or call decides
 * whether and how to walk the steps inside it.
 */
export type Cases<State, Result = State> = {
  readonly [K in Kind]: (node: NodeOf<K>, state: State) => Result;
};

/** Calls the walker's handler for one node. */
export function visit<State, Result>(
  node: ScriptNode,
  state: State,
  cases: Cases<State, Result>,
): Result {
  return caseOf(cases, isRaceNode(node) ? "Race" : node.instruction)(node, state);
}

/** Passes a state through the nodes of a list, from the first to the last. */
export function fold<State>(body: ScriptBody, before: NoInfer<State>, cases: Cases<State>): State {
  return body.reduce((state, node) => visit(node, state, cases), before);
}

/**
 * Passes a state through the nodes of a list from the last to the first, so that each handler gets
 * a summary of the steps after its node.
 */
export function foldBack<State>(
  body: ScriptBody,
  after: NoInfer<State>,
  cases: Cases<State>,
): State {
  return body.reduceRight((state, node) => visit(node, state, cases), after);
}

/** A handler that leaves the state unchanged. */
export function skip<State>(_: ScriptNode, state: State): State {
  return state;
}

function caseOf<State, Result, K extends Kind>(
  cases: Cases<State, Result>,
  kind: K,
): (node: NodeOf<K>, state: State) => Result {
  return cases[kind];
}
