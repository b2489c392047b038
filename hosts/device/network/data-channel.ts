/**
 * Direct connections between two browsers over WebRTC data channels. The peers exchange SDP over
 * their relayed connection, and authenticate each other again on the new one.
 */
import { isArrayBuffer } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { MAX_FRAME_BYTES } from "../../../runtime/ledger/sync/sync-frames.ts";
import { Inbox } from "../../../runtime/ledger/sync/inbox.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { WaitOptions } from "../../../runtime/time/wait-until.ts";

/** A STUN or TURN server, as in `RTCConfiguration`. */
export interface IceServer {
  readonly urls: string | readonly string[];
  readonly username?: string;
  readonly credential?: string;
}

interface DataChannelOptions {
  readonly iceServers?: readonly IceServer[];
  readonly time: TimeSource;
}

/** The signalling channel over which two devices negotiate a direct connection. */
export interface Signals {
  send(message: Uint8Array): void;
  /**
   * Waits for the peer's next signalling message.
   * @throws ProtocolError `Aborted` if the signalling channel has closed
   */
  next(): Promise<Uint8Array>;
}

/**
 * Messages are cut into pieces of this size. With its header byte, a piece fits the 65,536 bytes
 * that every WebRTC implementation accepts.
 */
const PIECE_BYTES = 65_535;
/** An unreachable STUN server delays the end of gathering. After this many epochs, the candidates so far are sent. */
const GATHER_WITHIN = 5;
/**
 * The values of the header byte of a piece of a WebRTC message, which says whether more pieces
 * follow.
 */
const LAST = 0;
const MORE = 1;
const MAX_PIECES = (2 * MAX_FRAME_BYTES) / PIECE_BYTES;
/** The most bytes buffered for a slow peer. Further messages are dropped. */
const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;

/**
 * Opens a WebRTC data channel to a peer that calls this function too.
 * @param isOfferer true on the one side that makes the offer
 * @throws ProtocolError `Aborted` if no direct connection is possible, or the signalling channel
 * closes
 */
export async function openDataChannel(
  signals: Signals,
  isOfferer: boolean,
  { iceServers = [], time }: DataChannelOptions,
): Promise<Channel> {
  // The answering side first signals that it supports WebRTC, since not every device does.
  if (!isOfferer) signals.send(new Uint8Array());
  const heard = await signals.next();
  const connection = new RTCPeerConnection({
    iceServers: iceServers.map((server) => ({ ...server, urls: [server.urls].flat() })),
  });
  try {
    const dataChannel = connection.createDataChannel("aura", { negotiated: true, id: 0 });
    const channel = wrapDataChannel(dataChannel, connection);
    if (!isOfferer)
      await connection.setRemoteDescription({ type: "offer", sdp: decodeText(heard) });
    await connection.setLocalDescription();
    const deadline = { time, epoch: time.epoch() + GATHER_WITHIN };
    await until(
      connection,
      dataChannel,
      () => connection.iceGatheringState === "complete",
      deadline,
    );
    signals.send(utf8ToBytes(connection.localDescription?.sdp ?? ""));
    if (isOfferer) {
      const sdp = decodeText(await signals.next());
      await connection.setRemoteDescription({ type: "answer", sdp });
    }
    await until(connection, dataChannel, () => dataChannel.readyState === "open");
    return channel;
  } catch (error) {
    connection.close();
    throw error;
  }
}

function wrapDataChannel(dataChannel: RTCDataChannel, connection: RTCPeerConnection): Channel {
  const inbox = new Inbox();
  const pieces: Uint8Array[] = [];
  dataChannel.binaryType = "arraybuffer";
  const close = (): void => {
    connection.close();
    inbox.close();
  };
  dataChannel.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    if (!isArrayBuffer(data) || pieces.length > MAX_PIECES) return close();
    const piece = new Uint8Array(data);
    pieces.push(piece.subarray(1));
    if (piece[0] === LAST) inbox.receive(concatBytes(...pieces.splice(0)));
  });
  dataChannel.addEventListener("close", close);
  connection.addEventListener("connectionstatechange", () => {
    if (isConnectionLost(connection)) close();
  });
  const send = (message: Uint8Array): void => {
    if (dataChannel.readyState !== "open" || dataChannel.bufferedAmount > MAX_BUFFERED_BYTES)
      return;
    for (let start = 0; start === 0 || start < message.length; start += PIECE_BYTES) {
      const part = message.subarray(start, start + PIECE_BYTES);
      const piece = new Uint8Array(1 + part.length);
      piece[0] = start + PIECE_BYTES < message.length ? MORE : LAST;
      piece.set(part, 1);
      dataChannel.send(piece);
    }
  };
  return inbox.channel({ send, close });
}

/** Waits for the condition or the deadline, and throws if the connection fails first. */
async function until(
  connection: RTCPeerConnection,
  dataChannel: RTCDataChannel,
  condition: () => boolean,
  deadline?: WaitOptions["deadline"],
): Promise<void> {
  const watch = (wake: () => void): (() => void) => {
    const listening = new AbortController();
    const options = { signal: listening.signal };
    connection.addEventListener("icegatheringstatechange", wake, options);
    connection.addEventListener("connectionstatechange", wake, options);
    dataChannel.addEventListener("open", wake, options);
    return () => listening.abort();
  };
  await waitUntil(() => condition() || isConnectionLost(connection), { watch, deadline });
  if (!condition() && isConnectionLost(connection)) throw noDirectConnection();
}

/**
 * Returns true if the WebRTC connection is lost or has failed. The devices then keep using their
 * relayed connection.
 */
function isConnectionLost({ connectionState }: RTCPeerConnection): boolean {
  return ["disconnected", "failed", "closed"].includes(connectionState);
}

function decodeText(message: Uint8Array): string {
  return new TextDecoder().decode(message);
}

function noDirectConnection(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Disconnected",
    what: "no direct connection to the other device",
    todo: "No action is needed: the relay is used",
  });
}
