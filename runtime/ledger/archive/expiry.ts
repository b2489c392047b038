/**
 * Deletion of old events by agreement. An expiry list is an event that names them by their leaves,
 * where a leaf is an event's hash and its predecessor's hash. Once a quorum has voted for the list,
 * every replica deletes those events and keeps the leaves, which stand in for them in set
 * comparison and in each author's hash chain. Expiry lists and their votes never expire, so new
 * devices learn the leaves too.
 */
import { isPayloadOf } from "../../account/events.ts";
import { equalBytes, labelled, toHex } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { bytes, fits, record } from "../../schema.ts";
import { KEY_BYTES } from "./table.ts";

export const EXPIRY_LIST = "ExpireEvents";
export const LEAF_BYTES = 2 * KEY_BYTES;
/**
 * The number of events that one expiry list (a list of old events to delete) can name, each by its
 * leaf and a session id.
 */
export const MAX_LEAVES = 640;

/**
 * A vote for an expiry list is a `CommitSnapshot` vote with this constant in place of a Merkle
 * root.
 */
export const EXPIRY_ROOT = labelled("aura/expiry/v1");

/**
 * The leaves of the events to delete (64 bytes each) and the ids of their sessions (32 bytes each),
 * both concatenated.
 */
export interface ExpiryListPayload {
  readonly leaves: Uint8Array;
  readonly sessions: Uint8Array;
}

const payload = record<ExpiryListPayload>({ leaves: bytes(), sessions: bytes() });

/** Returns the hex leaves and session ids of an expiry list, or empty lists for any other event. */
export function readExpiryList(
  event: SignedEvent,
): Record<keyof ExpiryListPayload, readonly string[]> {
  if (event.type !== EXPIRY_LIST || !fits(payload, event.payload))
    return { leaves: [], sessions: [] };
  return {
    leaves: split(event.payload.leaves, LEAF_BYTES),
    sessions: split(event.payload.sessions, KEY_BYTES),
  };
}

export function isExpiryRoot(root: Uint8Array | undefined): boolean {
  return root !== undefined && equalBytes(root, EXPIRY_ROOT);
}

/**
 * Returns the hash of the expiry list that the event votes for, or `undefined` if it is no such
 * vote.
 */
export function expiryListVotedFor(event: SignedEvent): string | undefined {
  if (event.type !== "CommitSnapshot" || !isPayloadOf(event.type, event.payload)) return undefined;
  const [only, other] = event.payload.closed;
  return other === undefined && isExpiryRoot(only?.events) ? only?.session : undefined;
}

function split(packed: Uint8Array, size: number): readonly string[] {
  return Array.from({ length: Math.floor(packed.length / size) }, (_, at) =>
    toHex(packed.subarray(at * size, (at + 1) * size)),
  );
}
