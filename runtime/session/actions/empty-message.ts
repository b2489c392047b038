/** A message without a schema. Its role may pass an action, which decides only when it is sent. */
import { isPassed } from "../../../dsl/model/contract.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { hasPassedSteps, having } from "../../monitor/local-types.ts";

/** By the shape of the schema `nothing`, so that it also holds for another copy of this package. */
export function isEmptyEvent({ schema }: AnyEvent): boolean {
  const entries: unknown = Reflect.get(schema, "entries");
  return Reflect.get(schema, "type") === "strict_object" && Object.keys(entries ?? {}).length === 0;
}

/** Scripts have no mark for it: the generator writes an event named after the step, and `() => ({})`. */
function isEmptyWrite(node: ScriptNode): boolean {
  if (node.instruction !== "WriteToLedger") return false;
  const { label, event, payload } = node;
  return event.name === label && payload.length === 0 && isEmptyEvent(event);
}

/**
 * Whether the role may pass an action for this node, but need not. If the label needs one in another branch or version,
 * the action belongs there.
 *
 * @param scripts the role's script, in each version
 */
export function takesOptionalAction(node: ScriptNode, scripts: readonly Script[]): boolean {
  const needsAction = (other: ScriptNode): boolean =>
    other.label === node.label && Object.values(other).some(isPassed);
  return isEmptyWrite(node) && !scripts.some((each) => scriptFacts(each).nodes.some(needsAction));
}

const hasEmptyWrite = /* @__PURE__ */ having(isEmptyWrite);

/** Whether a role can pass any action to these scripts, and so an `undo`. */
export function takesActions(scripts: readonly Script[]): boolean {
  return hasPassedSteps(scripts) || scripts.some(hasEmptyWrite);
}

/** Marks an action whose answer goes to its `undo` and to `onOrphan`, but not into the message. */
export function forEmptyMessage<Run extends object>(run: Run): Run {
  return Object.assign(run, { isForEmptyMessage: true });
}

export function isForEmptyMessage(action: object): boolean {
  return "isForEmptyMessage" in action;
}
