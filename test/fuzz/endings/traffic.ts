/** Watches the WebSocket messages between a client and a server, to know which events each side could have read. */
import { EventEmitter } from "node:events";
import { vi } from "vitest";
import { WebSocket } from "ws";
import { readEvents } from "../../../hosts/wire/ledger.ts";
import { readFrame } from "../../../hosts/wire/web-frames.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { MemoryNetwork, Side } from "../../hosts/server/memory-network.ts";

interface Inbound {
  readonly received: SignedEvent[];
  /** Sent on the current connection. */
  sent: SignedEvent[];
  /** Sent before the last message arrived, and not delayed. */
  buffered: SignedEvent[];
  /** When the side first lost its connection. */
  lostAt?: number;
  isCaughtUp: boolean;
}

const inbound = (): Inbound => ({ received: [], sent: [], buffered: [], isCaughtUp: false });

export class Traffic {
  readonly #to: Readonly<Record<Side, Inbound>> = { client: inbound(), server: inbound() };
  readonly #time: TimeSource;
  readonly #spies: readonly { mockRestore(): void }[];
  #session: string | undefined;

  constructor(network: MemoryNetwork, time: TimeSource) {
    this.#time = time;
    const onSend = (side: Side, bytes: unknown): void => {
      const events = eventsIn(bytes) ?? [];
      this.#session ??= events[0]?.session;
      this.#to[side === "client" ? "server" : "client"].sent.push(...events);
    };
    const onEvent = (side: Side, name: unknown, bytes: unknown): void => {
      const [to, events] = [this.#to[side], name === "message" ? eventsIn(bytes) : undefined];
      if (name === "close") to.lostAt ??= time.epoch();
      if (events === undefined) return;
      to.received.push(...events);
      to.isCaughtUp = to.lostAt !== undefined;
      if (!network.isHeld(side)) to.buffered = [...to.sent];
    };
    const send: unknown = Reflect.get(WebSocket.prototype, "send");
    this.#spies = [
      vi.spyOn(WebSocket.prototype, "send").mockImplementation(function (this: WebSocket, bytes) {
        if (this.readyState === this.OPEN) onSend(sideOf(this), bytes);
        if (typeof send === "function") Reflect.apply(send, this, [bytes]);
      }),
      vi.spyOn(WebSocket.prototype, "emit").mockImplementation(function (
        this: WebSocket,
        ...given
      ) {
        onEvent(sideOf(this), given[0], given[1]);
        return EventEmitter.prototype.emit.call(this, ...given);
      }),
    ];
  }

  /** The id of the outermost session, once its opening is sent. */
  get session(): string | undefined {
    return this.#session;
  }

  readable(side: Side): readonly SignedEvent[] {
    return [...this.#to[side].received, ...this.#to[side].buffered];
  }

  /** Whether the side has just lost its first connection, and has not heard from its peer since. */
  isCatchingUp(side: Side): boolean {
    const { lostAt = -Infinity, isCaughtUp } = this.#to[side];
    return !isCaughtUp && this.#time.epoch() < lostAt + 5;
  }

  /** The bytes in flight are delayed or lost. */
  forgetUnread(): void {
    for (const to of Object.values(this.#to)) [to.sent, to.buffered] = [[], []];
  }

  close(): void {
    for (const spy of this.#spies) spy.mockRestore();
  }
}

/** Only a client's socket has a URL. */
function sideOf({ url }: { readonly url?: string }): Side {
  return url === undefined ? "server" : "client";
}

function eventsIn(bytes: unknown): readonly SignedEvent[] | undefined {
  const isBinary = bytes instanceof Uint8Array || bytes instanceof ArrayBuffer;
  const frame = isBinary ? readFrame(new Uint8Array(bytes)) : undefined;
  return frame?.type === "events" ? readEvents(frame.events) : undefined;
}
