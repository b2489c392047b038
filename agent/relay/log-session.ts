/** The server's side of the log protocol. */
import { LOG_VERSION, encodeFrame, readClientFrame } from "../network/log/log-frames.ts";
import type { ClientFrame, Outcome, ServerFrame } from "../network/log/log-frames.ts";
import type { RelayTopic } from "../network/relay-client.ts";
import type { Channels, Reading } from "./channels.ts";
import type { Session } from "./connection.ts";

export class LogSession implements Session {
  readonly #channels: Channels;
  readonly #subscriptions = new Map<number, Partial<Reading & RelayTopic>>();

  constructor(channels: Channels) {
    this.#channels = channels;
    this.#send({ type: "welcome", version: LOG_VERSION });
  }

  receive(bytes: Uint8Array): void {
    const frame = readClientFrame(bytes);
    if (frame === undefined || frame.type === "join") this.#channels.connection.close();
    else if (frame.type === "ping") this.heartbeat();
    else this.#answer(frame);
  }

  heartbeat(): void {
    this.#send({ type: "pong" });
  }

  close(): void {
    for (const id of this.#subscriptions.keys()) this.#stop(id);
  }

  #answer(frame: Extract<ClientFrame, { id: number }>): void {
    const [channels, { id }] = [this.#channels, frame];
    const done = (outcome: Outcome): void => this.#send({ type: "result", id, outcome });
    switch (frame.type) {
      case "append":
        return channels.append(frame.channel, frame.message, frame.lifetime, done);
      case "truncate":
        return channels.truncate(frame.channel, frame.cursor, done);
      case "read":
        return this.#add(
          id,
          channels.read(frame.channel, frame.cursor, (page) =>
            this.#send({ type: "page", id, ...page, messages: [...page.messages] }),
          ),
        );
      case "listen":
        return this.#add(
          id,
          channels.listen(frame.channel, frame.address ?? "", (message) =>
            channels.connection.sendOrDrop(encodeFrame({ type: "message", id, message })),
          ),
        );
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
  }

  #send(frame: ServerFrame): void {
    this.#channels.connection.send(encodeFrame(frame));
  }
}
