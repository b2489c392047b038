/**
 * Finds the receivers that decide whether an optional message, or a contribution to a quorum,
 * counts. A message *counts* if at least one of those receivers continues with it. The side effect
 * of the action that computed the message is kept only then.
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
 * The deciding roles with their devices, or `"vote"` for a step with `failover`, on which the
 * author's family votes. `undefined` if the message always counts.
 */
export type Receivers = readonly Receiver[] | "vote" | undefined;

const receiversCache = new WeakMap<RoleEnv, Map<string, Receivers>>();

/**
 * Returns the receivers that decide whether a step's message counts.
 * @param to the addressee, if each member of a family gets its own event
 */
export function receiversOf(env: RoleEnv, label: string, to?: string): Receivers {
  const byLabel = getOrMake(receiversCache, env, () => new Map<string, Receivers>());
  if (!byLabel.has(label)) byLabel.set(label, findReceivers(env, label));
  const all = byLabel.get(label);
  return typeof all === "object" ? all.filter(({ device }) => (to ?? device) === device) : all;
}

function findReceivers(
  { session: { participants }, scripts, script: own }: RoleEnv,
  label: string,
): Receivers {
  // Without every role's script the receivers are unknown, so the message always counts as used.
  if (!Object.keys(participants).every((role) => role in scripts)) return undefined;
  const nodes = Object.values(scripts).flatMap(({ role, steps }) =>
    scriptFacts({ steps }).nodes.map((node) => ({ role, node })),
  );
  // A message always counts if a `check` step polls for it, because that step can find it at any
  // later time.
  if (nodes.some(({ node }) => "of" in node && node.of === label)) return undefined;
  const waits = nodes.filter(({ node }) => node.label === label && isWait(node));
  if (waits.length === 0 || !waits.every(({ node }) => mayEndWithoutMessage(node)))
    return undefined;
  if (waits.some(({ node }) => "failover" in node)) return "vote";
  const isPinned = nodes.some(({ role, node }) => role === own.role && isPin(node, label));
  const others = waits.filter(({ role }) => role !== own.role);
  // A family member nearly always counts its own contribution, so only the other roles decide. The
  // author's family decides too if no other role waits, or if it writes the pin: the broadcast that
  // fixes which contributions count.
  const roles = new Set((isPinned || others.length === 0 ? waits : others).map(({ role }) => role));
  return [...roles].flatMap((role) =>
    membersOf(participants, role).map((device) => ({ role, device })),
  );
}

/**
 * Checks whether a node waits for a message. If the option `only` selects one member of a family to
 * send, the other members wait at the write node.
 */
function isWait(node: ScriptNode): boolean {
  if (node.instruction === "WriteToLedger") return "only" in node && "within" in node;
  return node.instruction === "AwaitEvent" || node.instruction === "AwaitThreshold";
}

function mayEndWithoutMessage(node: ScriptNode): boolean {
  if ("onTimeout" in node) return true;
  return node.instruction === "AwaitThreshold" && node.atLeast !== "all";
}

function isPin(node: ScriptNode, label: string): boolean {
  return node.instruction === "WriteToLedger" && node.pins === label;
}
