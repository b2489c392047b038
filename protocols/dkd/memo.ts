/** What one device computes once in a derivation. Its roles share it, and it holds no share, blind or key. */
import { boundedCache } from "../../runtime/bounded-cache.ts";
import type { BoundedCache } from "../../runtime/bounded-cache.ts";
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { sessionMemo } from "../session-memo.ts";
import type { InSession } from "../session-memo.ts";
import type { RevealDkdPoint } from "./events.ts";

interface Memo {
  /** The session's input as an element, by what it is hashed from. */
  readonly inputs: BoundedCache<Uint8Array>;
  /** Whether a proof holds, by the hash of the proof and its statement. This device's own are entered unchecked. */
  readonly proofs: BoundedCache<boolean>;
}

export const memoOf: (context: InSession) => Memo = sessionMemo(() => ({
  inputs: boundedCache<Uint8Array>(2),
  proofs: boundedCache<boolean>(512),
}));

/** The key in `proofs` of an author's evaluations. */
export function revealKey(author: string, { evaluations, proof }: RevealDkdPoint): string {
  const pairs = evaluations.flatMap(({ blinded, element }) => [blinded, element]);
  return toHex(labelled("aura/dkd/memo/reveal", author, proof, ...pairs));
}
