/**
 * The key types of FROST. Public declarations import this file, so it must not use a library's
 * types.
 */

/** The public side of a shared Ed25519 key. */
export interface FrostPublic {
  /** The number of signers needed for a signature, from 2 to `size`. */
  readonly threshold: number;
  /** The number of shares of the key. */
  readonly size: number;
  /** The group's Ed25519 public key, which verifies its threshold signatures. */
  readonly groupKey: Uint8Array;
  /** Each share times the base point; the first is that of share 1. */
  readonly verifyingShares: readonly Uint8Array[];
}

/** One signer's secret share of a FROST threshold key. */
export interface FrostSecret {
  /** The share's number, from 1. */
  readonly identifier: number;
  /** A scalar, 32 bytes little endian. */
  readonly secret: Uint8Array;
}
