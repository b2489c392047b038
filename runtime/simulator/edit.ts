/**
 * Transformations of scripts, which are plain data. Attacks and fault injection use them to make a
 * device misbehave.
 */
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
import { EncodedPayload, encodeRecord } from "../session/send/payload.ts";
import { andThen } from "../task.ts";
import { awaited, parse } from "../value/parse.ts";
import { mutableCopy } from "../value/plain.ts";

/**
 * Returns the function that computes a write's payload. An empty message sends `{}`, whatever its
 * action returns.
 */
export function payloadOf({ payload }: EventWrite): EventWrite["payload"] {
  return isForEmptyMessage(payload)
    ? (context: never) => andThen(payload(context), () => ({}))
    : payload;
}

/** Checks whether the node waits for the event that announces another role's choice. */
export function announcesChoice({ steps }: Script, node: ScriptNode): boolean {
  return allNodes(steps).some(
    (choice) =>
      choice.instruction === "Branch" &&
      choice.decide === undefined &&
      Object.values(choice.branches).some(([first]) => first === node),
  );
}

/** Returns `body` and every list of steps nested in its branches, loops and blocks. */
export function listsOf(body: ScriptBody): readonly ScriptBody[] {
  return [body, ...body.flatMap((node) => bodiesIn(node).flatMap(listsOf))];
}

/** Returns the script with `node` replaced by the nodes in `by`. */
export function replaceNode(script: Script, node: ScriptNode, by: ScriptBody): Script {
  return mapStepLists(script, (body) => body.flatMap((each) => (each === node ? by : [each])));
}

/** Returns the script with `node` moved before or after `other`, which is in the same list. */
export function moveNode(
  script: Script,
  node: ScriptNode,
  side: "before" | "after",
  other: ScriptNode,
): Script {
  const place = side === "before" ? [node, other] : [other, node];
  return mapStepLists(script, (body) =>
    body.flatMap((each) => (each === node ? [] : each === other ? place : [each])),
  );
}

/** Applies `change` to every list of steps in the script, outer lists first. */
function mapStepLists(script: Script, change: (body: ScriptBody) => ScriptBody): Script {
  return { ...script, steps: changedBody(script.steps, change) };
}

/** Returns the write with its payload passed through `change`. */
export function withPayload(node: EventWrite, change: (honest: unknown) => unknown): EventWrite {
  return { ...node, payload: async (context: never) => change(await payloadOf(node)(context)) };
}

/**
 * Lists the nodes of a script and of the scripts that it calls. A node's name is its label, after
 * those of its calls: `Stay.Dispute`.
 */
export function namedNodes(
  { steps }: Script,
  path = "",
): readonly { readonly name: string; readonly node: ScriptNode }[] {
  return allNodes(steps).flatMap((node) => {
    const name = path + (node.label ?? "");
    const called = node.instruction === "RunSubProtocol" ? namedNodes(node.script, `${name}.`) : [];
    return [{ name, node }, ...called];
  });
}

/** Passes every node except calls through `change`, with its name as in {@link namedNodes}. */
export function mapNamedNodes(
  script: Script,
  change: (node: ScriptNode, name: string) => ScriptNode,
  path = "",
): Script {
  return mapStepLists(script, (body) =>
    body.map((node) => {
      const name = path + (node.label ?? "");
      if (node.instruction !== "RunSubProtocol") return change(node, name);
      return { ...node, script: mapNamedNodes(node.script, change, `${name}.`) };
    }),
  );
}

/**
 * Passes every payload of the script through `change`, including those of the scripts that it
 * calls.
 */
export function mapPayloads(
  script: Script,
  change: (node: EventWrite, honest: unknown) => unknown,
): Script {
  return mapNamedNodes(script, (node) =>
    isEventWrite(node) ? withPayload(node, (honest) => change(node, honest)) : node,
  );
}

