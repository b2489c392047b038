/**
 * SHA-256, domain-separated hashing and byte helpers.
 *
 * Library functions are re-exported with plain signatures, because their own conditional and mapped
 * types are slow to check and should not appear in this package's declarations.
 */
import { equalBytes as nobleEqual } from "@noble/curves/utils.js";
import { sha256 as nobleSha256 } from "@noble/hashes/sha2.js";
import {
  bytesToHex,
  concatBytes as nobleConcat,
  hexToBytes,
  utf8ToBytes as nobleUtf8,
} from "@noble/hashes/utils.js";

import { ProtocolError } from "../../dsl/errors/errors.ts";
import { opensslHashes } from "../platform/node/index.ts";

/** Compares two byte arrays in constant time. */
export const equalBytes: (a: Uint8Array, b: Uint8Array) => boolean = nobleEqual;

/** @tier advanced */
export const toHex: (bytes: Uint8Array) => string = bytesToHex;

export const concatBytes: (...parts: Uint8Array[]) => Uint8Array = nobleConcat;

/**
 * Concatenates a list of any length. Spreading about 130,000 arguments into `concatBytes` would
 * overflow the stack.
 */
export function joinBytes(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export const utf8ToBytes: (text: string) => Uint8Array = nobleUtf8;

/** SHA-256 in pure JavaScript, for every host. */
export const portableSha256: (message: Uint8Array) => Uint8Array = nobleSha256;

/** SHA-256, by OpenSSL in Node, because every event is hashed on admission. */
export const sha256: (message: Uint8Array) => Uint8Array =
  opensslHashes()?.sha256 ?? portableSha256;

/** Hex SHA-256. */
export function sha256Hex(message: Uint8Array): string {
  return toHex(sha256(message));
}

/**
 * Decodes a hexadecimal string.
 * @throws ProtocolError `InvalidInput` if it is not hexadecimal
 */
export function fromHex(hex: string): Uint8Array {
  try {
    return hexToBytes(hex);
  } catch {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "a string is not an even number of hexadecimal digits",
      todo: "pass bytes as hexadecimal, without a prefix",
    });
  }
}

/**
 * Concatenates the parts, each prefixed by its length as four big-endian bytes, so that different
 * lists never give the same bytes.
 * @throws ProtocolError `InvalidInput` for a string with a lone surrogate: UTF-8 would map it to
 * the replacement character and two different strings to one
 */
export function lengthPrefixed(...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const encoded = parts.map(bytesOf);
  const bytes = new Uint8Array(encoded.reduce((sum, { length }) => sum + 4 + length, 0));
  let at = 0;
  for (const part of encoded) {
    for (let shift = 24; shift >= 0; shift -= 8, at += 1) bytes[at] = part.length >>> shift;
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/**
 * Returns a domain-separated SHA-256 of the parts. The label and each part are length-prefixed, so
 * different purposes or splits never collide.
 * @param label the purpose, for example `aura/dkd/commit/v1`
 */
export function labelled(label: string, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const input = lengthPrefixed(label, ...parts);
  const hash = sha256(input);
  input.fill(0);
  return hash;
}

/**
 * Encodes a string as UTF-8, and returns bytes as they are.
 * @throws ProtocolError `InvalidInput` for a string with a lone surrogate
 */
export function bytesOf(part: string | Uint8Array): Uint8Array {
  if (typeof part !== "string") return part;
  if (/\p{Surrogate}/u.test(part)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "a string holds half of a surrogate pair and has no UTF-8 encoding",
      todo: "pass well-formed Unicode",
    });
  }
  return utf8ToBytes(part);
}
