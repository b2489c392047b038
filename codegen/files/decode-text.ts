import { legacyHookDecode } from "@exodus/bytes/encoding-browser.js";

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, as the WHATWG Encoding Standard's "decode" does,
 * and turns every line end into LF. Also runs in browsers.
 */
export function decodeText(bytes: Uint8Array): string {
  return legacyHookDecode(bytes).replaceAll(/\r\n?/g, "\n");
}
