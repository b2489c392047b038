/**
 * Fast paths for ASCII text, which is its own UTF-8 encoding. For short text, a loop is faster than
 * `TextEncoder`, which makes a message about 6% slower if the CBOR writer uses it
 * (`npm run bench -- message`).
 */

export function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 0x7f) return false;
  return true;
}

/** Writes a byte for each character. Returns whether the text is ASCII; if not, the bytes are useless. */
export function writeAscii(text: string, into: Uint8Array, start: number): boolean {
  let bits = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    into[start + at] = code;
    bits |= code;
  }
  return bits <= 0x7f;
}
