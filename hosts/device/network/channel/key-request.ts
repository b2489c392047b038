/**
 * The request with which a device asks for the current channel key when it cannot decrypt the key's
 * announcement: it was restored from a backup that lacks the sealing key, or is new in a recovery.
 * The request cannot be a ledger event, because the device's latest events are in the channel that
 * it cannot read.
 */
import { labelled } from "../../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES } from "../../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { bytes, deviceId, fits, integer, oneOf, record } from "../../../../runtime/schema.ts";
import { nameOfKey } from "../../../../runtime/session/sealing/offers.ts";
import type { NoticeReader, Recipient } from "./notice.ts";

export interface KeyRequest {
  readonly version: 2;
  /** The id of the requesting device. */
  readonly from: string;
  /**
   * The number of the account's former members. A key request is valid only until the next removal.
   */
  readonly left: number;
  /**
   * Orders one device's requests for the channel key. Only the one with the highest serial counts.
   */
  readonly serial: number;
  /** A temporary public key, to which the channel key is to be sealed. */
  readonly key: Uint8Array;
  readonly signature: Uint8Array;
}

const schema = record<KeyRequest>({
  version: oneOf(2),
  from: deviceId,
  left: integer(),
  serial: integer(),
  key: bytes(SEALING_KEY_BYTES),
  signature: bytes(64),
});

/**
 * Encodes and signs a `KeyRequest`. The signature is bound to `logId`, the relay log in which the
 * request is posted.
 */
export function makeKeyRequest(
  { device, ledger, logId }: NoticeReader,
  serial: number,
  key: Uint8Array,
  left: number = ledger.state.constitution.former.length,
): Uint8Array {
  const request = { version: 2, from: device.id, left, serial, key } as const;
  return encode({
    ...request,
    signature: signatures.sign(device.signing.secretKey, signedBytes(logId, request)),
  });
}

export function readKeyRequest(encoded: Uint8Array): KeyRequest | undefined {
  const reading = readCbor(encoded, { maxBytes: 2048, maxDepth: 1 });
  return reading.ok && fits(schema, reading.value) ? reading.value : undefined;
}

/**
 * Returns the members that ask for the channel key, each with the temporary public key from its
 * latest valid request.
 */
export function requesters(
  { ledger, logId }: NoticeReader,
  requests: readonly KeyRequest[],
): readonly Recipient[] {
  const { members, former } = ledger.state.constitution;
  return members.flatMap(({ id, signingKey }) => {
    const latest = requests
      .filter(({ from, left }) => from === id && left === former.length)
      .toSorted((a, b) => b.serial - a.serial || (nameOfKey(a.key) < nameOfKey(b.key) ? -1 : 1))
      .find((request) =>
        signatures.verify(signingKey, signedBytes(logId, request), request.signature),
      );
    return latest === undefined ? [] : { to: id, key: latest.key, name: nameOfKey(latest.key) };
  });
}

function signedBytes(
  logId: string,
  { from, left, serial, key }: Omit<KeyRequest, "signature">,
): Uint8Array {
  return labelled("aura/key-request/v1", logId, encode({ from, left, serial, key }));
}
