/** A device's WebSocket to an Automerge sync server: the stock adapter, with message validation, liveness checks and outage reports. */
import * as Automerge from "@automerge/automerge/slim";
import type { PeerId } from "@automerge/automerge-repo/slim";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { relayUnreachable } from "./relay-errors.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { PING_DOCUMENT, inPieces, readRelayMessage } from "./relay-messages.ts";

/** Milliseconds until it connects again, where the connection was lost. */
const RETRY_MS = 1000;
/** The relay is pinged so often, in seconds; after so many pings without a word, the connection is given up. */
const PING_EVERY = 10;
const MOST_UNANSWERED = 2;
const REPORT_AFTER_ATTEMPTS = 10;
/** With so many bytes waiting for a slow relay, messages to other devices are lost. */
const MOST_WAITING = 8 * 1024 * 1024;

/** Whatever a relay sends or does, and where there is none, is nothing that ends this process. */
export class RelaySocket extends WebSocketClientAdapter {
  readonly #time: TimeSource;
  /** Those that this device has spoken of. The library would keep any other, too. */
  readonly #documents = new Set<string | undefined>();
  readonly #onUnreachable: (error: unknown) => void;
  /** Connection attempts since the last answered ping. */
  #attempts = 0;
  /** Who has answered on this connection. */
  #relay: PeerId | undefined;
  #received = 0;
  #unanswered = 0;
  #cancelTimer: () => void = () => undefined;
  #isLeft = false;

  /** @param time in seconds, whatever the account's epochs are */
  constructor(
    url: string,
    onUnreachable: (error: unknown) => void,
    time = wallClock({ epochMs: 1000 }),
  ) {
    super(url, RETRY_MS);
    this.#onUnreachable = onUnreachable;
    this.#time = time;
  }

  /** The library would throw it at nobody. It tries again in any case. */
  override onError = (): void => undefined;

  override connect(...about: Parameters<WebSocketClientAdapter["connect"]>): void {
    // The library begins anew each second: on a slow network, no connection would ever open.
    const isUnderWay = this.socket !== undefined && this.socket.readyState <= this.socket.OPEN;
    if (this.#isLeft || isUnderWay) return;
    if (this.#relay !== undefined) this.emit("peer-disconnected", { peerId: this.#relay });
    this.#relay = undefined;
    this.#unanswered = 0;
    super.connect(...about);
    // The library stops listening to one that does not open, and its error would end the process.
    this.socket?.addEventListener("error", () => undefined);
    this.#watch(() => this.connect(...about));
    this.#attempts += 1;
    if (this.#attempts === REPORT_AFTER_ATTEMPTS)
      this.#onUnreachable(
        relayUnreachable(this.url, "it is down, or keeps closing the connection"),
      );
  }

  override disconnect(): void {
    this.#isLeft = true;
    this.#cancelTimer();
    if (this.socket !== undefined) super.disconnect();
  }

  override send(message: Parameters<WebSocketClientAdapter["send"]>[0]): void {
    const { socket } = this;
    if (socket === undefined || socket.readyState !== socket.OPEN) return;
    if (message.type === "ephemeral" && socket.bufferedAmount > MOST_WAITING) return;
    if ("documentId" in message) this.#documents.add(message.documentId);
    for (const piece of inPieces(message)) super.send(piece);
  }

  override receiveMessage(bytes: Uint8Array | ArrayBuffer | string): void {
    const message = typeof bytes === "string" ? undefined : readRelayMessage(new Uint8Array(bytes));
    if (message === undefined) return;
    this.#unanswered = 0;
    if ("documentId" in message && message.documentId === PING_DOCUMENT) this.#attempts = 0;
    if (this.#relay === undefined) {
      if (message.type !== "peer") return;
      this.#relay = message.senderId;
      this.peerCandidate(message.senderId, {});
    } else if ("documentId" in message && this.#documents.has(message.documentId)) {
      // All is from the relay: the library would remember each other sender, and send its messages back.
      this.#received += 1;
      const from = { senderId: this.#relay, sessionId: "relay", count: this.#received };
      this.emit("message", { ...message, ...from });
    }
  }

  /** A half-open connection says nothing, not even that it has ended. */
  #watch(connectAgain: () => void): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#time.at(this.#time.epoch() + PING_EVERY, () => {
      this.#watch(connectAgain);
      this.#unanswered += 1;
      if (this.#unanswered <= MOST_UNANSWERED) return this.#ping();
      this.socket?.close();
      connectAgain();
    });
  }

  #ping(): void {
    const [senderId, targetId] = [this.peerId, this.#relay];
    if (!senderId || !targetId || this.socket?.readyState !== this.socket?.OPEN) return;
    const data = Automerge.encodeSyncMessage({ heads: [], need: [], have: [], changes: [] });
    super.send({ type: "request", senderId, targetId, documentId: PING_DOCUMENT, data });
  }
}
