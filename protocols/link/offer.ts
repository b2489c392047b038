/**
 * Link offers. A *link* is a secret that two accounts agree on by Diffie–Hellman. An offer holds
 * one account's public keys for that: its long-term link key and an ephemeral key for one link.
 * The account signs it with its group key, and the application delivers it to the peer.
 */
import { ProtocolError } from "../../dsl/index.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { concatBytes } from "../../runtime/crypto/hash.ts";
import { baseElement, scalarFrom, scalars, times } from "../../runtime/crypto/ristretto.ts";
import { encode, readCbor } from "../../runtime/value/cbor.ts";
import { bytes, fits, integer, record, text } from "../../runtime/schema.ts";
import type { Schema } from "../../runtime/schema.ts";
import type { PublicPackage } from "../shared-key.ts";
import type { Statement } from "../signing/statement.ts";
import { refuseNewerMessage } from "../../runtime/value/newer-message.ts";

/** One account's public keys for a link, a secret that it shares with another account. */
export interface LinkSide {
  /** Hex id of the account. */
  readonly account: string;
  /** The public key of the account's `link` key, 32 bytes. */
  readonly linkKey: Uint8Array;
  /** The public key for the secret from {@link drawEphemeral}, 32 bytes. */
  readonly ephemeral: Uint8Array;
}

export interface LinkOffer extends LinkSide {
  /** The Unix time in seconds from which the offer is no longer valid. */
  readonly until: number;
}

export interface SignedOffer extends LinkOffer {
  /** The account's group signature of the {@link linkStatement}. */
  readonly signature: Uint8Array;
}

export const signedOffer: Schema<SignedOffer> = record<SignedOffer>({
  account: text({ matches: /^[0-9a-f]{64}$/ }),
  linkKey: bytes(32),
  ephemeral: bytes(32),
  until: integer({ min: 0 }),
  signature: bytes(64),
});

/**
 * Generates the ephemeral secret for one link. Store it, for example in a key store's `erasable`,
 * and erase it once the link is made. The link's secret then cannot be recomputed, even with both
 * accounts' link keys.
 * @tier advanced
 */
export function drawEphemeral(random: RandomBytes): Uint8Array {
  return scalars.toBytes(scalarFrom(random(64)));
}

/** Returns this account's public keys for a link, given its link key and the ephemeral secret. */
export function sideOf(key: PublicPackage, ephemeral: Uint8Array): LinkSide {
  const { account, groupKey } = key;
  const own = times(baseElement, scalars.fromBytes(ephemeral));
  return { account, linkKey: groupKey, ephemeral: own };
}

/** Returns the statement that an account signs, with `signThreshold`, to offer a link. @tier advanced */
export function linkStatement({ account, linkKey, ephemeral, until }: LinkOffer): Statement {
  return { account, purpose: "link", message: concatBytes(linkKey, ephemeral), until };
}

/**
 * Encodes an offer to link accounts, for a message or a QR code. It contains no secret.
 * @tier advanced
 */
export function encodeOffer({ signature, ...offer }: SignedOffer): Uint8Array {
  return encode({ ...offer, signature });
}

/**
 * Decodes an offer. The signature is not checked here: the devices check it in the link session.
 * @throws ProtocolError `NotAdmitted` if the bytes are not an offer
 * @tier advanced
 */
export function readOffer(encoded: Uint8Array): SignedOffer {
  const reading = readCbor(encoded, { maxBytes: 1024, maxDepth: 2 });
  if (reading.ok && fits(signedOffer, reading.value)) return reading.value;
  refuseNewerMessage("the link offer", encoded);
  throw new ProtocolError({
    code: "NotAdmitted",
    what: "the link offer is invalid",
    todo: "Have the other side send it again",
  });
}
