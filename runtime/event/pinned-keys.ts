/**
 * Encodes the threshold keys that a session's opening record pins. Version 0.5 refuses an origin
 * with an unknown field, and with it all later events of its author. The keys therefore travel in the
 * origin's `nonce`.
 */
import type { PublicPackage } from "../../dsl/model/keys.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { bytes, deviceId, fits, optional, publicPackage, record, table } from "../schema.ts";
import { encode, readCbor } from "../value/cbor.ts";

/** The fields of a session that describe its threshold keys. */
export interface PinnedKeys {
  /** The public package of each key in the choreography's header, by the key's name. */
  readonly keys?: Readonly<Record<string, PublicPackage>> | undefined;
  /**
   * Between contacts, the device name on each participant's card, by participant id. A public package lists its holders
   * by those names. @internal
   */
  readonly deviceNames?: Readonly<Record<string, string>> | undefined;
}

interface Unpacked extends PinnedKeys {
  readonly nonce: Uint8Array;
}

/** The longest nonce that is taken as it is. One with keys has at least a package's 96 bytes of elements. */
const MAX_PLAIN_NONCE = 96;
const limits = Object.freeze({ maxBytes: 256 * 1024, maxDepth: 5 });

const packed = /* @__PURE__ */ record<Unpacked>({
  nonce: bytes(),
  keys: table(publicPackage),
  deviceNames: optional(table(deviceId)),
});

/** Returns the origin's `nonce` field: the random nonce, with the session's keys if it has any. */
export function packNonce(nonce: Uint8Array, { keys, deviceNames }: PinnedKeys): Uint8Array {
  return keys === undefined ? nonce : encode({ nonce, keys, ...present({ deviceNames }) });
}

/** Reverses {@link packNonce}. */
export function unpackNonce(field: Uint8Array): Unpacked {
  const reading = field.length > MAX_PLAIN_NONCE ? readCbor(field, limits) : undefined;
  return reading?.ok === true && fits(packed, reading.value) ? reading.value : { nonce: field };
}

/** Returns the name by which a public package would list a participant. */
export function deviceNameOf({ deviceNames = {} }: PinnedKeys, participant: string): string {
  return Object.entries(deviceNames).find(([id]) => id === participant)?.[1] ?? participant;
}

/** Returns the keys that a nested session inherits: those of its caller that its own header names. */
export function inheritedKeys(
  { keys, deviceNames }: PinnedKeys,
  names: readonly string[] | undefined,
): PinnedKeys {
  if (keys === undefined || names === undefined) return {};
  const own = Object.entries(keys).filter(([name]) => names.includes(name));
  return { keys: Object.fromEntries(own), ...present({ deviceNames }) };
}
