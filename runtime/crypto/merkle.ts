/**
 * Merkle trees and inclusion proofs (RFC 9162, section 2.1). Leaves and inner nodes are hashed with
 * different prefixes, so a node cannot pass for a leaf.
 */
import { concatBytes, equalBytes, sha256 } from "./hash.ts";

/**
 * A leaf's position in a Merkle tree, and the sibling hashes on its path to the root, lowest first.
 */
export interface InclusionProof {
  /** The leaf's index in the Merkle tree, from 0. */
  readonly index: number;
  /** The number of leaves in the Merkle tree. */
  readonly size: number;
  /** The sibling hashes, 32 bytes each. */
  readonly path: readonly Uint8Array[];
}

const LEAF = Uint8Array.of(0);
const NODE = Uint8Array.of(1);

/** Returns the Merkle root of the leaves, or the hash of the empty string if there are none. */
export function merkleRoot(leaves: readonly Uint8Array[]): Uint8Array {
  const [only] = leaves;
  if (only === undefined) return sha256(new Uint8Array());
  if (leaves.length === 1) return sha256(concatBytes(LEAF, only));
  const split = leftSubtreeSize(leaves.length);
  return hashChildren(merkleRoot(leaves.slice(0, split)), merkleRoot(leaves.slice(split)));
}

/** Returns the inclusion proof for the leaf at `index` (RFC 9162, section 2.1.3.1). */
export function inclusionProof(leaves: readonly Uint8Array[], index: number): InclusionProof {
  return { index, size: leaves.length, path: siblingHashes(leaves, index) };
}

/** Verifies an inclusion proof against a root (RFC 9162, section 2.1.3.2). */
export function isIncluded(leaf: Uint8Array, proof: InclusionProof, root: Uint8Array): boolean {
  const { index, size, path } = proof;
  if (!Number.isSafeInteger(index) || index < 0 || index >= size) return false;
  let at = index;
  let last = size - 1;
  let hash = sha256(concatBytes(LEAF, leaf));
  for (const sibling of path) {
    if (last === 0) return false;
    if (at % 2 === 1 || at === last) {
      hash = hashChildren(sibling, hash);
      while (at % 2 === 0 && at !== 0) {
        at = Math.floor(at / 2);
        last = Math.floor(last / 2);
      }
    } else {
      hash = hashChildren(hash, sibling);
    }
    at = Math.floor(at / 2);
    last = Math.floor(last / 2);
  }
  return last === 0 && equalBytes(hash, root);
}

function siblingHashes(leaves: readonly Uint8Array[], index: number): readonly Uint8Array[] {
  if (leaves.length <= 1) return [];
  const split = leftSubtreeSize(leaves.length);
  const left = leaves.slice(0, split);
  const right = leaves.slice(split);
  return index < split
    ? [...siblingHashes(left, index), merkleRoot(right)]
    : [...siblingHashes(right, index - split), merkleRoot(left)];
}

/** The largest power of two below the size. */
function leftSubtreeSize(size: number): number {
  return 2 ** Math.floor(Math.log2(size - 1));
}

function hashChildren(left: Uint8Array, right: Uint8Array): Uint8Array {
  return sha256(concatBytes(NODE, left, right));
}
