/** A channel over a stream of bytes, as a socket is: each message goes with its length before it. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes } from "../../crypto/hash.ts";
import type { Channel } from "./channel.ts";
import { MAX_FRAME_BYTES } from "./sync-frames.ts";
import { Inbox } from "./inbox.ts";

/** What is used of a socket of `node:net` or `node:tls`. @tier advanced */
export interface ByteSocket {
  write(bytes: Uint8Array): unknown;
  on(event: "data", listener: (bytes: Uint8Array) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "close", listener: () => void): unknown;
  end(): unknown;
  destroy(error: Error): unknown;
}

const HEAD = 4;

/**
 * Carries messages over a socket that is connected. Nothing is encrypted, and nobody is asked who they are: events
 * are signed, but whoever listens can read them. Use TLS where that matters. Why a connection broke, the socket's own
 * `error` event says.
 * @tier advanced
 */
export function socketChannel(socket: ByteSocket): Channel {
  const inbox = new Inbox();
  /** What came in and is no whole message yet. */
  let rest: Uint8Array = new Uint8Array();
  socket.on("data", (bytes) => {
    rest = concatBytes(rest, bytes);
    while (rest.length >= HEAD) {
      const length = new DataView(rest.buffer, rest.byteOffset).getUint32(0);
      // No peer of ours sends such a message, and nobody is to fill this device's memory.
      if (length > MAX_FRAME_BYTES) {
        rest = new Uint8Array();
        socket.destroy(tooLong(length));
        return;
      }
      if (rest.length < HEAD + length) return;
      const message = rest.slice(HEAD, HEAD + length);
      rest = rest.slice(HEAD + length);
      inbox.receive(message);
    }
  });
  // Without a listener, a broken connection would end the process. Replicas send again what was lost.
  socket.on("error", () => undefined);
  socket.on("close", () => inbox.close());
  return inbox.channel({
    send: (bytes) => {
      const head = new Uint8Array(HEAD);
      new DataView(head.buffer).setUint32(0, bytes.length);
      socket.write(concatBytes(head, bytes));
    },
    close: () => void socket.end(),
  });
}

function tooLong(length: number): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `the other end of the socket announces a message of ${length} bytes; the limit is ${MAX_FRAME_BYTES}`,
    todo: "Connect this socket to another device's `socketChannel` and to nothing else",
  });
}
