/**
 * A session can succeed without some of its messages: the wait for an optional message may time
 * out, and a quorum may be reached without one device's contribution. The action that computed such
 * a message may have had a side effect, such as a reservation, which is kept only if the message
 * *counts*: at least one deciding receiver includes it in the result of its wait. This file finds
 * those receivers, from the scripts of all roles.
 *
 * A *family* is a role that several devices, its *members*, play. For example, if a coordinator
 * waits for two of a family's three members and goes on with the answers of A and B, the
 * coordinator is the deciding receiver, and C's late answer does not count.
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
 * Who decides whether a message counts:
 * - A list of the deciding roles with their devices.
 * - `"vote"` for a step with `failover`. The author's family votes on whether the message arrived
 *   in time, and the outcome holds for all receivers.
 * - `undefined` if nobody does, and the message always counts.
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
  // Without every role's script the receivers are unknown, so the message always counts.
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
  // The author's own family may wait for the contributions too. The author nearly always has its
  // own among them, which says nothing about whether anyone else used it, so normally only the
  // other roles decide. The author's family is included if no other role waits, or if it writes the
  // pin: the broadcast that fixes which contributions count.
  const roles = new Set((isPinned || others.length === 0 ? waits : others).map(({ role }) => role));
  return [...roles].flatMap((role) =>
    membersOf(participants, role).map((device) => ({ role, device })),
  );
}

/**
 * Checks whether a script node waits for a message. A `WriteToLedger` node can be a wait too, since
 * all members of a family run the same script: the member that `only` selects sends the message,
 * and if the node has a timeout (`within`), the others wait for it.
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
