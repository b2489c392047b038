/** Decodes UTF-8 or UTF-16, drops a byte order mark and turns every line end into LF. Also runs in browsers. */
export function decodeText(bytes: Uint8Array, options: TextDecoderOptions = {}): string {
  return new TextDecoder(encodingOf(bytes), options).decode(bytes).replaceAll(/\r\n?/g, "\n");
}

/**
 * Detects the encoding from the first bytes. Without a byte order mark, UTF-16 is recognized by its
 * zero bytes, since all our formats start with ASCII.
 */
function encodingOf([first, second, third, fourth]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || (second === 0 && fourth === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && third === 0)) return "utf-16be";
  return "utf-8";
}
