/**
 * A key that members share, as each of them holds it: its own share, with all that belongs to it. A session only
 * names the key that it is about, and every device compares that with what it holds itself.
 */
import { ProtocolError } from "../dsl/index.ts";
import type { GroupKey } from "../runtime/account/constitution.ts";
import { equalBytes, labelled } from "../runtime/crypto/hash.ts";
import { verifyingShareAt } from "../runtime/crypto/secret-sharing.ts";
import { bytes, list, number, record, text } from "../runtime/schema.ts";

/** What everyone may know of a shared key. */
export type PublicPackage = {
  /** Hex id of the account whose key it is. */
  readonly account: string;
  /** What the key is for: each key set of an account has a key of its own. */
  readonly keyset: string;
  /** How many members together can use the key. */
  readonly threshold: number;
  /** Device ids, in the order of their shares: the first is member 1. */
  readonly members: readonly string[];
  /** The public key: 32 bytes, a ristretto255 element. */
  readonly groupKey: Uint8Array;
  /** The polynomial's coefficients times the base element; the first is the public key. */
  readonly commitments: readonly Uint8Array[];
  /** Each member's share times the base element. */
  readonly verifyingShares: readonly Uint8Array[];
};

/** What one member holds. No interface, as the public package: a key store takes it as it is. */
export type KeyShare = {
  /** A scalar, 32 bytes little endian. */
  readonly secret: Uint8Array;
  readonly publicPackage: PublicPackage;
};

/** By it a device checks what it has stored of a share. */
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

/** The public package of a key with these commitments. */
export function publicPackageOf(
  about: Pick<PublicPackage, "account" | "keyset" | "members">,
  commitments: readonly Uint8Array[],
): PublicPackage {
  const { account, keyset, members } = about;
  const [groupKey = new Uint8Array()] = commitments;
  const verifyingShares = members.map((_, index) => verifyingShareAt(commitments, index + 1));
  const threshold = commitments.length;
  return { account, keyset, threshold, members, groupKey, commitments, verifyingShares };
}

/** Names a public package: 32 bytes over everything in it. */
export function packageHash(shared: PublicPackage): Uint8Array {
  const { account, keyset, threshold, members, groupKey } = shared;
  const { commitments, verifyingShares } = shared;
  const counts = [threshold, members.length, commitments.length, verifyingShares.length].join(" ");
  const elements = [groupKey, ...commitments, ...verifyingShares];
  return labelled("aura/package/v1", account, keyset, counts, ...members, ...elements);
}

/** The number of a member's share, from 1; 0 for a device that has none. */
export function memberNumber({ members }: Pick<PublicPackage, "members">, device: string): number {
  return members.indexOf(device) + 1;
}

/** A member's share times the base element; no bytes for a device that has none. */
export function verifyingShareOf(shared: PublicPackage, device: string): Uint8Array {
  return shared.verifyingShares[memberNumber(shared, device) - 1] ?? new Uint8Array();
}

/** Which key a session is about. */
export interface AboutKey {
  /** {@link packageHash} of its public package. */
  readonly packageHash: Uint8Array;
  /** How many members it takes, for the language to count. */
  readonly threshold: number;
}

/** The parameters by which a session names a key. */
export function aboutKey(shared: PublicPackage): AboutKey {
  return { packageHash: packageHash(shared), threshold: shared.threshold };
}

/**
 * What the account's constitution says of the key, for `AccountKeeper.change({ keys })`.
 *
 * @param token of the operation lock under which the package was made; 0 for the first, made without one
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
 * The key that this device holds, where the session is about that very one.
 *
 * @throws ProtocolError `InvalidInput`, which blames nobody: this device may be the one that is behind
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
    what: "the session is about another key, threshold or members than this device holds",
    todo: "Let this device sync, or start a session with the account's current key",
    where: { device: self },
  });
}
