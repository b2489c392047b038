/** Parses relay URLs and codes that users paste from a terminal, a chat or an email. */
import { base64urlnopad } from "@scure/base";
import { invalidAddress, requireAddress } from "./place.ts";
import type { RelayAccess } from "./place.ts";

/**
 * Matches line wrapping with its indentation or reply marks, and invisible characters such as a
 * BOM.
 */
export const WRAPPING = /\\?[^\S\r\n]*[\r\n][\s>]*|\p{Cf}/gu;
/** Matches text in quotes or brackets, perhaps followed by punctuation, and captures the inside. */
const QUOTED = /^[\p{QMark}`<(]+\s*(.*?)\s*[\p{QMark}`>)]+[.,;]?$/u;

/** Far more than a message with a code or a card has. */
const MAX_PASTED = 1 << 20;

/** Returns the input, or an empty text if it is none or too long to search. */
export function searchable(pasted: unknown): string {
  return typeof pasted === "string" && pasted.length <= MAX_PASTED ? pasted : "";
}

/**
 * Cleans up and validates a pasted relay URL. An address for a `relayAdapter` belongs to the
 * application and is returned unchanged.
 * @throws ProtocolError `InvalidInput` if no WebSocket could connect to it
 */
export function readAddress(pasted: string, access: RelayAccess): string {
  if (typeof pasted !== "string") throw invalidAddress();
  if (access.relayAdapter !== undefined || pasted.length > MAX_PASTED) {
    requireAddress(pasted, access);
    return pasted;
  }
  const text = pasted
    .replaceAll(WRAPPING, "")
    .trim()
    .replace(QUOTED, "$1")
    // Strip punctuation after the hex token that `aura relay` prints, since it cannot be part of
    // the token.
    .replace(/(?<=^[^/]*\/\/[^/]*\/[0-9a-f]{32})[/.,;:!?)'"]+$/, "");
  requireAddress(text, access);
  if (/[\s"<>`“”‘’«»\p{Cc}]/u.test(text)) throw invalidAddress("it contains a space or a quote");
  if (/…|\.\.\.$/.test(text)) throw invalidAddress("it was cut off");
  if (text.includes("#")) throw invalidAddress("a WebSocket URL cannot contain #");
  if (/^[^?]+(?:ws|http)s?:\/\//i.test(text)) throw invalidAddress("it contains two URLs");
  if (new URL(text).port === "0") throw invalidAddress("its port is 0");
  return text;
}

/**
 * Finds the base64url codes in a message that begin with `prefix`. A space may be a wrapped line or
 * the end of the code, so each code is returned as its words, without the prefix. A match counts as
 * a code only if a run of 16 characters without a space follows soon.
 */
export function codesIn(message: string, prefix: string): readonly (readonly string[])[] {
  // Turn into spaces the reply marks, Markdown escapes, quoted-printable soft line breaks, and
  // escapes of HTML, JSON and links.
  const spaced = message
    .replaceAll(/%3A/gi, ":")
    .replaceAll(/<\/?(?:w?br|div|p) ?\/?>|&\w+;|\\[nrt]|%[02][\dAD]/gi, " ")
    .replaceAll(/[\s\p{Cf}>|│\\=]+/gu, " ");
  const start = new RegExp(`${prefix.split("").join(" ?")}(?=([\\w -]{0,4000}))`, "gi");
  return [...spaced.matchAll(start)]
    .map(([, rest = ""]) => rest)
    .filter((rest) => /^.{0,40}\S{16}/.test(rest))
    .map((rest) => rest.split(" "));
}

/** Joins as few of the leading `words` as `read` accepts, and returns its result. */
export function readWords<T>(
  words: readonly string[],
  read: (code: string) => T | undefined,
): T | undefined {
  let code = "";
  for (const word of words) {
    code += word;
    // Also try without trailing `_` and `-`, which may be Markdown emphasis or a dash although they
    // are in the code's alphabet.
    for (let end = code.length; end >= code.length - 3; end -= 1) {
      const found = read(code.slice(0, end));
      if (found !== undefined) return found;
      if (!/[_-]/.test(code.charAt(end - 1))) break;
    }
  }
  return undefined;
}

/** Decodes a code, or returns `undefined` if it is not unpadded base64url. */
export function bytesOfCode(code: string): Uint8Array | undefined {
  try {
    return base64urlnopad.decode(code);
  } catch {
    return undefined;
  }
}
