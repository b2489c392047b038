/** Searches a value for a key share, in the forms that ordinary code gives it. */
import { base64nopad, base64urlnopad } from "@scure/base";
import { bytesToNumberLE } from "@noble/curves/utils.js";
import { isArrayBuffer, isObject } from "../../../dsl/support/built-ins.ts";
import { toHex } from "../../crypto/hash.ts";
import { partsOf } from "../../value/parts.ts";
import { isSecret } from "../../value/secret.ts";

/**
 * Checks whether a value holds one of the shares: as bytes in either order, a number, a list of
 * bytes, or hex, base64 or decimal text. It looks into field names, errors and secret boxes, and runs no getter.
 */
export function holdsShare(value: unknown, shares: readonly Uint8Array[]): boolean {
  if (shares.length === 0) return false;
  const forms = shares.flatMap(formsOf);
  for (const part of partsOf(value)) {
    if (isSecret(part) && holdsShare(part.reveal(), shares)) return true;
    const texts = textsOf(part).filter(({ length }) => length >= MIN_LENGTH);
    if (texts.some((text) => forms.some((form) => text.includes(form)))) return true;
  }
  return false;
}

/** The length of a share's shortest form, its 32 bytes. */
const MIN_LENGTH = 32;

function formsOf(share: Uint8Array): readonly string[] {
  const scalar = bytesToNumberLE(share);
  const texts = [Uint8Array.from(share), share.toReversed()].flatMap((bytes) => {
    // Base64 encodes groups of three bytes, so its digits depend on where the share begins.
    const runs = [0, 1, 2].map((skipped) => bytes.subarray(skipped, skipped + 30));
    const encoded = runs.flatMap((run) => [base64nopad.encode(run), base64urlnopad.encode(run)]);
    const json = JSON.stringify(bytes);
    return [latin1(bytes), bytes.join(), json, toHex(bytes), ...encoded];
  });
  const numbers = [scalar.toString(16), String(scalar)];
  return [...texts, ...numbers].filter(({ length }) => length >= MIN_LENGTH);
}

/** Returns the texts in which a part of a value could show a share. */
function textsOf(part: unknown): readonly string[] {
  if (typeof part === "bigint") return [String(part)];
  // Consoles put spaces and line breaks between a share's bytes.
  if (typeof part === "string") return [part, part.toLowerCase().replaceAll(/\s/g, "")];
  if (!isObject(part)) return [];
  if (isArrayBuffer(part)) return textsOf(new Uint8Array(part));
  if (ArrayBuffer.isView(part))
    return textsOf(latin1(new Uint8Array(part.buffer, part.byteOffset, part.byteLength)));
  const fields = Object.entries(Object.getOwnPropertyDescriptors(part));
  const numbers = fields.flatMap(([, { value }]) => (typeof value === "number" ? value : []));
  return [numbers.join(), ...textsOf(fields.map(([name]) => name).join(";"))];
}

/** Converts in pieces, because a call takes a limited number of arguments. */
function latin1(bytes: Uint8Array): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += 8192)
    text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return text;
}
