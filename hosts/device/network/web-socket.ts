/** Channels over WebSockets: those of browsers, and on Node those of `ws`. */
import WebSocket from "isomorphic-ws";
import { isArrayBuffer, isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { MAX_FRAME_BYTES } from "../../../runtime/ledger/sync/sync-frames.ts";
import { Inbox } from "../../../runtime/ledger/sync/inbox.ts";

/** What a message may have more than a frame: it is sealed. */
const SEALING_BYTES = 64;
/** So long the other end has to open a connection, in milliseconds. */
export const OPEN_WITHIN_MS = 10_000;
export const SOCKET_OPTIONS = {
  maxPayload: MAX_FRAME_BYTES + SEALING_BYTES,
  perMessageDeflate: false,
  handshakeTimeout: OPEN_WITHIN_MS,
  closeTimeout: 1000,
  // Pongs would pile up for a peer that pings and does not read. `DeviceNetwork` has pings of its own.
  autoPong: false,
};
/** So many bytes may wait for a slow peer; more are lost, and found missing when the ledgers are compared. */
const MOST_WAITING = 8 * 1024 * 1024;

/**
 * Connects to a device that listens.
 *
 * @throws ProtocolError `InvalidInput` where nobody answers there
 */
export async function dialDevice(url: string): Promise<Channel> {
  if (!/^wss?:\/\//.test(url)) throw unreachable("needs a ws:// or wss:// URL", url);
  const socket = new WebSocket(url, [], SOCKET_OPTIONS);
  // What the other end says comes as soon as it is open.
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
  // A connection that breaks is closed; without a listener, it would end the process.
  socket.addEventListener("error", () => socket.close());
  return inbox.channel({
    send: (message) => {
      if (socket.readyState === WebSocket.OPEN && socket.bufferedAmount < MOST_WAITING)
        socket.send(message);
    },
    close: () => {
      socket.close();
      // At once: the other end may never answer, or go on sending.
      inbox.close();
    },
  });
}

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
