/** Invitation codes, as shown and as users paste them. */
import { ProtocolError } from "../../dsl/errors.ts";
import { encode, readCbor } from "../../runtime/value/cbor.ts";
import { refuseNewerMessage } from "../../runtime/value/newer-message.ts";
import { fits } from "../../runtime/schema.ts";
import { WRAPPING } from "./pasted.ts";
import { relayPlace } from "./place.ts";
import type { RelayPlace } from "./place.ts";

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
