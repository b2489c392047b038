/** A channel over a byte stream such as a TCP socket. Each message is prefixed by its length. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes } from "../../crypto/hash.ts";
import type { Channel } from "./channel.ts";
import { MAX_FRAME_BYTES } from "./sync-frames.ts";
import { Inbox } from "./inbox.ts";

/** The part of a `node:net` or `node:tls` socket that the channel uses. */
export interface ByteSocket {
  write(bytes: Uint8Array): unknown;
  on(event: "data", listener: (bytes: Uint8Array) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "close", listener: () => void): unknown;
  end(): unknown;
  destroy(error: Error): unknown;
}

const HEADER_BYTES = 4;

/**
 * Carries messages over a connected socket, without encryption or authentication. Events are
 * signed, but an eavesdropper can read them, so use TLS where that matters. Listen to the socket's
 * own `error` event to learn why a connection broke.
 * @tier advanced
 */
export function socketChannel(socket: ByteSocket): Channel {
  const inbox = new Inbox();
  /** Received bytes that do not form a whole message yet. */
  let rest: Uint8Array = new Uint8Array();
  socket.on("data", (bytes) => {
    rest = concatBytes(rest, bytes);
    while (rest.length >= HEADER_BYTES) {
      const length = new DataView(rest.buffer, rest.byteOffset).getUint32(0);
      // No honest peer sends a message this long, and buffering it could exhaust this device's
      // memory.
      if (length > MAX_FRAME_BYTES) {
        rest = new Uint8Array();
        socket.destroy(tooLong(length));
        return;
      }
      if (rest.length < HEADER_BYTES + length) return;
      const message = rest.slice(HEADER_BYTES, HEADER_BYTES + length);
      rest = rest.slice(HEADER_BYTES + length);
      inbox.receive(message);
    }
  });
  // Without a listener, a broken connection would end the process. Replication resends lost events.
  socket.on("error", () => undefined);
  socket.on("close", () => inbox.close());
  return inbox.channel({
    send: (bytes) => {
      const header = new Uint8Array(HEADER_BYTES);
      new DataView(header.buffer).setUint32(0, bytes.length);
      socket.write(concatBytes(header, bytes));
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
