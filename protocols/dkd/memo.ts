/**
 * Caches the expensive computations of a key derivation across the roles of one device. The cache
 * holds no share, blinding scalar or key.
 */
import { boundedCache } from "../../runtime/bounded-cache.ts";
import type { BoundedCache } from "../../runtime/bounded-cache.ts";
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { sessionMemo } from "../session-memo.ts";
import type { InSession } from "../session-memo.ts";
import type { RevealDkdPoint } from "./events.ts";

interface Memo {
  /** The PRF input as a group element, keyed by a hash of the request and the shared key. */
  readonly inputs: BoundedCache<Uint8Array>;
  /**
   * Whether a proof holds, keyed by the hash of the proof and its statement. This device enters its
   * own proofs when it makes them, without the full verification.
   */
  readonly proofs: BoundedCache<boolean>;
}

export const memoOf: (context: InSession) => Memo = sessionMemo(() => ({
  inputs: boundedCache<Uint8Array>(2),
  proofs: boundedCache<boolean>(512),
}));

/** Returns the key under which the proof cache stores the verdict on an author's evaluations. */
export function revealKey(author: string, { evaluations, proof }: RevealDkdPoint): string {
  const pairs = evaluations.flatMap(({ blinded, element }) => [blinded, element]);
  return toHex(labelled("aura/dkd/memo/reveal", author, proof, ...pairs));
}