/** Forces the script's choices. `branches` maps a choice's label to the branch to take. */
export function forceBranches(script: Script, branches: Readonly<Record<string, string>>): Script {
  return mapStepLists(script, (body) =>
    body.map((node) => {
      if (node.instruction !== "Branch" || node.decide === undefined) return node;
      const branch = branches[node.label];
      return branch === undefined ? node : { ...node, decide: () => branch };
    }),
  );
}

/**
 * Makes an attacker's script run to its end: it accepts every payload, and ignores errors in its
 * own actions. A write whose action throws sends the honest payload from `payloads` instead.
 */
export function ignoringFailures(script: Script, payloads: ReadonlyMap<string, unknown>): Script {
  const attempt = <Value>(action: (context: never) => Awaitable<Value>, instead: Value) => {
    return async (context: never): Promise<Value> => {
      try {
        return await action(context);
      } catch {
        return instead;
      }
    };
  };
  return mapNamedNodes(script, (node, name) => {
    if (isEventWrite(node)) {
      return { ...node, payload: attempt(payloadOf(node), payloads.get(name)) };
    }
    if (node.instruction === "Compute") return { ...node, action: attempt(node.action, undefined) };
    if (node.instruction === "Branch" && node.decide !== undefined) {
      const [first = ""] = Object.keys(node.branches);
      return { ...node, decide: attempt(node.decide, first) };
    }
    if (!isEventWait(node) || node.accept === undefined) return node;
    return { ...node, accept: () => accepted };
  });
}

/** The number of iterations after which a mutated loop that cannot count its iterations fails. */
const MAX_REPEATS = 20;

/**
 * Limits the loops of a mutated script. A script counts iterations by the steps that begin and end
 * them. If one was removed, the loop would never reach `atMost`, and could write for ever while no
 * time passes.
 */
export function boundLoops(script: Script): Script {
  const labels = new Set(allNodes(script.steps).map(({ label }) => label));
  const uncounted = new Set(
    (script.recursions ?? [])
      .filter(({ begins, ends }) => [...begins, ...ends].some((step) => !labels.has(step)))
      .map(({ label }) => label),
  );
  let repeats = 0;
  const count = extraStep(() => {
    repeats += 1;
    if (repeats > MAX_REPEATS) throw new RangeError("the changed script repeats without end");
  });
  return mapStepLists(script, (body) =>
    body.flatMap((node) => {
      if (node.instruction === "RunSubProtocol")
        return [{ ...node, script: boundLoops(node.script) }];
      return node.instruction === "Again" && uncounted.has(node.label) ? [count, node] : [node];
    }),
  );
}

/**
 * Makes a write skip schema validation. If the schema accepts the payload, the author still parses
 * it, so that it continues with the same value as its receivers.
 */
export function unvalidated(node: EventWrite): EventWrite {
  const { event } = node;
  const validate = (value: unknown): Awaitable<{ readonly value: unknown }> =>
    andThen(awaited(parse(event.schema, value)), (read) => ("value" in read ? read : { value }));
  const encoded = (value: unknown): EncodedPayload =>
    new EncodedPayload(
      encodeRecord(withoutSchemaCheck(event), mutableCopy(value, undefined, true), {
        step: node.label,
      }),
    );
  return {
    ...node,
    event: { ...event, schema: { "~standard": { version: 1, vendor: "attacker", validate } } },
    payload: (context: never) => andThen(payloadOf(node)(context), encoded),
  };
}

/** Returns the same event type with a schema that accepts any payload. */
export function withoutSchemaCheck(event: AnyEvent): AnyEvent {
  const validate = (value: unknown) => ({ value });
  return { ...event, schema: { "~standard": { version: 1, vendor: "attacker", validate } } };
}

/**
 * Returns an extra step that runs `action`, for an attacker to act between two steps of its script.
 */
export function extraStep(action: () => void): ScriptNode {
  return { instruction: "Compute", label: "Aside", action };
}

/** A step that sleeps long enough for all messages in flight to arrive. */
export const pause: ScriptNode = Object.freeze({
  instruction: "WaitEpochs",
  label: "Pause",
  epochs: 2,
});
