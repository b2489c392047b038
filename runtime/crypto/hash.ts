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
import { nodeModule } from "../platform/node-module.ts";
import { isAscii, writeAscii } from "../ascii.ts";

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

/** Node's one-shot `crypto.hash`, available since 20.12. */
const nativeHash = nodeModule("node:crypto")?.hash;

/**
 * SHA-256, by Node's OpenSSL if available, because every event is hashed on admission. The one-shot
 * call avoids a hash object, which costs more than the hash itself.
 */
export const sha256: (message: Uint8Array) => Uint8Array = nativeHash
  ? (message) => {
      // Request the digest as a binary string, because a `Buffer` would be allocated outside the
      // heap.
      const hash = new Uint8Array(32);
      writeAscii(nativeHash("sha256", message, "binary"), hash, 0);
      return hash;
    }
  : portableSha256;

/** Hex SHA-256. */
export function sha256Hex(message: Uint8Array): string {
  return nativeHash?.("sha256", message, "hex") ?? toHex(portableSha256(message));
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
  return prefixed(parts, (length) => new Uint8Array(length));
}

function prefixed(
  parts: readonly (string | Uint8Array)[],
  allocate: (length: number) => Uint8Array,
): Uint8Array {
  const plain = parts.map((part) =>
    typeof part === "string" && isAscii(part) ? part : bytesOf(part),
  );
  const bytes = allocate(plain.reduce((sum, { length }) => sum + 4 + length, 0));
  let at = 0;
  for (const part of plain) {
    for (let shift = 24; shift >= 0; shift -= 8, at += 1) bytes[at] = part.length >>> shift;
    if (typeof part === "string") writeAscii(part, bytes, at);
    else bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/**
 * A reusable buffer for hash inputs, because allocating one costs more than the hash. With new
 * buffers for the input, its text and the digest, a message costs about 8% more
 * (`npm run bench -- message`).
 */
const scratch = new Uint8Array(2048);

function scratchOfLength(length: number): Uint8Array {
  return length > scratch.length ? new Uint8Array(length) : scratch.subarray(0, length);
}

/**
 * Returns a domain-separated SHA-256 of the parts. The label and each part are length-prefixed, so
 * different purposes or splits never collide.
 * @param label the purpose, for example `aura/dkd/commit/v1`
 */
export function labelled(label: string, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const input = prefixed([label, ...parts], scratchOfLength);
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
