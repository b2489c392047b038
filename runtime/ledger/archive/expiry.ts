/**
 * Deletion by agreement. A manifest is an event that lists old events by their leaves. Once a quorum has voted for it,
 * every replica deletes those events and keeps the leaves, which stand in for them in set comparison and in each
 * author's hash chain. Manifests and their votes never expire, so new devices learn the leaves too.
 */
import { isPayloadOf } from "../../account/events.ts";
import { equalBytes, labelled, toHex } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { bytes, fits, record } from "../../schema.ts";
import { KEY_BYTES } from "./table.ts";

export const MANIFEST = "ExpireEvents";
export const LEAF_BYTES = 2 * KEY_BYTES;
/** The number of leaves that fit in one manifest event, with a session id for each. */
export const MAX_LEAVES = 640;

export const MARK = labelled("aura/expiry/v1");

export interface ManifestPayload {
  readonly leaves: Uint8Array;
  readonly sessions: Uint8Array;
}

const payload = record<ManifestPayload>({ leaves: bytes(), sessions: bytes() });

/** The hex leaves and session ids of a manifest; empty for any other event. */
export function readManifest(event: SignedEvent): Record<keyof ManifestPayload, readonly string[]> {
  if (event.type !== MANIFEST || !fits(payload, event.payload)) return { leaves: [], sessions: [] };
  return {
    leaves: split(event.payload.leaves, LEAF_BYTES),
    sessions: split(event.payload.sessions, KEY_BYTES),
  };
}

export function isExpiryRoot(root: Uint8Array | undefined): boolean {
  return root !== undefined && equalBytes(root, MARK);
}

/** The hash of the manifest that the event votes for. */
export function manifestVotedFor(event: SignedEvent): string | undefined {
  if (event.type !== "CommitSnapshot" || !isPayloadOf(event.type, event.payload)) return undefined;
  const [only, other] = event.payload.closed;
  return other === undefined && isExpiryRoot(only?.events) ? only?.session : undefined;
}

function split(packed: Uint8Array, size: number): readonly string[] {
  return Array.from({ length: Math.floor(packed.length / size) }, (_, at) =>
    toHex(packed.subarray(at * size, (at + 1) * size)),
  );
}
