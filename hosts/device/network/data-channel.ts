/**
 * Lines between two browsers with nobody in between: data channels of WebRTC. The two find each other by what they tell
 * each other over the line that they have already, and prove again who they are.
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

/** What two devices tell each other, to find a line between them. */
export interface Signals {
  send(message: Uint8Array): void;
  /** @throws ProtocolError `Aborted` where there come no more */
  next(): Promise<Uint8Array>;
}

/** With its header byte, a piece fits the 65,536 bytes that every WebRTC implementation accepts. */
const PIECE_BYTES = 65_535;
/** An unreachable STUN server delays the end of gathering. After this many epochs, the candidates so far are sent. */
const GATHER_WITHIN = 5;
/** The first byte of a piece says whether more of its message follow. */
const LAST = 0;
const MORE = 1;
const MOST_PIECES = (2 * MAX_FRAME_BYTES) / PIECE_BYTES;
/** So many bytes may wait for a slow peer; more are lost. */
const MOST_WAITING = 8 * 1024 * 1024;

/**
 * Connects this device with another one that does the same.
 *
 * @param calls whether it begins: one of the two does
 * @throws ProtocolError `Aborted` where there is no way between them, or the other end says no more
 */
export async function openDataChannel(
  signals: Signals,
  calls: boolean,
  { iceServers = [], time }: DataChannelOptions,
): Promise<Channel> {
  // Whoever is to be called says that it can be: not every device can.
  if (!calls) signals.send(new Uint8Array());
  const heard = await signals.next();
  const connection = new RTCPeerConnection({
    iceServers: iceServers.map((server) => ({ ...server, urls: [server.urls].flat() })),
  });
  try {
    const line = connection.createDataChannel("aura", { negotiated: true, id: 0 });
    const channel = channelOf(line, connection);
    if (!calls) await connection.setRemoteDescription({ type: "offer", sdp: textOf(heard) });
    await connection.setLocalDescription();
    const deadline = { time, epoch: time.epoch() + GATHER_WITHIN };
    await until(connection, line, () => connection.iceGatheringState === "complete", deadline);
    signals.send(utf8ToBytes(connection.localDescription?.sdp ?? ""));
    if (calls) {
      const sdp = textOf(await signals.next());
      await connection.setRemoteDescription({ type: "answer", sdp });
    }
    await until(connection, line, () => line.readyState === "open");
    return channel;
  } catch (error) {
    connection.close();
    throw error;
  }
}

function channelOf(line: RTCDataChannel, connection: RTCPeerConnection): Channel {
  const inbox = new Inbox();
  const pieces: Uint8Array[] = [];
  line.binaryType = "arraybuffer";
  const close = (): void => {
    connection.close();
    inbox.close();
  };
  line.addEventListener("message", ({ data }: MessageEvent<unknown>) => {
    if (!isArrayBuffer(data) || pieces.length > MOST_PIECES) return close();
    const piece = new Uint8Array(data);
    pieces.push(piece.subarray(1));
    if (piece[0] === LAST) inbox.receive(concatBytes(...pieces.splice(0)));
  });
  line.addEventListener("close", close);
  connection.addEventListener("connectionstatechange", () => {
    if (isOver(connection)) close();
  });
  const send = (message: Uint8Array): void => {
    if (line.readyState !== "open" || line.bufferedAmount > MOST_WAITING) return;
    for (let start = 0; start === 0 || start < message.length; start += PIECE_BYTES) {
      const part = message.subarray(start, start + PIECE_BYTES);
      const piece = new Uint8Array(1 + part.length);
      piece[0] = start + PIECE_BYTES < message.length ? MORE : LAST;
      piece.set(part, 1);
      line.send(piece);
    }
  };
  return inbox.channel({ send, close });
}

/** Waits for the condition or the deadline, and throws if the connection fails first. */
async function until(
  connection: RTCPeerConnection,
  line: RTCDataChannel,
  condition: () => boolean,
  deadline?: WaitOptions["deadline"],
): Promise<void> {
  const watch = (wake: () => void): (() => void) => {
    const listening = new AbortController();
    const options = { signal: listening.signal };
    connection.addEventListener("icegatheringstatechange", wake, options);
    connection.addEventListener("connectionstatechange", wake, options);
    line.addEventListener("open", wake, options);
    return () => listening.abort();
  };
  await waitUntil(() => condition() || isOver(connection), { watch, deadline });
  if (!condition() && isOver(connection)) throw noWay();
}

/** The other end has gone, or there is no way to it: then there is the line over which they found each other. */
function isOver({ connectionState }: RTCPeerConnection): boolean {
  return ["disconnected", "failed", "closed"].includes(connectionState);
}

function textOf(message: Uint8Array): string {
  return new TextDecoder().decode(message);
}

function noWay(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Disconnected",
    what: "no direct connection to the other device",
    todo: "No action is needed: the relay is used",
  });
}
