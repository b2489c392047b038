/**
 * The server's side of the log protocol, for one client. The client appends to, reads and truncates
 * stored logs, and publishes and listens on topics, whose messages are only forwarded.
 */
import { LOG_VERSION, encodeFrame, readClientFrame } from "../wire/log-frames.ts";
import type { ClientFrame, Outcome, ServerFrame } from "../wire/log-frames.ts";
import { piecesOf } from "../wire/pieces.ts";
import type { Notices, RelayTopic } from "../wire/relay-client.ts";
import type { Channels, Reading } from "./channels.ts";
import type { ProtocolHandler } from "./connection.ts";

/**
 * Longer frames are sent in pieces of this size, so that a slow client sees progress. At 32 kbit/s,
 * a piece takes two seconds.
 */
const PIECE_BYTES = 8192;

export class LogSession implements ProtocolHandler {
  readonly #channels: Channels;
  readonly #subscriptions = new Map<number, Partial<Reading & RelayTopic>>();
  /**
   * The presence notices by the id of the client's topic subscription. The client supplies these
   * messages, and the relay publishes one on its behalf: `busy` during its long upload, `silent`
   * when it stops answering, and `closed` when it disconnects.
   */
  readonly #notices = new Map<number, Notices>();
  /**
   * The ids of the subscriptions that have been told of dropped messages since the last forwarded
   * one.
   */
  readonly #gaps = new Set<number>();
  /** True if the client can reassemble a frame that is sent in pieces. */
  readonly #takesPieces: boolean;

  constructor(channels: Channels, { takesPieces = false }: Extract<ClientFrame, { type: "join" }>) {
    this.#channels = channels;
    this.#takesPieces = takesPieces;
    this.#send({ type: "welcome", version: LOG_VERSION, watches: true });
  }

  receive(bytes: Uint8Array): void {
    const frame = readClientFrame(bytes);
    if (frame === undefined || frame.type === "join") this.#channels.connection.close();
    else if (frame.type === "ping") this.#send({ type: "pong" });
    else this.#answer(frame);
  }

  heartbeat(): void {
    this.#send({ type: "pong", isUnasked: true });
  }

  onBusy(): void {
    this.#publishNotice("busy");
  }

  onSilent(): void {
    this.#publishNotice("silent");
    // Send the `silent` notice to the client too. If it was only suspended, it learns that its
    // peers consider it gone.
    for (const [id, { silent }] of this.#notices) this.#forward(id, silent);
  }

  close(): void {
    this.#publishNotice("closed");
    for (const id of this.#subscriptions.keys()) this.#stop(id);
  }

  #answer(frame: Extract<ClientFrame, { id: number }>): void {
    const channels = this.#channels;
    const { id } = frame;
    const done = (outcome: Outcome): void => this.#send({ type: "result", id, outcome });
    switch (frame.type) {
      case "append":
        return channels.append(frame.channel, frame.message, frame.lifetime, done, frame.budget);
      case "truncate":
        return channels.truncate(frame.channel, frame.range ?? frame.cursor, done);
      case "read":
        return this.#add(
          id,
          channels.read(frame.channel, frame.cursor, (page) =>
            this.#send({ type: "page", id, ...page, messages: [...page.messages] }),
          ),
        );
      case "listen":
        this.#add(
          id,
          channels.listen(frame.channel, frame.address ?? "", (message) =>
            this.#forward(id, message),
          ),
        );
        return void (frame.notices && this.#notices.set(id, frame.notices));
      case "more":
        return this.#subscriptions.get(id)?.more?.();
      case "publish":
        return this.#subscriptions.get(id)?.publish?.(frame.message, frame.to);
      case "stop":
        return this.#stop(id);
    }
  }

  #add(id: number, subscription: Reading | RelayTopic): void {
    this.#stop(id);
    this.#channels.limit(this.#subscriptions.set(id, subscription).size);
  }

  #stop(id: number): void {
    this.#subscriptions.get(id)?.close?.();
    this.#subscriptions.delete(id);
    this.#notices.delete(id);
  }

  #publishNotice(kind: keyof Notices): void {
    for (const [id, notices] of this.#notices)
      this.#subscriptions.get(id)?.publish?.(notices[kind]);
  }

  /**
   * Sends a topic's message to the client, or drops it if the connection's send buffer is too full
   * (`isLossy`).
   */
  #forward(id: number, message: Uint8Array): void {
    if (!this.#channels.connection.isLossy) {
      this.#gaps.clear();
      this.#send({ type: "message", id, message });
    } else if (this.#notices.has(id) && !this.#gaps.has(id)) {
      // Signal the gap with an empty message, since the dropped one may be a presence notice, which
      // nobody repeats.
      this.#gaps.add(id);
      this.#send({ type: "message", id, message: new Uint8Array() });
    }
  }

  #send(frame: ServerFrame): void {
    const { connection } = this.#channels;
    const bytes = encodeFrame(frame);
    if (!this.#takesPieces || bytes.length <= PIECE_BYTES) return connection.send(bytes);
    for (const message of piecesOf(bytes, PIECE_BYTES))
      connection.send(encodeFrame({ type: "piece", message }));
  }
}
