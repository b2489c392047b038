/** A round-robin TCP proxy that reads the WebSocket messages which it carries. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { AddressInfo, Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { readFrame } from "../../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../../hosts/wire/web-frames.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { EVENT_LIMITS, readEvent } from "../../../../runtime/event/envelope.ts";
import type { Acknowledged, Seen } from "./evidence.ts";

interface Client {
  /** In the order in which it wrote them. */
  readonly events: Map<string, Seen>;
  acknowledged: number;
}

export class Balancer {
  /** The ports of the running processes, by name. */
  readonly backends = new Map<string, number>();
  readonly sent: Seen[] = [];
  readonly acknowledged: Acknowledged[] = [];
  readonly resumptions: { acknowledged: number; have: number }[] = [];
  /** The tokens of the clients that a server has welcomed. */
  readonly admitted = new Set<string>();
  readonly #clients = new Map<string, Client>();
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (near) => void this.#accept(near));
  #turn = 0;

  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `ws://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** A connection waits while no process runs. */
  async #accept(near: Socket): Promise<void> {
    this.#sockets.add(near);
    near.on("error", () => near.destroy()).on("close", () => this.#sockets.delete(near));
    while (this.backends.size === 0 && !near.destroyed) await sleep(20);
    const backend = [...this.backends][(this.#turn += 1) % this.backends.size];
    if (backend === undefined || near.destroyed) return;
    const far = connect({ port: backend[1], host: "127.0.0.1", noDelay: true });
    this.#watch(near, far, backend[0]);
    far.on("error", () => near.destroy()).pipe(near);
    near.on("close", () => far.destroy()).pipe(far);
  }

  #watch(near: Socket, far: Socket, process: string): void {
    let [token, before] = ["", 0];
    onFrames(near, (frame) => {
      if (frame.type === "hello" || frame.type === "resume") {
        token = toHex(frame.token);
        if (!this.#clients.has(token))
          this.#clients.set(token, { events: new Map(), acknowledged: 0 });
        before = this.#clients.get(token)?.acknowledged ?? 0;
      }
      const events = this.#clients.get(token)?.events;
      for (const event of eventsOf(frame))
        if (events?.has(event.hash) === false) events.set(event.hash, event);
    });
    onFrames(far, (frame) => {
      const client = this.#clients.get(token);
      this.sent.push(...eventsOf(frame).filter(({ author }) => author === "server"));
      if (frame.type === "welcome") {
        this.admitted.add(token);
        this.resumptions.push({ acknowledged: before, have: frame.have });
      }
      if (client === undefined || !("have" in frame)) return;
      const added = [...client.events.values()].slice(client.acknowledged, frame.have);
      this.acknowledged.push(...added.map((event) => ({ ...event, process })));
      client.acknowledged += added.length;
    });
  }
}

function eventsOf(frame: Frame): readonly Seen[] {
  return (frame.type === "events" ? frame.events : []).map((bytes) => {
    const reading = readEvent(bytes, EVENT_LIMITS);
    if (!reading.ok) throw new Error(reading.detail);
    const { hash, session, author, step, nonce, payload } = reading.event;
    return { hash, session, author, step, nonce, text: JSON.stringify(payload), at: Date.now() };
  });
}

/** Reads one direction of a WebSocket (RFC 6455, section 5.2), whose messages are whole and shorter than 64 KiB. */
function onFrames(socket: Socket, onFrame: (frame: Frame) => void): void {
  let [bytes, isUpgraded] = [Buffer.alloc(0), false];
  socket.on("data", (chunk: Buffer) => {
    bytes = Buffer.concat([bytes, chunk]);
    if (!isUpgraded) {
      const end = bytes.indexOf("\r\n\r\n");
      if (end < 0) return;
      [bytes, isUpgraded] = [bytes.subarray(end + 4), true];
    }
    while (bytes.length >= 4) {
      const [isBinary, isMasked] = [bytes.readUInt8(0) === 0x82, bytes.readUInt8(1) > 127];
      const short = bytes.readUInt8(1) & 127;
      const start = (short === 126 ? 4 : 2) + (isMasked ? 4 : 0);
      const end = start + (short === 126 ? bytes.readUInt16BE(2) : short);
      if (bytes.length < end) return;
      const mask = isMasked ? bytes.subarray(start - 4, start) : [];
      const body = Uint8Array.from(
        bytes.subarray(start, end),
        (byte, at) => byte ^ (mask[at % 4] ?? 0),
      );
      bytes = bytes.subarray(end);
      const frame = isBinary ? readFrame(body) : undefined;
      if (frame !== undefined) onFrame(frame);
    }
  });
}
