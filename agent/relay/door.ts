/** What a relay lets in: messages that a device sends, at a rate that leaves room for others. */
import { cbor } from "@automerge/automerge-repo";
import { WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import type { WebSocket } from "ws";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { PING_DOCUMENT, inPieces, readRelayMessage } from "../network/relay-messages.ts";
import type { RelayMessage } from "../network/relay-messages.ts";

/** What one connection may send at once, and in each epoch after that, in bytes. */
const BURST = 32 * 1024 * 1024;
const PER_EPOCH = 4 * 1024 * 1024;
/** A short message counts as so many bytes: it takes time, too. */
const LEAST_BYTES = 1024;
/** And so does a document that the relay has to open. */
const DOCUMENT_BYTES = 128 * 1024;
/** So many bytes may wait for all slow readers together. Then the slowest is put out. */
const MOST_WAITING = 128 * 1024 * 1024;

type Sockets = ConstructorParameters<typeof WebSocketServerAdapter>[0];
type AboutDocument = Extract<RelayMessage, { readonly documentId: string }>;

interface Client {
  /** What it calls itself. */
  readonly claimed: string;
  /** What the relay calls it: nobody can take over a connection by joining under its name. */
  readonly senderId: string;
}

/** The stock adapter; whoever says something else than a device is put out. */
export class RelayDoor extends WebSocketServerAdapter {
  /** Resolves when it hears who comes. */
  readonly isOpen: Promise<void>;
  #open: () => void = () => undefined;
  readonly #server: Sockets;
  readonly #time: TimeSource;
  readonly #allowances = new WeakMap<object, { readonly bytes: number; readonly since: number }>();
  readonly #clients = new WeakMap<object, Client>();
  readonly #opened = new Set<string>();
  #joined = 0;

  constructor(sockets: Sockets, time: TimeSource) {
    super(sockets);
    this.#server = sockets;
    this.#time = time;
    this.isOpen = new Promise((resolve) => (this.#open = resolve));
    sockets.on("connection", (socket) => {
      // Without a listener, a malformed or oversized frame would end the process.
      socket.on("error", () => socket.terminate());
      socket.on("ping", () => {
        if (this.#allows(socket, 0)) this.#boundWaiting(socket);
        else socket.terminate();
      });
    });
  }

  override connect(...about: Parameters<WebSocketServerAdapter["connect"]>): void {
    super.connect(...about);
    this.#open();
  }

  override send(message: Parameters<WebSocketServerAdapter["send"]>[0]): void {
    const socket = this.sockets[message.targetId];
    if (socket === undefined || !isConnected(socket)) return;
    for (const piece of inPieces(message)) super.send(piece);
    this.#boundWaiting(socket);
  }

  override receiveMessage(bytes: Uint8Array, socket: WebSocket): void {
    const message = this.#allows(socket, bytes.length) ? readRelayMessage(bytes) : undefined;
    const client = this.#clients.get(socket);
    if (message?.type === "join" && client === undefined) this.#join(message.senderId, socket);
    else if (message === undefined || !("documentId" in message)) socket.terminate();
    else if (message.senderId === client?.claimed) this.#pass(message, client, socket);
  }

  #join(claimed: string, socket: WebSocket): void {
    this.#joined += 1;
    const senderId = `client ${this.#joined}`;
    this.#clients.set(socket, { claimed, senderId });
    super.receiveMessage(cbor.encode({ type: "join", senderId }), socket);
  }

  #pass(message: AboutDocument, { senderId }: Client, socket: WebSocket): void {
    if (message.type === "request" && message.documentId === PING_DOCUMENT) {
      const about = { senderId: this.peerId, targetId: senderId, documentId: PING_DOCUMENT };
      socket.send(cbor.encode({ type: "doc-unavailable", ...about }));
      return this.#boundWaiting(socket);
    }
    const isNew = !this.#opened.has(message.documentId);
    if (isNew && !this.#allows(socket, DOCUMENT_BYTES)) return socket.terminate();
    this.#opened.add(message.documentId);
    // The library remembers each session that it hears of, for ever.
    super.receiveMessage(cbor.encode({ ...message, senderId, sessionId: this.peerId }), socket);
  }

  #allows(socket: object, length: number): boolean {
    const now = this.#time.epoch();
    const { bytes, since } = this.#allowances.get(socket) ?? { bytes: BURST, since: now };
    const left = Math.min(BURST, bytes + (now - since) * PER_EPOCH) - Math.max(length, LEAST_BYTES);
    this.#allowances.set(socket, { bytes: left, since: now });
    return left >= 0;
  }

  #boundWaiting(written: WebSocket): void {
    if (written.bufferedAmount === 0) return;
    const all = [...this.#server.clients].filter(isConnected);
    if (all.reduce((sum, { bufferedAmount }) => sum + bufferedAmount, 0) <= MOST_WAITING) return;
    all.reduce((a, b) => (a.bufferedAmount < b.bufferedAmount ? b : a)).terminate();
  }
}

function isConnected(socket: WebSocket): boolean {
  return socket.readyState === socket.OPEN;
}
