/** Relay URLs as users paste them from a terminal, a chat or an email. */
import { invalidAddress, requireAddress } from "./place.ts";
import type { RelayAccess } from "./place.ts";

/** Line wrapping with its indentation or reply marks, and invisible characters such as a BOM. */
export const WRAPPING = /\\?[^\S\r\n]*[\r\n][\s>]*|\p{Cf}/gu;
const QUOTED = /^["'`<(“”„‘’«»]+\s*(.*?)\s*["'`>)“”‘’«»]+[.,;]?$/u;

/**
 * The URL to store. An address for a `relayAdapter` belongs to the application and is left as it is.
 *
 * @throws ProtocolError `InvalidInput` if no WebSocket could connect to it
 */
export function readAddress(pasted: string, access: RelayAccess): string {
  if (typeof pasted !== "string") throw invalidAddress();
  if (access.relayAdapter !== undefined) {
    requireAddress(pasted, access);
    return pasted;
  }
  const text = pasted
    .replaceAll(WRAPPING, "")
    .trim()
    .replace(QUOTED, "$1")
    // Punctuation after the token of `aura relay` cannot be part of it.
    .replace(/(?<=^[^/]*\/\/[^/]*\/[0-9a-f]{32})[/.,;:!?)'"]+$/, "");
  requireAddress(text, access);
  if (/[\s"<>`“”‘’«»\p{Cc}]/u.test(text)) throw invalidAddress("it contains a space or a quote");
  if (/…|\.\.\.$/.test(text)) throw invalidAddress("it was cut off");
  if (text.includes("#")) throw invalidAddress("a WebSocket URL cannot contain #");
  if (/^[^?]+(?:ws|http)s?:\/\//i.test(text)) throw invalidAddress("it contains two URLs");
  if (new URL(text).port === "0") throw invalidAddress("its port is 0");
  return text;
}
