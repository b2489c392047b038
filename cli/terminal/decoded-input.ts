import { Transform } from "node:stream";
import { TextDecoder, getBOMEncoding } from "@exodus/bytes/encoding-browser.js";

/**
 * The streaming form of `decodeText`, because standard input can be a user's file, such as a kit's
 * words, and also a conversation that must be answered before it ends.
 */
export function decodedInput(input: NodeJS.ReadableStream): NodeJS.ReadableStream {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const decoded = new Transform({
    transform: (chunk: Uint8Array, _, done) => {
      decoder ??= new TextDecoder(getBOMEncoding(chunk) ?? "utf-8");
      done(null, decoder.decode(chunk, { stream: true }));
    },
    flush: (done) => done(null, decoder?.decode()),
  });
  return input.on("error", (error: Error) => decoded.destroy(error)).pipe(decoded);
}
