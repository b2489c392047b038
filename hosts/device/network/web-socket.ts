/**
 * Adapts WebSockets to `Channel`s, for direct connections between devices. It uses the browser's
 * WebSocket, or `ws` in Node.
 */
import WebSocket from "isomorphic-ws";
import { isArrayBuffer, isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { MAX_FRAME_BYTES } from "../../../runtime/ledger/sync/sync-frames.ts";
import { Inbox } from "../../../runtime/ledger/sync/inbox.ts";

/** The bytes that encryption may add to a frame. */
const SEALING_BYTES = 64;
/** The timeout of the WebSocket handshake, in milliseconds. */
export const OPEN_WITHIN_MS = 10_000;
export const SOCKET_OPTIONS = {
  maxPayload: MAX_FRAME_BYTES + SEALING_BYTES,
  perMessageDeflate: false,
  handshakeTimeout: OPEN_WITHIN_MS,
  closeTimeout: 1000,
  // Automatic pongs would pile up for a peer that pings and does not read. `DeviceNetwork` has
  // pings of its own.
  autoPong: false,
};
/**
 * The most bytes buffered for a slow peer. Further messages are dropped, and the next comparison of
 * ledgers repairs the loss.
 */
const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;

/**
 * Opens a direct connection to a listening device.
 * @throws ProtocolError `InvalidInput` if the URL is invalid or the connection fails
 */
export async function dialDevice(url: string): Promise<Channel> {
  if (!/^wss?:\/\//.test(url)) throw unreachable("needs a ws:// or wss:// URL", url);
  const socket = new WebSocket(url, [], SOCKET_OPTIONS);
  // Attach the listeners before the socket opens, since the peer sends its first message at once.
  const channel = channelOf(socket);
  await new Promise<void>((resolve, reject) => {
    socket.addEventListener("open", () => resolve());
    socket.addEventListener("error", ({ error }) =>
      reject(unreachable(`cannot connect to ${url}`, error)),
    );
  });
  return channel;
}

export function channelOf(socket: WebSocket): Channel {
  const inbox = new Inbox();
  socket.binaryType = "arraybuffer";
  socket.addEventListener("message", ({ data }) => {
    if (isArrayBuffer(data)) inbox.receive(new Uint8Array(data));
  });
  socket.addEventListener("close", () => inbox.close());
  // Without an error listener, a broken connection would crash the process.
  socket.addEventListener("error", () => socket.close());
  return inbox.channel({
    send: (message) => {
      if (socket.readyState === WebSocket.OPEN && socket.bufferedAmount < MAX_BUFFERED_BYTES)
        socket.send(message);
    },
    close: () => {
      socket.close();
      // Close the inbox without waiting, since the peer may never answer the close frame, or may
      // keep sending.
      inbox.close();
    },
  });
}

/**
 * Builds the error for a failure to listen or to connect. `what` completes the sentence "this
 * device …".
 */
export function unreachable(
  what: string,
  cause: unknown,
  todo = "Check `listen` on the listening device: it needs Node and a free port",
): ProtocolError {
  const why = isError(cause) ? ` (${cause.message})` : "";
  return new ProtocolError({
    code: "InvalidInput",
    what: `this device ${what}${why}`,
    todo,
    cause,
  });
}
