/**
 * Refuses a new session in which a role passes an `undo` for a repeated step of a stream, and the
 * contract does not mark that step `once`. The generator cannot check that such a step has a commit
 * point (AURA1431), and without one a cancellation undoes every iteration. A stored session is not
 * checked, so that it can finish.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { hasStream, nodesWithin } from "../../monitor/local-types.ts";
import { actionsForVersion, bindRoles } from "../host/passed-actions.ts";
import type { Versioned } from "../host/passed-actions.ts";

/**
 * Returns the error for the first such `undo`, if there is one.
 * @param bound scripts with their passed actions
 */
export function undeclaredUndoIn(bound: readonly Script[]): ProtocolError | undefined {
  for (const { protocol, role, steps } of bound.filter(hasStream)) {
    const node = repeatedIn(steps, [], false).find(
      (each) => "isPrivatelyOnce" in each && "undo" in each && !("commits" in each),
    );
    if (node === undefined) continue;
    const { label: step = "" } = node;
    const fix =
      "decide" in node
        ? "Move the choice's side effect to a step with once: true"
        : `Write once: true in the options of '${step}'`;
    return new ProtocolError({
      code: "InvalidInput",
      what: `'${step}' has an undo in a stream, but the contract does not mark it once, so nothing checks that a commit point keeps its earlier iterations`,
      todo: `${fix}, and run aura generate. That makes a new version, so first run aura freeze if sessions are open`,
      where: { protocol, role, step },
    });
  }
  return undefined;
}

/** @throws ProtocolError `InvalidInput` if {@link undeclaredUndoIn} finds an error */
export function requireDeclaredUndos<Bound extends readonly Script[]>(bound: Bound): Bound {
  const error = undeclaredUndoIn(bound);
  if (error !== undefined) throw error;
  return bound;
}

/** Applies {@link requireDeclaredUndos} to the option `actions` of a new session's `roles`. */
export function requireStreamActions(
  protocol: Versioned,
  roles: readonly string[],
  actions: unknown,
): void {
  if (!Object.values(protocol.scripts).some(hasStream)) return;
  requireDeclaredUndos(bindRoles(protocol.scripts, roles, actionsForVersion(protocol, actions)));
}

/**
 * Returns the nodes of `body` and of its callees that another iteration of a stream can follow.
 * @param streams the labels of the streams around `body`
 * @param repeatsAfter whether such an iteration can follow the end of `body`
 */
function repeatedIn(
  body: ScriptBody,
  streams: readonly string[],
  repeatsAfter: boolean,
): readonly ScriptNode[] {
  const repeats = (node: ScriptNode): boolean =>
    node.instruction === "Again" && streams.includes(node.label);
  const last = repeatsAfter
    ? body.length
    : body.findLastIndex((node) => allNodes([node]).some(repeats));
  return body.flatMap((node, at): readonly ScriptNode[] => {
    if (node.instruction === "RunSubProtocol")
      return at < last ? nodesWithin([node.script]) : repeatedIn(node.script.steps, [], false);
    const isStream = node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED;
    const around = isStream ? [...streams, node.label] : streams;
    const inner = bodiesIn<ScriptNode>(node).flatMap((part) => repeatedIn(part, around, at < last));
    // A choice precedes the jump in its own branches.
    return at <= last ? [node, ...inner] : inner;
  });
}
