/**
 * Splits data keys among guardians. A batch of keys is encrypted under a secret, and Shamir's scheme
 * gives each guardian one *piece* of that secret.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { deriveEntropy } from "../../../../runtime/crypto/entropy.ts";
import { equalBytes, joinBytes, labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { isScalar, scalars } from "../../../../runtime/crypto/ristretto.ts";
import {
  drawPolynomial,
  shareAt,
  sumOfShares,
  weightIn,
} from "../../../../runtime/crypto/secret-sharing.ts";
import { openAtRest, sealAtRest } from "../../../../runtime/crypto/vault.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import type { Sharing } from "../options.ts";
import type { Split } from "../secret-records.ts";
import type { DataKey } from "./data-keys.ts";

const LABEL = "aura/escrow/v2";
const KEY_BYTES = 32;

/**
 * Returns the split, and the pieces in the order of the members. The result is deterministic, so
 * that every device with these keys can check it, and add a piece for a guardian that lacks one.
 */
export function splitKeys(
  keys: readonly DataKey[],
  { members, threshold }: Sharing,
): { readonly split: Split; readonly pieces: readonly Uint8Array[] } {
  const plaintext = joinBytes(keys.map(({ key }) => key));
  // Another sharing needs another polynomial, or a guardian could collect several of its points.
  const random = deriveEntropy(plaintext, LABEL, String(threshold), ...members);
  const polynomial = drawPolynomial(threshold, random);
  const pieces = members.map((_, at) => shareAt(polynomial, at + 1));
  const secret = scalars.toBytes(polynomial[0] ?? scalars.ZERO);
  const ciphertext = sealAtRest(plaintext, encryptionKey(secret), new Uint8Array(), random);
  const ids = keys.map(({ id }) => id);
  return {
    split: { ids, members, threshold, hashes: pieces.map(hashOf), ciphertext },
    pieces,
  };
}

export function idOfSplit(split: Split): string {
  return toHex(labelled(`${LABEL} split`, encode(split)));
}

export function isPieceOf(
  { members, hashes }: Split,
  guardian: string,
  piece: Uint8Array | undefined,
): piece is Uint8Array {
  const hash = hashes[members.indexOf(guardian)];
  return (
    hash !== undefined && piece !== undefined && isScalar(piece) && equalBytes(hash, hashOf(piece))
  );
}

/**
 * Returns the keys in the order of the split's ids, or none if the pieces are too few or wrong.
 * @param pieces by guardian, each checked with `isPieceOf`
 */
export function joinPieces(
  { ids, members, ciphertext }: Split,
  pieces: ReadonlyMap<string, Uint8Array>,
): readonly Uint8Array[] {
  const numberOf = (guardian: string): number => members.indexOf(guardian) + 1;
  const quorum = [...pieces.keys()].map(numberOf);
  const secret = sumOfShares(
    [...pieces].map(([guardian, part]) => ({ part, weight: weightIn(quorum, numberOf(guardian)) })),
  );
  try {
    const plaintext = openAtRest(ciphertext, encryptionKey(secret), new Uint8Array());
    return ids.map((_, at) => plaintext.slice(at * KEY_BYTES, (at + 1) * KEY_BYTES));
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}

function encryptionKey(secret: Uint8Array): Uint8Array {
  return hkdf(secret, LABEL, "data keys", KEY_BYTES);
}

/** Hashes stand in for Feldman commitments, which a quantum computer could open. */
function hashOf(piece: Uint8Array): Uint8Array {
  return labelled(`${LABEL} piece`, piece);
}
