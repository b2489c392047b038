/**
 * Lists the steps whose names a role may be shown: those that it performs or waits for. A step in a
 * branch that another party chooses would reveal that choice, so the role knows it only once its
 * history has the branch's first message.
 */
import { bodiesIn, isEventWait } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { receivingRole } from "./steps.ts";

/** One occurrence of a step in a role's script. Its roles are those of the outermost session. */
export interface KnownStep {
  /** The labels of the enclosing calls, each followed by a dot. */
  readonly calls: string;
  readonly label: string;
  /** The role in whose script the step is. */
  readonly role: string;
  /** The role that it waits for here. Absent at a step of its own. */
  readonly sender: string | undefined;
  /** The messages, named as in a history, that tell the role of the branches around the step. */
  readonly after: readonly string[];
}

interface Site extends Pick<KnownStep, "calls" | "role" | "after"> {
  readonly script: Script;
  /** Translates a role of `script` into the outermost session's. */
  readonly outer: (role: string) => string;
  /** The message that opens the innermost branch, if another party chooses that. */
  readonly opener?: string | undefined;
}

const stepsByScript = new WeakMap<Script, readonly KnownStep[]>();

export function knownSteps(script: Script): readonly KnownStep[] {
  const site = { script, role: script.role, calls: "", after: [], outer: (role: string) => role };
  return getOrMake(stepsByScript, script, () => stepsIn(script.steps, site));
}

/**
 * Checks whether a label names the step. A choice's label lists its branches, and roles may list
 * them in different orders.
 */
export function isLabelOf({ label: own }: KnownStep, label: string): boolean {
  const sorted = (text: string): string => text.split(" | ").toSorted().join();
  return own === label || sorted(own) === sorted(label);
}

function stepsIn(body: ScriptBody, site: Site): readonly KnownStep[] {
  return body.flatMap((node) => {
    const { calls, role, after, script, outer } = site;
    const { label = "" } = node;
    const sender = senderAt(node, script);
    const step = {
      calls,
      label,
      role,
      after,
      sender: sender === undefined ? sender : outer(sender),
    };
    return [...(isShown(node, site) ? [step] : []), ...stepsInside(node, site)];
  });
}

function isShown(node: ScriptNode, { script, opener }: Site): boolean {
  // These name another step, or a loop.
  if (["Return", "Loop", "Again"].includes(node.instruction)) return false;
  // While a branch's first message is awaited, the role knows only the choice.
  if (node.label === opener) return false;
  if (node.instruction !== "Fork") return true;
  // A race's label also names the blocks in which the role has no part.
  const { nodes } = scriptFacts(script);
  return node.label.split(" || ").every((block) => nodes.some(({ label }) => label === block));
}

function stepsInside(node: ScriptNode, site: Site): readonly KnownStep[] {
  const { calls, after, outer } = site;
  if (node.instruction === "RunSubProtocol")
    return stepsIn(node.script.steps, {
      ...site,
      script: node.script,
      calls: `${calls}${node.label}.`,
      outer: (role) => outer(node.roles[role] ?? role),
      opener: undefined,
    });
  if (node.instruction !== "Branch" || senderAt(node, site.script) === undefined)
    return bodiesIn<ScriptNode>(node).flatMap((body) => stepsIn(body, site));
  return Object.entries(node.branches).flatMap(([opener, body]) =>
    stepsIn(body, { ...site, opener, after: [...after, calls + opener] }),
  );
}

function senderAt(node: ScriptNode, script: Script): string | undefined {
  if (isEventWait(node) || node.instruction === "AwaitAbort") return node.from;
  if (node.instruction === "Fork") return node.first === script.role ? undefined : node.first;
  // With `only`, one member of the role's own family decides or writes, and the others wait for it.
  if (node.instruction === "Branch") return node.from ?? (node.only && script.role);
  const isFromFamily =
    node.instruction === "WriteToLedger" && receivingRole(script, node.label) !== undefined;
  return isFromFamily ? script.role : undefined;
}
