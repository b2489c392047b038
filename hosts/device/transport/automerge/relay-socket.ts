/** A device's connection to an Automerge sync server, with message validation, liveness checks and outage reports. */
import * as Automerge from "@automerge/automerge/slim";
import { NetworkAdapter, cbor } from "@automerge/automerge-repo/slim";
import type { PeerId, PeerMetadata } from "@automerge/automerge-repo/slim";
import type { FromClientMessage } from "@automerge/automerge-repo-network-websocket";
import { Notifier } from "../../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import { wallClock } from "../../../../runtime/time/wall-clock.ts";
import { ReconnectingSocket } from "../../../wire/reconnecting-socket.ts";
import { relayUnreachable } from "../relay-errors.ts";
import { PING_DOCUMENT, inPieces, readRelayMessage } from "../../../wire/relay-messages.ts";

const RETRY_MS = 1000;
const PING_MS = 10_000;
/** The connection is closed after this many ping intervals without a valid message. */
const MAX_SILENT_PINGS = 3;
/** How long the Repo waits for the first connection. */
const READY_MS = 1000;
/** An outage is reported after this many lost or failed connections without an answered ping. */
const REPORT_AFTER_FAILURES = 10;
/** Ephemeral messages are dropped while this much waits for a slow relay. */
const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;

/**
 * An automerge-repo network adapter over WebSocket. It replaces the stock adapter, which throws
 * uncaught errors on bad messages and failed connections.
 */
export class RelaySocket extends NetworkAdapter {
  readonly #url: string;
  readonly #clock: TimeSource;
  readonly #onUnreachable: (error: unknown) => void;
  /**
   * The ids of the documents that this device has sent messages about. Messages about any other
   * document are dropped, since the Repo would store it.
   */
  readonly #documents = new Set<string | undefined>();
  readonly #changes = new Notifier();
  #socket: ReconnectingSocket | undefined;
  /** The relay's peer id, once it has answered on this connection. */
  #relay: PeerId | undefined;
  /** The number of messages passed to the Repo, which serves as each message's sequence number. */
  #receivedCount = 0;
  #ready: Promise<void> | undefined;
  /**
   * True once the relay has answered, `READY_MS` have passed, or the adapter was closed. It does
   * not imply a connection.
   */
  #isReady = false;
  #isClosed = false;

  /** @param clock a clock that counts milliseconds, whatever the length of the account's epochs */
  constructor(
    url: string,
    onUnreachable: (error: unknown) => void,
    clock: TimeSource = wallClock({ epochMs: 1 }),
  ) {
    super();
    this.#url = url;
    this.#onUnreachable = onUnreachable;
    this.#clock = clock;
  }

  isReady(): boolean {
    return this.#isReady;
  }

  whenReady(): Promise<void> {
    return (this.#ready ??= this.#becomeReady());
  }

  connect(senderId: PeerId, peerMetadata: PeerMetadata = {}): void {
    if (this.#isClosed || this.#socket !== undefined) return;
    this.peerId = senderId;
    this.#socket = new ReconnectingSocket({
      url: this.#url,
      time: this.#clock,
      pingInterval: PING_MS,
      patience: () => MAX_SILENT_PINGS,
      backoff: () => RETRY_MS,
      greeting: () =>
        encode({ type: "join", senderId, peerMetadata, supportedProtocolVersions: ["1"] }),
      ping: () => this.#ping(senderId),
      onMessage: (bytes) => this.receiveMessage(bytes),
      onLoss: () => {
        this.#forgetRelay();
        if (this.#socket?.failures === REPORT_AFTER_FAILURES)
          this.#onUnreachable(
            relayUnreachable(this.#url, "it is down, or keeps closing the connection"),
          );
      },
    });
    void this.whenReady();
  }

  disconnect(): void {
    this.#isClosed = true;
    this.#socket?.close();
    this.#forgetRelay();
    this.#changes.notify();
  }

  send(message: FromClientMessage): void {
    const socket = this.#socket;
    if (socket?.isOpen !== true) return;
    if (message.type === "ephemeral" && socket.bufferedBytes > MAX_BUFFERED_BYTES) return;
    if ("documentId" in message) this.#documents.add(message.documentId);
    for (const piece of inPieces(message)) socket.send(encode(piece));
  }

  /**
   * Handles one message from the relay. Returns false if the message is malformed, or `connect` has
   * not been called.
   */
  receiveMessage(bytes: Uint8Array): boolean {
    const message = readRelayMessage(bytes);
    if (message === undefined || this.#socket === undefined) return false;
    // A ping requests a document that does not exist. The answer shows that the relay works.
    if ("documentId" in message && message.documentId === PING_DOCUMENT) this.#socket.failures = 0;
    if (this.#relay === undefined) {
      if (message.type !== "peer") return true;
      this.#relay = message.senderId;
      this.#isReady = true;
      this.#changes.notify();
      this.emit("peer-candidate", { peerId: message.senderId, peerMetadata: {} });
    } else if ("documentId" in message && this.#documents.has(message.documentId)) {
      // Attribute every message to the relay. Otherwise the Repo would remember each sender, and
      // echo its messages back.
      this.#receivedCount += 1;
      const from = { senderId: this.#relay, sessionId: "relay", count: this.#receivedCount };
      this.emit("message", { ...message, ...from });
    }
    return true;
  }

  async #becomeReady(): Promise<void> {
    await waitUntil(() => this.#isReady || this.#isClosed, {
      watch: this.#changes.watch,
      deadline: { time: this.#clock, epoch: this.#clock.epoch() + READY_MS },
    });
    this.#isReady = true;
  }

  #forgetRelay(): void {
    const peerId = this.#relay;
    this.#relay = undefined;
    if (peerId !== undefined) this.emit("peer-disconnected", { peerId });
  }

  #ping(senderId: PeerId): void {
    const targetId = this.#relay;
    if (targetId === undefined) return;
    const data = Automerge.encodeSyncMessage({ heads: [], need: [], have: [], changes: [] });
    this.#socket?.send(
      encode({ type: "request", senderId, targetId, documentId: PING_DOCUMENT, data }),
    );
  }
}

function encode(message: FromClientMessage): Uint8Array {
  // Copy the bytes, since the encoder returns a view of a buffer that it reuses.
  return new Uint8Array(cbor.encode(message));
}
