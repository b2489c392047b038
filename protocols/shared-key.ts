/**
 * The types of a threshold key: its public package and a member's share. A session identifies its
 * key by hash, and each device compares that hash with the package that it holds.
 */
import { ProtocolError } from "../dsl/index.ts";
import type { PublicPackage } from "../dsl/index.ts";
import type { GroupKey } from "../runtime/account/constitution.ts";
import { equalBytes } from "../runtime/crypto/hash.ts";
import { packageHash } from "../runtime/crypto/key-package.ts";
import { bytes, list, number, record, text } from "../runtime/schema.ts";

export { memberNumber, publicPackageOf, verifyingShareOf } from "../runtime/crypto/key-package.ts";
export { packageHash };
export type { PublicPackage };

/**
 * One member's secret share, with the public package. Both are type aliases because a key store's
 * value type does not accept interfaces.
 * @tier advanced
 */
export type KeyShare = {
  /** The member's secret share: a scalar, 32 bytes little endian. */
  readonly secret: Uint8Array;
  readonly publicPackage: PublicPackage;
};

class UnstoredShare implements KeyShare {
  readonly secret: Uint8Array;
  readonly publicPackage: PublicPackage;

  constructor({ secret, publicPackage }: KeyShare) {
    this.secret = secret;
    this.publicPackage = publicPackage;
  }
}

/**
 * Returns a share for a session's inputs that is not stored with them, since only plain data is. A
 * session that waits for a user would otherwise keep the share on disk after a resharing.
 */
export function unstored(share: KeyShare): KeyShare {
  return new UnstoredShare(share);
}

/** The schema that validates a stored key share. @tier advanced */
export const keyShare = record<KeyShare>({
  secret: bytes(32),
  publicPackage: record<PublicPackage>({
    account: text(),
    keyset: text(),
    threshold: number(),
    members: list(text()),
    groupKey: bytes(32),
    commitments: list(bytes(32)),
    verifyingShares: list(bytes(32)),
  }),
});

/** The session parameters that identify a threshold key. @tier advanced */
export interface AboutKey {
  /** The {@link packageHash} of the key's public package. */
  readonly packageHash: Uint8Array;
  /** The key's threshold, repeated here so that a step can use it as `atLeast`. */
  readonly threshold: number;
}

/** Returns the session parameters that identify a key. @tier advanced */
export function aboutKey(shared: PublicPackage): AboutKey {
  return { packageHash: packageHash(shared), threshold: shared.threshold };
}

/**
 * Returns the constitution's entry for a package, to pass to `AccountKeeper.change({ keys })`.
 * @param token the fencing token of the lock under which the package was made; 0 for the first
 * package, which needs no lock
 */
export function groupKeyOf(shared: PublicPackage, token: number): GroupKey {
  const { keyset, groupKey, threshold } = shared;
  return { keyset, groupKey, packageHash: packageHash(shared), threshold, token };
}

interface Holding {
  readonly self: string;
  readonly params: AboutKey;
  readonly device: { readonly key?: KeyShare };
}

/**
 * Returns this device's key share, after checking that it belongs to the public package whose hash
 * is in the session's params.
 * @throws ProtocolError `InvalidInput` on a mismatch. It blames nobody, because this device may be
 * the one that is behind
 */
export function heldKey({ self, params, device }: Holding): KeyShare {
  const { key } = device;
  if (key !== undefined) {
    const held = aboutKey(key.publicPackage);
    const isSame = equalBytes(held.packageHash, params.packageHash);
    if (isSame && held.threshold === params.threshold) return key;
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the session's key, threshold or members do not match this device's share",
    todo: "Let this device sync, or start a session with the account's current key",
    where: { device: self },
  });
}
