/**
 * Hashes, and the byte helpers that go with them. SHA-256 throughout.
 *
 * The libraries' functions stand under plain signatures: their own types are conditional and mapped ones over each
 * byte array, of which the compiler works out all, and a program that uses the built package is not to meet them.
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

/** In constant time. */
export const equalBytes: (a: Uint8Array, b: Uint8Array) => boolean = nobleEqual;

/** @tier advanced */
export const toHex: (bytes: Uint8Array) => string = bytesToHex;

export const concatBytes: (...parts: Uint8Array[]) => Uint8Array = nobleConcat;

/** The same of a list, however long: a call has no space for 130,000 arguments. */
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

/** In JavaScript, the same everywhere. */
export const portableSha256: (message: Uint8Array) => Uint8Array = nobleSha256;

/** Node has had it since 20.12. */
const nativeHash = nodeModule("node:crypto")?.hash;

/**
 * By Node's OpenSSL where there is one: each event is hashed before it is admitted. In one call, since
 * a hash object an event is garbage that costs more than the hash.
 */
export const sha256: (message: Uint8Array) => Uint8Array = nativeHash
  ? (message) => {
      // Text with a character for each byte: a `Buffer` would be allocated outside the heap.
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
 * Bytes of a hexadecimal string.
 *
 * @throws ProtocolError `InvalidInput` where it is not hexadecimal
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
 * One byte string for a list of parts: each part after its length, four bytes big endian. Two
 * lists of the same number of parts give the same bytes only if they are equal part by part.
 *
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
 * Holds the input of a hash, which costs less to compute than a buffer does to allocate. With new buffers for the input, its
 * text and the digest, a message costs about 8% more (`npm run bench -- message`).
 */
const scratch = new Uint8Array(2048);

function borrow(length: number): Uint8Array {
  return length > scratch.length ? new Uint8Array(length) : scratch.subarray(0, length);
}

/**
 * SHA-256 of the parts under a label, every one length-prefixed: hashes made for different
 * purposes, or of the same bytes cut differently, never meet.
 *
 * @param label the purpose, for example `aura/dkd/commit/v1`
 */
export function labelled(label: string, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  const input = prefixed([label, ...parts], borrow);
  const hash = sha256(input);
  input.fill(0);
  return hash;
}

/** @throws ProtocolError `InvalidInput` for a string with a lone surrogate */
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
