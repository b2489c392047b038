/** Names the steps of a script that have an `undo`, so that a journal can refer to them after a restart. */
import { changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Action } from "../../interpreter/instruction.ts";

export interface UndoableStep {
  /** The function that performs the step's side effect. */
  readonly action: Action;
  /**
   * The function that reverses the step. One written in the choreography takes only the context.
   * One that the application passes with its actions also gets the `Orphan`, which describes the
   * call to reverse.
   */
  readonly undo: (...given: never) => unknown;
}

export interface NamedScript {
  /** The script, in which each undoable action has its step's name in the property `undo`. */
  readonly script: Script;
  /** The undoable steps, by name. */
  readonly steps: ReadonlyMap<string, UndoableStep>;
}

/**
 * The fields in which a node can hold a function. `decide` is included, because a role may pass an
 * `undo` for a decision too.
 */
interface Functions extends Partial<Record<"payload" | "action" | "decide", Action>> {
  readonly instruction: string;
  readonly undo?: UndoableStep["undo"];
}

const named = new WeakMap<Script, NamedScript>();

/**
 * Names each undoable step by its role, the labels of the calls around it, and its own label,
 * joined by dots. The result is cached for each script.
 */
export function nameSteps(script: Script): NamedScript {
  const steps = new Map<string, UndoableStep>();
  const found = named.get(script) ?? { script: withNames(script, script.role, steps), steps };
  named.set(script, found);
  return found;
}

/**
 * Returns a copy of the script with named actions, and adds their steps to `steps`. Each name
 * starts with `path`.
 */
function withNames(script: Script, path: string, steps: Map<string, UndoableStep>): Script {
  const nameNode = (node: ScriptNode): ScriptNode => {
    let name = `${path}.${node.label}`;
    if (node.instruction === "RunSubProtocol")
      return { ...node, script: withNames(node.script, name, steps) };
    const { undo, payload, action = payload, decide }: Functions = node;
    const own = action ?? decide;
    if (undo === undefined || own === undefined) return node;
    // Make the name unique, because branches may repeat a label.
    while (steps.has(name)) name += "'";
    const field = "payload" in node ? "payload" : "action" in node ? "action" : "decide";
    steps.set(name, { action: own, undo });
    // Put the name on a wrapper, because several steps may share the author's function.
    const run = (context: unknown): unknown => callAuthor(own, context);
    return { ...node, [field]: Object.assign(run, own, { undo: name }) };
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.map(nameNode)) };
}
