/** Relay URLs and invitation codes as users paste them from a terminal, a chat or an email. */
import { ProtocolError } from "../../dsl/errors.ts";
import { encode, readCbor } from "../../runtime/event/cbor.ts";
import { refuseNewerMessage } from "../../runtime/format/encoded.ts";
import { fits } from "../../runtime/schema.ts";
import { invalidAddress, relayPlace, requireAddress } from "./place.ts";
import type { RelayAccess, RelayPlace } from "./place.ts";

/** Line wrapping with its indentation or reply marks, and invisible characters such as a BOM. */
const WRAPPING = /\\?[^\S\r\n]*[\r\n][\s>]*|\p{Cf}/gu;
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

/** Unpadded base64url. */
export function invitationCode(meeting: RelayPlace): string {
  const base64 = btoa(String.fromCharCode(...encode(meeting)));
  return base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/**
 * Also accepts the whole `aura device join` line.
 *
 * @throws ProtocolError `InvalidInput` for anything but a complete code
 */
export function readInvitationCode(pasted: string): RelayPlace {
  const base64 = (typeof pasted === "string" ? pasted : "")
    .replace(/^.*\bdevice\s+join\s+(?:<[^>]*>|\S+)/s, "")
    .replaceAll(WRAPPING, "")
    .replaceAll(/[\s"'`<>()[\]“”„‘’«».,;!=]/gu, "")
    .replaceAll("-", "+")
    .replaceAll("_", "/");
  if (/^[A-Za-z0-9+/]+$/.test(base64) && base64.length % 4 !== 1) {
    const encoded = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
    const reading = readCbor(encoded, { maxBytes: 1024, maxDepth: 1 });
    if (reading.ok && fits(relayPlace, reading.value)) return reading.value;
    refuseNewerMessage("the invitation code", encoded);
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the invitation code is invalid or incomplete",
    todo: "Copy the whole code that the inviting device shows",
  });
}
