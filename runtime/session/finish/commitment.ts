/**
 * The commitment to agreed values in a role's `SessionConfirmed` record.
 *
 * It is a public hash if the values follow from the ledger alone, since a reader could compute them anyway. If they may
 * depend on a secret, a hash would allow guessing, so it is sealed to each participant's one-time key.
 */
import * as v from "valibot";
import { event } from "../../../dsl/event.ts";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { SessionConfirmed, confirmedStep, isConfirmation } from "../../event/record.ts";
import type { Commitment } from "../../event/record.ts";
import { openPayload, sealPayload } from "../../event/sealed.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { offeredBy } from "../sealing/offers.ts";

/** A sealed hash takes 1.2 kB of the event's 64. */
const MAX_RECEIVERS = 40;

const SealedHash = event(SessionConfirmed.name, v.instance(Uint8Array), "device");

/** If the hash must be sealed and the session has no keys for that, it is sealed to nobody. */
export function* commitmentTo(hash: Uint8Array, env: RoleEnv): Task<Commitment> {
  const { script, session, ledger, device, secret } = env;
  if (env.call?.hasSealedParams !== true && !agreesOnSecrets(script)) return { result: hash };
  const others = new Set(Object.values(session.participants).flat());
  others.delete(device.id);
  if (session.sealingKeys === undefined || others.size > MAX_RECEIVERS) return { sealed: {} };
  const step = confirmedStep(script.role);
  const sealed: Record<string, unknown> = {};
  for (const to of others) {
    const offer = offeredBy(ledger, to).find(({ name }) => name === session.sealingKeys?.[to]);
    if (offer === undefined) continue;
    const place = { session, step, iteration: 0, event: SealedHash, from: device.id, to };
    sealed[to] = yield* settled(sealPayload(hash, place, secret.derive, offer.key));
  }
  return { sealed };
}

/** The hash that a peer committed to; `"none"` if it made no commitment, `"unreadable"` if none for this device. */
export function* committedHash(
  { payload, step, author: from }: SignedEvent,
  { session, device }: RoleEnv,
): Task<Uint8Array | "none" | "unreadable"> {
  if (!isConfirmation(payload)) return "unreadable";
  if (payload.sealed === undefined) return payload.result ?? "none";
  if (session.sealingKeys === undefined) return "unreadable";
  const place = { session, step, iteration: 0, event: SealedHash, from, to: device.id };
  const opened = yield* settled(openPayload(payload.sealed[device.id], place, device));
  return "value" in opened && opened.value instanceof Uint8Array ? opened.value : "unreadable";
}

/** Whether a secret can reach the result, or a value that everyone computes. */
function agreesOnSecrets({ steps, recursions = [] }: Script): boolean {
  const nodes = allNodes(steps);
  const read = new Set([
    ...nodes.flatMap(labelsRead),
    ...recursions.flatMap(({ agreed = [] }) => agreed),
  ]);
  return nodes.some((node) => {
    if (node.instruction === "Compute") return node.unblinds === true;
    if (!read.has(node.label ?? "")) return false;
    if (node.instruction === "RunSubProtocol") return agreesOnSecrets(node.script);
    return "sealed" in node || "sealedTo" in node;
  });
}

function labelsRead(node: ScriptNode): readonly string[] {
  if (node.instruction === "Return") return [node.label ?? ""];
  if (node.instruction === "Compute") return [...(node.given ?? []), node.combines ?? ""];
  if (node.instruction === "RunSubProtocol") return node.given ?? [];
  return node.instruction === "Branch" && node.decide !== undefined ? (node.given ?? []) : [];
}
