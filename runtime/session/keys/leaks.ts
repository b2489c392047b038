/** Searches a value for a key share, in the forms that ordinary code gives it. */
import { bytesToNumberLE } from "@noble/curves/utils.js";
import { toHex } from "../../crypto/hash.ts";
import { isSecret, partsOf } from "../../value/secret.ts";

/**
 * Checks whether a value holds one of the shares: as bytes in either order, a number, a list of
 * bytes, or hex, base64 or decimal text. It looks into errors and secret boxes, and runs no getter.
 */
export function holdsShare(value: unknown, shares: readonly Uint8Array[]): boolean {
  if (shares.length === 0) return false;
  const forms = shares.flatMap(formsOf);
  for (const part of partsOf(value)) {
    if (isSecret(part) && holdsShare(part.reveal(), shares)) return true;
    const text = textOf(part);
    if (text.length >= MIN_LENGTH && forms.some((form) => text.includes(form))) return true;
  }
  return false;
}

/** The length of a share's shortest form, its 32 bytes. */
const MIN_LENGTH = 32;

function formsOf(share: Uint8Array): readonly string[] {
  const scalar = bytesToNumberLE(share);
  const texts = [Uint8Array.from(share), share.toReversed()].flatMap((bytes) => {
    // The last digits depend on the bytes that follow the share.
    const base64 = btoa(latin1(bytes)).slice(0, 42);
    const base64url = base64.replaceAll("+", "-").replaceAll("/", "_");
    return [latin1(bytes), bytes.join(), base64, base64url];
  });
  const hex = [toHex(share), scalar.toString(16)].flatMap((each) => [each, each.toUpperCase()]);
  return [...texts, ...hex, String(scalar)].filter(({ length }) => length >= MIN_LENGTH);
}

function textOf(part: unknown): string {
  if (typeof part === "string" || typeof part === "bigint") return String(part);
  if (ArrayBuffer.isView(part))
    return latin1(new Uint8Array(part.buffer, part.byteOffset, part.byteLength));
  return Array.isArray(part) && part.every((each) => typeof each === "number") ? part.join() : "";
}

/** Converts in pieces, because a call takes a limited number of arguments. */
function latin1(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += 8192)
    text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return text;
}
