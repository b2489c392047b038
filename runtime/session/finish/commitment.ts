/**
 * Builds and reads the commitment in a role's `SessionConfirmed` record: a hash of its result and
 * computed values, by which devices check that they agree.
 * The hash is public if the values follow from the ledger alone, since a reader could compute them
 * anyway. If they may depend on a secret, a hash would allow guessing, so it is encrypted to each
 * participant's one-time key.
 */
import * as v from "valibot";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { event } from "../../../dsl/model/event.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { SessionConfirmed, confirmedStep, isConfirmation } from "../../event/record.ts";
import type { Commitment } from "../../event/record.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { openOwn, sealToEach } from "../sealing/hashes.ts";

/** The event type under which the hash is encrypted to each participant. */
const SealedHash = event(
  SessionConfirmed.name,
  v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
  "device",
);

/**
 * Builds the commitment to a result hash. If the hash must be sealed and the session has no sealing
 * keys, the commitment is empty.
 */
export function* commitmentTo(hash: Uint8Array, env: RoleEnv): Task<Commitment> {
  const { script } = env;
  if (env.call?.hasSealedParams !== true && !mayDependOnSecrets(script)) return { result: hash };
  const slot = { step: confirmedStep(script.role), iteration: 0, event: SealedHash };
  return { sealed: yield* sealToEach(toAllOthers(hash, env), slot, env) };
}

/** Maps every other participant to the same content. */
export function toAllOthers<T>(content: T, { session, device }: RoleEnv): ReadonlyMap<string, T> {
  const others = Object.values(session.participants)
    .flat()
    .filter((each) => each !== device.id);
  return new Map(others.map((each) => [each, content]));
}

/**
 * Reads the hash that a peer committed to. Returns `"none"` if the peer made no commitment, and
 * `"unreadable"` if it made none that this device can read.
 */
export function* committedHash(
  { payload, step, author: from }: SignedEvent,
  env: RoleEnv,
): Task<Uint8Array | "none" | "unreadable"> {
  if (!isConfirmation(payload)) return "unreadable";
  if (payload.sealed === undefined) return payload.result ?? "none";
  const slot = { step, iteration: 0, event: SealedHash, from };
  const hash = yield* settled(openOwn(payload.sealed, slot, env));
  return isBytes(hash) ? hash : "unreadable";
}

/**
 * Checks whether a secret can reach the result, or a value that everyone computes. A secret is a
 * sealed message, or a device's private blinding that a step removes (`unblinds`).
 */
function mayDependOnSecrets({ steps, recursions = [] }: Script): boolean {
  const nodes = scriptFacts({ steps }).nodes;
  const read = new Set([
    ...nodes.flatMap(labelsRead),
    ...recursions.flatMap(({ agreed = [] }) => agreed),
  ]);
  return nodes.some((node) => {
    if (node.instruction === "Compute") return node.unblinds === true;
    if (!read.has(node.label ?? "")) return false;
    if (node.instruction === "RunSubProtocol") return mayDependOnSecrets(node.script);
    return "sealed" in node || "sealedTo" in node;
  });
}

/**
 * Returns the labels of the values that a node reads, if its outcome is compared between devices:
 * a result that is not private, a computation or choice that every role makes, or a call's params.
 */
function labelsRead(node: ScriptNode): readonly string[] {
  if (node.instruction === "Return") return node.owners === undefined ? [node.label ?? ""] : [];
  if (node.instruction === "Compute") return [...(node.given ?? []), node.combines ?? ""];
  if (node.instruction === "RunSubProtocol") return node.given ?? [];
  return node.instruction === "Branch" && node.decide !== undefined ? (node.given ?? []) : [];
}
