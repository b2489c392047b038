/** Derives the shared secret of two linked accounts, and its confirmation values. */
import { concatBytes, lengthPrefixed } from "../../runtime/crypto/hash.ts";
import { hkdf } from "../../runtime/crypto/kdf.ts";
import type { LinkSide } from "./offer.ts";

/** A secret shared with another account. @tier advanced */
export interface Link {
  /** Hex id that the other account gave in its offer. It proves nothing: identify a link by `publicKey`. */
  readonly peer: string;
  /**
   * The other account's signing key, as passed to `Home.link`. Absent if version 0.4 or earlier made
   * the link, or if the application ran the protocol itself.
   */
  readonly publicKey?: Uint8Array;
  /** The linked accounts' shared secret: 32 bytes, the same on both sides. */
  readonly secret: Uint8Array;
  /** 16 bytes to show to the other side, as proof that this account has the secret. */
  readonly shown: Uint8Array;
  /** The 16 bytes that the other account must show, as proof that it has the secret. */
  readonly expected: Uint8Array;
}

/**
 * Derives the link from the long-term and the ephemeral Diffie–Hellman results. Both sides hash the
 * account ids and public keys in the same order, so sides that disagree on any of them get
 * different secrets.
 * @param lasting one account's secret link key times the other's public link key
 * @param ephemeral the same product for the ephemeral keys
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
