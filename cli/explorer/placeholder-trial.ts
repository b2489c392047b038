/**
 * Lets the explorer run a protocol that has no actions or trial (a simulation fixture with params
 * and inputs) yet. The messages follow the protocol, but their payloads are empty.
 */
import { accepted } from "../../dsl/model/action.ts";
import type { AnyAmount } from "../../dsl/model/amount.ts";
import { allNodes, changedBody, isEventWait } from "../../dsl/projection/script.ts";
import type { Script, ScriptBranches, ScriptNode } from "../../dsl/projection/script.ts";
import { withoutSchemaCheck } from "../../runtime/simulator/edit.ts";
import { secondsOf } from "../../dsl/model/duration.ts";

/**
 * Returns the script with the author's functions replaced by placeholders, since those would need
 * params and inputs.
 */
export function withPlaceholders(written: Script): Script {
  const { params: _, dates: _dates, ...script } = written;
  return {
    ...script,
    steps: changedBody(script.steps, (body) =>
      body.map(withoutDate).map(withStubs).map(withEmptyUndo),
    ),
  };
}

/**
 * Removes a step's `until` date, which is computed from the params. A sleep then lasts 5 epochs,
 * and a deadline (`within`) 10.
 */
function withoutDate(node: ScriptNode): ScriptNode {
  if (!("until" in node)) return node;
  const { until: _, ...step } = node;
  if (step.instruction === "WaitEpochs") return { ...step, epochs: 5 };
  return step.within === undefined ? step : { ...step, within: 10 };
}

/**
 * Replaces a step's functions with stubs, its schema with one that accepts anything, and its
 * computed amounts with constants.
 */
function withStubs(node: ScriptNode): ScriptNode {
  if (isEventWait(node)) {
    const waits = { event: withoutSchemaCheck(node.event), accept: () => accepted };
    const within = constantOr(node.within, 10);
    return node.instruction === "AwaitThreshold"
      ? { ...node, ...waits, within, atLeast: constantOr(node.atLeast, 2) }
      : { ...node, ...waits, within };
  }
  switch (node.instruction) {
    case "WriteToLedger":
      return { ...node, event: withoutSchemaCheck(node.event), payload: () => ({}) };
    case "Compute":
      return { ...node, action: () => ({}) };
    case "Branch":
      return node.decide === undefined
        ? node
        : { ...node, decide: () => exitBranch(node.branches) };
    case "WaitEpochs":
      return { ...node, epochs: constantOr(node.epochs, 5) };
    case "Loop":
      return { ...node, atMost: constantOr(node.atMost, 2) };
    case "RunSubProtocol": {
      const { inputs: _, atLeast, within = 10, ...call } = node;
      const quorum =
        atLeast === undefined
          ? {}
          : { atLeast: constantOr(atLeast, 2), within: constantOr(within, 10) };
      return { ...call, ...quorum, script: withPlaceholders(node.script), params: () => ({}) };
    }
    default:
      return node;
  }
}

function withEmptyUndo(node: ScriptNode): ScriptNode {
  return "undo" in node ? { ...node, undo: () => undefined } : node;
}

/** Returns the amount if it is a constant, or `fallback` if it depends on the params. */
function constantOr(amount: AnyAmount, fallback: number): AnyAmount {
  return typeof amount === "number" || amount === "all" ? amount : (secondsOf(amount) ?? fallback);
}

/** Returns the first branch that does not repeat a loop, so that the placeholder run terminates. */
function exitBranch(branches: ScriptBranches): string {
  const names = Object.keys(branches);
  const isOut = (name: string): boolean =>
    allNodes(branches[name] ?? []).every(({ instruction }) => instruction !== "Again");
  return names.find(isOut) ?? names[0] ?? "";
}
