/**
 * The escrow of version 0.5 and earlier, in threshold hashed ElGamal: one device has encrypted a
 * data key to a threshold key's public key, the *group key*, and `threshold` holders decrypt together.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { combine } from "../../../../protocols/evaluation.ts";
import type { PartialValue } from "../../../../protocols/evaluation.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { deriveEntropy } from "../../../../runtime/crypto/entropy.ts";
import { proveFactor, provesFactor } from "../../../../runtime/crypto/factor-proof.ts";
import type { FactorStatement } from "../../../../runtime/crypto/factor-proof.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { labelled } from "../../../../runtime/crypto/hash.ts";
import { baseElement, scalarFrom, scalars, times } from "../../../../runtime/crypto/ristretto.ts";
import { openAtRest, sealAtRest } from "../../../../runtime/crypto/vault.ts";
import type { SecretRecords } from "../secret-records.ts";

export type OldEscrow = SecretRecords["EscrowedDataKey"];

const LABEL = "aura/escrow/v1";

/**
 * Computes the escrow that the data key with this `id` must have for a group key, to verify a
 * stored one.
 */
export function expectedEscrow(id: string, key: Uint8Array, groupKey: Uint8Array): OldEscrow {
  const random = deriveEntropy(key, LABEL, groupKey);
  const factor = scalarFrom(random(64));
  const ephemeral = times(baseElement, factor);
  const secret = hkdf(times(groupKey, factor), LABEL, ephemeral, 32);
  const escrow = { id, groupKey, ephemeral, sealed: sealAtRest(key, secret, groupKey, random) };
  return { ...escrow, proof: proveFactor(factor, proofStatement(escrow), random) };
}

/**
 * Verifies the proof that the author knows the discrete logarithm of the ephemeral key. Decrypting
 * and deriving a key both multiply a point by the share. Without the proof, a device could present
 * a derivation's input as an ephemeral key, and have it evaluated without approval.
 */
export function isWellFormed(escrow: OldEscrow): boolean {
  return provesFactor(proofStatement(escrow), escrow.proof);
}

/** Computes this device's partial decryption of an escrow. Check `isWellFormed` first. */
export function decryptionShare({ ephemeral }: OldEscrow, { secret }: KeyShare): Uint8Array {
  return times(ephemeral, scalars.fromBytes(secret));
}

/**
 * Combines decryption shares and returns the escrowed data key, or `undefined` if the shares are
 * too few or wrong.
 */
export function openEscrow(
  { ephemeral, groupKey, sealed }: OldEscrow,
  shares: readonly PartialValue[],
  threshold: number,
): Uint8Array | undefined {
  try {
    const secret = hkdf(combine(shares, threshold, scalars.ONE), LABEL, ephemeral, 32);
    return openAtRest(sealed, secret, groupKey);
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

function proofStatement({
  id,
  groupKey,
  ephemeral,
  sealed,
}: Omit<OldEscrow, "proof">): FactorStatement {
  return { base: baseElement, product: ephemeral, occasion: labelled(LABEL, id, groupKey, sealed) };
}
