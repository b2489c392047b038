/** An HTTP server and its clients' TCP connections, in memory. A test decides when bytes arrive. */
import { createServer } from "node:http";
import type { Server } from "node:http";
import net from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { vi } from "vitest";
import type { VirtualClock } from "../../../runtime/index.ts";
import * as scheduling from "../../../runtime/time/wall-clock.ts";

type Done = (error?: Error | null) => void;
/** The receiver of the bytes. */
export type Side = "server" | "client";

class End extends net.Socket {
  /** Each is one write of the peer, or `null` for its FIN. */
  readonly inbox: (Buffer | null)[] = [];
  peer: End | undefined;
  readonly side: Side;
  readonly #onWrite: () => void;

  constructor(side: Side, onWrite: () => void) {
    super({ allowHalfOpen: true });
    [this.side, this.#onWrite] = [side, onWrite];
  }

  #post(chunk: Buffer | null): void {
    this.peer?.inbox.push(chunk);
    if (chunk === null) this.peer = undefined;
    this.#onWrite();
  }

  override _read(): void {}

  override _write(chunk: Buffer | string, _: string, done: Done): void {
    this.#post(Buffer.from(chunk));
    done();
  }

  override _writev(chunks: { chunk: Buffer | string }[], done: Done): void {
    this.#post(Buffer.concat(chunks.map(({ chunk }) => Buffer.from(chunk))));
    done();
  }

  override _final(done: Done): void {
    this.#post(null);
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#post(null);
    done(error);
    process.nextTick(() => this.emit("close", error !== null));
  }
}

/** Replaces `net.connect` until it is closed, so that no real socket opens. */
export class MemoryNetwork {
  readonly server: Server = createServer();
  readonly url = "ws://shop.invalid";
  /** While false, new connections are refused. */
  isReachable = true;
  dials = 0;
  readonly #ends: End[] = [];
  readonly #held = new Set<Side>();
  readonly #spy = vi.spyOn(net, "connect").mockImplementation(() => this.#dial());
  readonly #tasks = vi.spyOn(scheduling, "soon").mockImplementation((task) => this.#later(task));
  /** The deliveries and the package's own tasks that have yet to run. */
  #pending = 0;

  constructor() {
    // The timers of `ws` must not depend on the machine's load.
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  }

  /** The connections that the server has not closed. */
  get connections(): number {
    return this.#ends.filter((end) => end.side === "server" && !end.destroyed).length;
  }

  /** Delays everything that is sent to this side. */
  hold(side: Side): void {
    this.#held.add(side);
  }

  isHeld(side: Side): boolean {
    return this.#held.has(side);
  }

  release(side: Side): void {
    this.#held.delete(side);
    this.#schedule();
  }

  /** Delivers the next delayed write, if there is one. */
  deliverOne(side: Side): boolean {
    const end = this.#ends.find((each) => each.side === side && isWaiting(each));
    end?.push(end.inbox.shift());
    return end !== undefined;
  }

  /** Delivers so many of the delayed bytes, as a slow link does. */
  carry(side: Side, bytes: number): void {
    const end = this.#ends.find((each) => each.side === side && isWaiting(each));
    const chunk = end?.inbox.shift();
    if (end === undefined || chunk === undefined) return;
    if (chunk !== null && chunk.length > bytes) end.inbox.unshift(chunk.subarray(bytes));
    end.push(chunk?.subarray(0, bytes) ?? null);
    if (chunk !== null && chunk.length < bytes) this.carry(side, bytes - chunk.length);
  }

  /** Breaks every connection, and loses the bytes in flight. */
  drop(): void {
    for (const end of this.#ends.splice(0)) end.destroy();
  }

  /** Returns once no bytes are under way, and the package has no task left. Node's own streams get a few more turns. */
  async settle(): Promise<void> {
    for (let quiet = 0; quiet < 6; quiet = this.#pending > 0 ? 0 : quiet + 1) await nextTurn();
    // The spy would keep every session in memory.
    this.#tasks.mockClear();
  }

  close(): void {
    this.drop();
    this.#spy.mockRestore();
    this.#tasks.mockRestore();
    vi.useRealTimers();
  }

  #later(task: () => void): void {
    this.#pending += 1;
    setImmediate(() => {
      this.#pending -= 1;
      task();
    });
  }

  #dial(): net.Socket {
    const schedule = (): void => this.#schedule();
    const [client, server] = [new End("client", schedule), new End("server", schedule)];
    this.dials += 1;
    if (!this.isReachable) {
      this.#later(() => client.destroy(new Error("connection refused \u001b[2J\u202e")));
      return client;
    }
    [client.peer, server.peer] = [server, client];
    this.#ends.push(client, server);
    this.server.emit("connection", server);
    return client;
  }

  /** Each write is read in a callback of its own, as separate TCP segments are. */
  #schedule(): void {
    for (const end of this.#ends)
      for (let count = end.inbox.length; count > 0 && !this.#held.has(end.side); count -= 1)
        this.#later(() => {
          if (!this.#held.has(end.side) && isWaiting(end)) end.push(end.inbox.shift());
        });
  }
}

/** Returns once everything that is due in that many seconds has happened. */
export async function pass(
  network: MemoryNetwork,
  time: VirtualClock,
  seconds: number,
): Promise<void> {
  const end = time.epoch() + seconds;
  await network.settle();
  for (let next = time.next(); next !== undefined && next <= end; next = time.next()) {
    time.advanceTo(next);
    await network.settle();
  }
  time.advanceTo(end);
}

function isWaiting(end: End): boolean {
  return end.inbox.length > 0 && !end.destroyed;
}
