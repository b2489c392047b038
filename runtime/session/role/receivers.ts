/**
 * Finds the receivers that decide whether an optional message, or a contribution to a quorum,
 * counts. It counts if one of them continues with it, and only then is its action's side effect
 * kept.
 */
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { membersOf } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { RoleEnv } from "./role-env.ts";

export interface Receiver {
  readonly role: string;
  readonly device: string;
}

/**
 * The deciding roles with their devices, or `"vote"` for a vote of the author's family. `undefined`
 * if the message always counts.
 */
export type Receivers = readonly Receiver[] | "vote" | undefined;

const known = new WeakMap<RoleEnv, Map<string, Receivers>>();

/**
 * Returns the receivers that decide whether a step's message counts.
 * @param to the addressee, if each member of a family gets its own event
 */
export function receiversOf(env: RoleEnv, label: string, to?: string): Receivers {
  const byLabel = getOrMake(known, env, () => new Map<string, Receivers>());
  if (!byLabel.has(label)) byLabel.set(label, findReceivers(env, label));
  const all = byLabel.get(label);
  return typeof all === "object" ? all.filter(({ device }) => (to ?? device) === device) : all;
}

function findReceivers(
  { session: { participants }, scripts, script: own }: RoleEnv,
  label: string,
): Receivers {
  if (!Object.keys(participants).every((role) => role in scripts)) return undefined;
  const nodes = Object.values(scripts).flatMap(({ role, steps }) =>
    scriptFacts({ steps }).nodes.map((node) => ({ role, node })),
  );
  // A message that a `check` looks for always counts, because the check can find it at any later
  // time.
  if (nodes.some(({ node }) => "of" in node && node.of === label)) return undefined;
  const waits = nodes.filter(({ node }) => node.label === label && isWait(node));
  if (waits.length === 0 || !waits.every(({ node }) => isPartial(node))) return undefined;
  if (waits.some(({ node }) => "failover" in node)) return "vote";
  const isPinned = nodes.some(({ role, node }) => role === own.role && isPin(node, label));
  const others = waits.filter(({ role }) => role !== own.role);
  // A member nearly always counts its own contribution, so its family decides only if it pins the
  // step or no other role waits.
  const roles = new Set((isPinned || others.length === 0 ? waits : others).map(({ role }) => role));
  return [...roles].flatMap((role) =>
    membersOf(participants, role).map((device) => ({ role, device })),
  );
}

/**
 * Checks whether a node waits for a message. With `only`, the other members of the author's family
 * wait at the write node.
 */
function isWait(node: ScriptNode): boolean {
  if (node.instruction === "WriteToLedger") return "only" in node && "within" in node;
  return node.instruction === "AwaitEvent" || node.instruction === "AwaitThreshold";
}

function isPartial(node: ScriptNode): boolean {
  if ("onTimeout" in node) return true;
  return node.instruction === "AwaitThreshold" && node.atLeast !== "all";
}

function isPin(node: ScriptNode, label: string): boolean {
  return node.instruction === "WriteToLedger" && node.pins === label;
}
