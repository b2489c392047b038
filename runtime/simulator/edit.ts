/** Changing a script, which is data: other nodes in the place of some. */
import { accepted } from "../../dsl/model/action.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import {
  allNodes,
  bodiesIn,
  changedBody,
  isEventWait,
  isEventWrite,
} from "../../dsl/projection/script.ts";
import type { EventWrite, Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { isForEmptyMessage } from "../session/actions/empty-message.ts";
import { andThen } from "../task.ts";

/** The function that gives the write's payload. That of an empty message is not its action's answer. */
export function payloadOf({ payload }: EventWrite): EventWrite["payload"] {
  return isForEmptyMessage(payload)
    ? (context: never) => andThen(payload(context), () => ({}))
    : payload;
}

/** Whether a choice of somebody else's is told by the event that the node waits for. */
export function isTold({ steps }: Script, node: ScriptNode): boolean {
  return allNodes(steps).some(
    (choice) =>
      choice.instruction === "Branch" &&
      choice.decide === undefined &&
      Object.values(choice.branches).some(([first]) => first === node),
  );
}

/** Every list of the script: its own, and those of branches, loops and blocks. */
export function listsOf(body: ScriptBody): readonly ScriptBody[] {
  return [body, ...body.flatMap((node) => bodiesIn(node).flatMap(listsOf))];
}

/** The script with other nodes in the place of this one. */
export function replaced(script: Script, node: ScriptNode, by: ScriptBody): Script {
  return changed(script, (body) => body.flatMap((each) => (each === node ? by : [each])));
}

/** The script with this node before another of its list, or after it. */
export function moved(
  script: Script,
  node: ScriptNode,
  side: "before" | "after",
  other: ScriptNode,
): Script {
  const place = side === "before" ? [node, other] : [other, node];
  return changed(script, (body) =>
    body.flatMap((each) => (each === node ? [] : each === other ? place : [each])),
  );
}

/** The script with its lists changed, each before those inside it. */
function changed(script: Script, change: (body: ScriptBody) => ScriptBody): Script {
  return { ...script, steps: changedBody(script.steps, change) };
}

/** The write, of something else than it would say. */
export function saying(node: EventWrite, change: (honest: unknown) => unknown): EventWrite {
  return { ...node, payload: async (context: never) => change(await payloadOf(node)(context)) };
}

/** The script with all that it says changed, and all that the scripts say which it calls. */
export function rewritten(
  script: Script,
  change: (node: EventWrite, honest: unknown) => unknown,
): Script {
  return changed(script, (body) =>
    body.map((node) => {
      if (node.instruction === "RunSubProtocol") {
        return { ...node, script: rewritten(node.script, change) };
      }
      return isEventWrite(node) ? saying(node, (honest) => change(node, honest)) : node;
    }),
  );
}

/** The script in which these choices are made: the branch, by the label of the choice. */
export function deciding(script: Script, branches: Readonly<Record<string, string>>): Script {
  return changed(script, (body) =>
    body.map((node) => {
      if (node.instruction !== "Branch" || node.decide === undefined) return node;
      const branch = branches[node.label];
      return branch === undefined ? node : { ...node, decide: () => branch };
    }),
  );
}

/**
 * The script of a device that nothing keeps from going on: it checks nobody, and where an action of its own
 * fails, for it has not heard enough, it says what an honest device has said in another session.
 */
export function bold(script: Script, payloads: ReadonlyMap<string, unknown>): Script {
  const attempt = <Value>(action: (context: never) => Awaitable<Value>, instead: Value) => {
    return async (context: never): Promise<Value> => {
      try {
        return await action(context);
      } catch {
        return instead;
      }
    };
  };
  return changed(script, (body) =>
    body.map((node): ScriptNode => {
      if (isEventWrite(node)) {
        return { ...node, payload: attempt(payloadOf(node), payloads.get(node.label)) };
      }
      if (node.instruction === "Compute")
        return { ...node, action: attempt(node.action, undefined) };
      if (node.instruction === "Branch" && node.decide !== undefined) {
        const [first = ""] = Object.keys(node.branches);
        return { ...node, decide: attempt(node.decide, first) };
      }
      if (!isEventWait(node) || node.accept === undefined) return node;
      return { ...node, accept: () => accepted };
    }),
  );
}

/** How often a script repeats a loop whose iterations it cannot count, before it fails. */
const MOST_REPEATS = 20;

/**
 * A script counts a loop's iterations by the steps that begin and end them. Without one of those, it would never reach
 * `atMost`, and could write for ever while no time passes.
 */
export function bounded(script: Script): Script {
  const labels = new Set(allNodes(script.steps).map(({ label }) => label));
  const uncounted = new Set(
    (script.recursions ?? [])
      .filter(({ begins, ends }) => [...begins, ...ends].some((step) => !labels.has(step)))
      .map(({ label }) => label),
  );
  let repeats = 0;
  const count = aside(() => {
    repeats += 1;
    if (repeats > MOST_REPEATS) throw new RangeError("the changed script repeats without end");
  });
  return changed(script, (body) =>
    body.flatMap((node) =>
      node.instruction === "Again" && uncounted.has(node.label) ? [count, node] : [node],
    ),
  );
}

/** The same event to others; a liar does not check what it says itself. */
export function unchecked(event: AnyEvent): AnyEvent {
  const validate = (value: unknown) => ({ value });
  return { ...event, schema: { "~standard": { version: 1, vendor: "liar", validate } } };
}

/** Something that the device does between two steps, of which its script knows nothing. */
export function aside(action: () => void): ScriptNode {
  return { instruction: "Compute", label: "Aside", action };
}

/** Long enough for all that is under way to arrive. */
export const pause: ScriptNode = Object.freeze({
  instruction: "WaitEpochs",
  label: "Pause",
  epochs: 2,
});
