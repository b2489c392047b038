/**
 * Binds the id of a session with contacts to the key of its starter. The id covers the parties'
 * keys, but not their order. Without this, another party could invite a third to the same id
 * first, and the starter's own invitation would be dropped as a duplicate.
 */
import { concatBytes, equalBytes, labelled } from "../../../runtime/crypto/hash.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { readRecord } from "../../../runtime/event/record.ts";
import { nonceOf } from "../../../runtime/event/session.ts";

const RANDOM_BYTES = 16;

export function drawNonce({ random, signing }: Device): Uint8Array {
  return boundNonce(random(RANDOM_BYTES), signing.publicKey);
}

/**
 * Returns false if the session of this opening event was started with another key. The sessions
 * that versions up to 0.4 stored have only the random bytes, which name no starter.
 */
export function mayBeStarter(key: Uint8Array, opening: SignedEvent): boolean {
  const record = readRecord(opening);
  const nonce = record.kind === "opened" ? nonceOf(record.origin) : undefined;
  if (nonce === undefined || nonce.length <= RANDOM_BYTES) return true;
  return equalBytes(nonce, boundNonce(nonce.subarray(0, RANDOM_BYTES), key));
}

function boundNonce(random: Uint8Array, key: Uint8Array): Uint8Array {
  return concatBytes(random, labelled("aura/party/starter/v1", random, key).subarray(0, 16));
}
