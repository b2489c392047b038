/**
 * Signing without showing the statement to ledger readers. The session's parameters carry the encrypted statement, and
 * the signature and its shares are masked: otherwise a reader could test guesses of the statement against them.
 */
import { hkdf } from "../../runtime/crypto/kdf.ts";
import { lengthPrefixed } from "../../runtime/crypto/hash.ts";
import type { Statement } from "./statement.ts";

/** The decrypted parameters of a signing session whose statement is encrypted. */
export interface UnsealedStatement extends Omit<Statement, "account"> {
  /**
   * 32 random bytes that derive the masks which hide the signature and its shares from ledger
   * readers.
   */
  readonly mask: Uint8Array;
}

interface Masking {
  readonly session: string;
  readonly device: { readonly unsealed?: UnsealedStatement };
}

/**
 * Masks or unmasks one signer's signature share in one attempt, so that ledger readers cannot test
 * guesses of an encrypted statement against it.
 */
export function maskShare(
  context: Masking & { readonly turn: number },
  signer: string,
  share: Uint8Array,
): Uint8Array {
  return masked(context, `share ${context.turn} ${signer}`, share);
}

/**
 * Masks or unmasks the signature of an encrypted statement, so that ledger readers cannot test
 * guesses against it.
 */
export function maskSignature(context: Masking, signature: Uint8Array): Uint8Array {
  return masked(context, "signature", signature);
}

/**
 * XORs a value with a pad derived from `label`, or returns it unchanged if the session's statement
 * is public. Each label is used for one value per session, so no pad is reused. The event's
 * signature authenticates the result.
 */
function masked({ session, device }: Masking, label: string, value: Uint8Array): Uint8Array {
  if (device.unsealed === undefined || value.length === 0) return value;
  const info = lengthPrefixed(session, label);
  const pad = hkdf(device.unsealed.mask, "aura/signing/mask/v1", info, value.length);
  return value.map((byte, index) => byte ^ (pad[index] ?? 0));
}
