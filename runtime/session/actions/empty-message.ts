/**
 * Empty messages, which have no schema. Their sender may pass an action, which controls only when
 * the message is sent.
 */
import { isPassed } from "../../../dsl/model/contract.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { hasPassedSteps, cachedNodeTest } from "../../monitor/local-types.ts";

/**
 * Recognises the schema `nothing` by its shape, so that one from another copy of this package
 * matches too.
 */
export function isEmptyEvent({ schema }: AnyEvent): boolean {
  const entries: unknown = Reflect.get(schema, "entries");
  return Reflect.get(schema, "type") === "strict_object" && Object.keys(entries ?? {}).length === 0;
}

/**
 * Recognises the write of an empty message. Scripts do not mark it: the generator emits an event
 * named after the step, with the payload `() => ({})`.
 */
function isEmptyWrite(node: ScriptNode): boolean {
  if (node.instruction !== "WriteToLedger") return false;
  const { label, event, payload } = node;
  return event.name === label && payload.length === 0 && isEmptyEvent(event);
}

/**
 * Checks whether the role may pass an action for this node, but need not. If the same label
 * requires an action in another branch or version, the action belongs there.
 * @param scripts the role's script, in each version
 */
export function takesOptionalAction(node: ScriptNode, scripts: readonly Script[]): boolean {
  const needsAction = (other: ScriptNode): boolean =>
    other.label === node.label && Object.values(other).some(isPassed);
  return isEmptyWrite(node) && !scripts.some((each) => scriptFacts(each).nodes.some(needsAction));
}

const hasEmptyWrite = /* @__PURE__ */ cachedNodeTest(isEmptyWrite);

/** Checks whether a role can pass any action to these scripts, and so also an `undo`. */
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
