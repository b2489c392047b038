/**
 * Recognises empty messages, which a choreography declares without a payload schema. Their sender
 * needs no action (a function of the user), but may pass one. The message is then sent when that
 * action returns, and stays empty.
 */
import { isPassed } from "../../../dsl/model/contract.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Action } from "../../interpreter/instruction.ts";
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
function isEmptyPayload(label: string, event: AnyEvent, payload: Action): boolean {
  return event.name === label && payload.length === 0 && isEmptyEvent(event);
}

/** Checks whether a bound message has an action of the application, and not just the generator's empty payload. */
export function hasAction(label: string, event: AnyEvent, payload: Action): boolean {
  return isForEmptyMessage(payload) || !isEmptyPayload(label, event, payload);
}

function isEmptyWrite(node: ScriptNode): boolean {
  return (
    node.instruction === "WriteToLedger" && isEmptyPayload(node.label, node.event, node.payload)
  );
}

/**
 * Checks whether the node writes an empty message for which the role may pass an action. Actions
 * are passed by label, so this is false if a node with the same label, in another branch or
 * version, requires one: the passed action is meant for that node.
 * @param scripts the role's script, in each version
 */
export function takesOptionalAction(node: ScriptNode, scripts: readonly Script[]): boolean {
  const needsAction = (other: ScriptNode): boolean =>
    other.label === node.label && Object.values(other).some(isPassed);
  return isEmptyWrite(node) && !scripts.some((each) => scriptFacts(each).nodes.some(needsAction));
}

const hasEmptyWrite = /* @__PURE__ */ cachedNodeTest(isEmptyWrite);

/**
 * Checks whether these scripts have a step for which the role must or may pass an action at run
 * time. Such an action can come with an `undo`, so the role may have side effects that the scripts
 * do not declare.
 */
export function takesActions(scripts: readonly Script[]): boolean {
  return hasPassedSteps(scripts) || scripts.some(hasEmptyWrite);
}

/**
 * Marks `run` as the action of an empty message. Its result is not sent. Only the action's `undo`
 * receives it, and `onOrphan`, the callback for side effects that no session's result accounts for.
 */
export function forEmptyMessage<Run extends object>(run: Run): Run {
  return Object.assign(run, { isForEmptyMessage: true });
}

export function isForEmptyMessage(action: object): boolean {
  return "isForEmptyMessage" in action;
}
