/** The secret of two accounts, as each of them comes to it. */
import { concatBytes, lengthPrefixed } from "../../runtime/crypto/hash.ts";
import { hkdf } from "../../runtime/crypto/kdf.ts";
import type { LinkSide } from "./offer.ts";

/** A secret shared with another account. */
export interface Link {
  /** Hex id of the other account. */
  readonly peer: string;
  /** 32 bytes, the same on both sides. */
  readonly secret: Uint8Array;
  /** 16 bytes to show to the other side, as proof that this account has the secret. */
  readonly shown: Uint8Array;
  /** The 16 bytes that the other side must show. */
  readonly expected: Uint8Array;
}

/**
 * Mixes what the accounts' lasting keys give with what their keys for this link give. Both sides name the keys in one
 * order, and who has another in mind comes to another secret.
 *
 * @param lasting one link key's secret times the other's element
 * @param ephemeral the same of the keys for this link
 */
export function linkOf(
  own: LinkSide,
  peer: LinkSide,
  lasting: Uint8Array,
  ephemeral: Uint8Array,
): Link {
  const sides = [own, peer].toSorted((a, b) => (a.account < b.account ? -1 : 1));
  const keys = sides.flatMap((side) => [side.account, side.linkKey, side.ephemeral]);
  const secret = hkdf(concatBytes(lasting, ephemeral), "aura/link/v1", lengthPrefixed(...keys), 32);
  const confirmation = (account: string): Uint8Array =>
    hkdf(secret, "aura/link/confirmation/v1", account, 16);
  const { account } = peer;
  return {
    peer: account,
    secret,
    shown: confirmation(own.account),
    expected: confirmation(account),
  };
}
