/** Names the steps of a script that have an `undo`, so that a journal can refer to them after a restart. */
import { callAuthor, changedBody } from "../bridge/runtime.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Action } from "../../interpreter/instruction.ts";

export interface UndoableStep {
  readonly action: Action;
  /** An inline `undo` takes the context alone. One that a role passes also gets the orphan. */
  readonly undo: (...given: never) => unknown;
}

export interface NamedScript {
  /** Each action that can be undone has the name of its step in the field `undo`. */
  readonly script: Script;
  readonly steps: ReadonlyMap<string, UndoableStep>;
}

const named = new WeakMap<Script, NamedScript>();

export function nameSteps(script: Script): NamedScript {
  const steps = new Map<string, UndoableStep>();
  const found = named.get(script) ?? { script: withNames(script, script.role, steps), steps };
  named.set(script, found);
  return found;
}

function withNames(script: Script, path: string, steps: Map<string, UndoableStep>): Script {
  const nameNode = (node: ScriptNode): ScriptNode => {
    let name = `${path}.${node.label}`;
    if (node.instruction === "RunSubProtocol")
      return { ...node, script: withNames(node.script, name, steps) };
    const undo: UndoableStep["undo"] | undefined = Reflect.get(node, "undo");
    if (undo === undefined) return node;
    // Branches may repeat a label.
    while (steps.has(name)) name += "'";
    const field = "payload" in node ? "payload" : "action" in node ? "action" : "decide";
    const action: Action = Reflect.get(node, field);
    steps.set(name, { action, undo });
    const run = (context: unknown): unknown => callAuthor(action, context);
    return { ...node, [field]: Object.assign(run, action, { undo: name }) };
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.map(nameNode)) };
}
