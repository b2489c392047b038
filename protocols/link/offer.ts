/**
 * What an account tells another one to be linked with it: its link key, and a key for this link alone. The account's
 * group signs it, and the application carries it over.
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

/** The keys that an account brings to a link. */
export interface LinkSide {
  /** Hex id of the account. */
  readonly account: string;
  /** Public key of its key set `link`, 32 bytes. */
  readonly linkKey: Uint8Array;
  /** Public side of what {@link drawEphemeral} gave, 32 bytes. */
  readonly ephemeral: Uint8Array;
}

export interface LinkOffer extends LinkSide {
  /** The first second in which it is no longer good, counted from 1970. */
  readonly until: number;
}

export interface SignedOffer extends LinkOffer {
  /** Of the account's group, for the {@link linkStatement}. */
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
 * The secret of a key for one link. Keep it, in `erasable` of a key store say, until the link is made, and erase it
 * then: nobody finds the link's secret afterwards, whatever else they find.
 */
export function drawEphemeral(random: RandomBytes): Uint8Array {
  return scalars.toBytes(scalarFrom(random(64)));
}

/** What this account brings to a link. */
export function sideOf(key: PublicPackage, ephemeral: Uint8Array): LinkSide {
  const { account, groupKey } = key;
  const own = times(baseElement, scalars.fromBytes(ephemeral));
  return { account, linkKey: groupKey, ephemeral: own };
}

/** What an account's group signs, by `signThreshold`, to offer a link. */
export function linkStatement({ account, linkKey, ephemeral, until }: LinkOffer): Statement {
  return { account, purpose: "link", message: concatBytes(linkKey, ephemeral), until };
}

/** An offer as bytes, for a message or a code to scan. Nothing of it is secret. */
export function encodeOffer({ signature, ...offer }: SignedOffer): Uint8Array {
  return encode({ ...offer, signature });
}

/**
 * The offer that these bytes are. Whether it holds, the devices check when they link.
 *
 * @throws ProtocolError `NotAdmitted` for other bytes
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
