/** Real `Home`s and a real relay on virtual clocks. Each device has a link of its own, which counts, slows or loses bytes. */
import { EventEmitter, once } from "node:events";
import { connect, createServer } from "node:net";
import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import { PLATFORM, platformOf } from "../../../../hosts/device/folder/platform.ts";
import { Home, createAccount, joinAccount } from "../../../../hosts/device/index.ts";
import { permanentLogs } from "../../../../hosts/device/network/connect.ts";
import { WebSocketLogClient } from "../../../../hosts/device/transport/log-connection.ts";
import type { TopicListener } from "../../../../hosts/wire/relay-client.ts";
import { SwitchingClient } from "../../../../hosts/device/transport/switching-client.ts";
import { systemEntropy, virtualClock } from "../../../../runtime/index.ts";
import type { Member } from "../../../../runtime/index.ts";
import { clientOf, relayWith, temporaryFolder } from "../../relay/harness.ts";

/** A TCP proxy on the loopback interface. */
export class Link {
  /** Bytes a second. At zero, the connections stay open and carry nothing. */
  rate = { up: Infinity, down: Infinity };
  /** Reads from either side, and their bytes. */
  readonly counts = { packets: 0, bytes: 0, connections: 0 };
  port = 0;
  readonly #pipes: { way: "up" | "down"; to: Socket; queue: Buffer }[] = [];

  async open(target: string): Promise<this> {
    const server = createServer((near) => {
      const far = connect(Number(new URL(target).port), "127.0.0.1");
      this.counts.connections += 1;
      this.#pipe("up", near, far);
      this.#pipe("down", far, near);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = server.address();
    this.port = typeof address === "object" ? (address?.port ?? 0) : 0;
    onTestFinished(() => {
      this.cut();
      server.close();
    });
    return this;
  }

  via(target: string): string {
    return Object.assign(new URL(target), { port: this.port }).href;
  }

  /** Ends the present connections. */
  cut(): void {
    for (const { to } of this.#pipes.splice(0)) to.destroy();
  }

  /** Carries a second's worth of bytes. */
  tick(): void {
    for (const pipe of this.#pipes) {
      const length = Math.min(this.rate[pipe.way], pipe.queue.length);
      if (length > 0) pipe.to.write(pipe.queue.subarray(0, length));
      pipe.queue = pipe.queue.subarray(length);
    }
  }

  #pipe(way: "up" | "down", from: Socket, to: Socket): void {
    const pipe = { way, to, queue: Buffer.alloc(0) };
    this.#pipes.push(pipe);
    from.setNoDelay().on("error", () => undefined);
    from.on("close", () => this.rate[way] > 0 && to.destroy());
    from.on("data", (bytes) => {
      this.counts.packets += 1;
      this.counts.bytes += bytes.length;
      if (this.rate[way] === Infinity && pipe.queue.length === 0) to.write(bytes);
      else pipe.queue = Buffer.concat([pipe.queue, bytes]);
    });
  }
}

/** Makes `ws` show nothing of a message until it is whole, as a browser's WebSocket does. */
export function hidePartialMessages(): void {
  const spy = vi.spyOn(WebSocket.prototype, "once").mockImplementation(function (
    this: WebSocket,
    name,
    listener,
  ) {
    if (name !== "upgrade") EventEmitter.prototype.once.call(this, name, listener);
    return this;
  });
  onTestFinished(() => spy.mockRestore());
}

export class LinkedHomes {
  readonly time = virtualClock({ start: 1_800_000_000 });
  readonly errors: string[] = [];
  /** Each change of a device's peers. */
  readonly changes: string[] = [];
  readonly clock = Object.assign(virtualClock(), { epochMs: 1 });
  /** Changes what a device's listeners tell the relay. */
  alter: (id: string, listener: TopicListener) => TopicListener = (_, listener) => listener;
  readonly #links: Link[] = [];
  #url = "";

  static async start(): Promise<LinkedHomes> {
    const homes = new LinkedHomes();
    homes.#url = (await relayWith({ time: homes.time })).url;
    return homes;
  }

  /** Opens a device of a new account, or one that `inviter` admits. */
  async add(id: string, inviter?: Home, kind: Member["kind"] = "device") {
    const link = await new Link().open(this.#url);
    this.#links.push(link);
    const options = this.#options(id, link);
    if (inviter === undefined) await createAccount(options, id, this.#url);
    else {
      const { code } = await this.run(inviter.invite(kind));
      await this.run(joinAccount(options, id, code, this.time));
    }
    const home = await this.run(Home.open(options));
    onTestFinished(() => this.run(home.close()));
    home.subscribe(
      (change) =>
        change.kind === "connections" && this.changes.push(`${id}: ${change.connected.join()}`),
    );
    return { home, link };
  }

  /** A bare client of the relay's log. */
  async client() {
    const link = await new Link().open(this.#url);
    this.#links.push(link);
    return { link, client: clientOf(link.via(this.#url), this.clock) };
  }

  async pass(seconds: number): Promise<void> {
    const end = this.time.epoch() + seconds;
    await this.until(() => this.time.epoch() >= end, seconds);
  }

  /** Returns the seconds that passed until the condition held. */
  async until(condition: () => boolean, limit = 300): Promise<number> {
    for (let seconds = 0; seconds <= limit; seconds += 1) {
      await this.#settle();
      if (condition()) return seconds;
      for (const link of this.#links) link.tick();
      await this.#settle();
      this.time.advance(1);
      this.clock.advance(1000);
    }
    throw new Error([`still pending after ${limit} s`, ...this.errors].join("\n"));
  }

  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.until(() => isSettled);
    return promise;
  }

  /** Returns once no link has carried anything for several turns of the event loop. */
  async #settle(): Promise<void> {
    const packets = (): number => this.#links.reduce((sum, { counts }) => sum + counts.packets, 0);
    for (let quiet = 0; quiet < 20; quiet += 1) {
      const before = packets();
      await nextTurn();
      if (packets() !== before) quiet = 0;
    }
  }

  #options(id: string, link: Link) {
    const clock = this.clock;
    const onError = (error: unknown): void => void this.errors.push(`${id}: ${String(error)}`);
    const dial = (url: string) => {
      const settings = { clock, random: systemEntropy, onError, onAutomerge: () => undefined };
      const logs = new WebSocketLogClient({ ...settings, url: link.via(url) });
      const transport = permanentLogs(logs, clock, onError);
      const client = new SwitchingClient({
        ...transport,
        topic: (name, listener) => transport.topic(name, this.alter(id, listener)),
      });
      return Object.assign(client, { logs: () => logs });
    };
    return {
      [PLATFORM]: { ...platformOf({}), clock, connect: dial },
      folder: temporaryFolder(),
      time: this.time,
      policy: { change: () => true, reshare: () => true, derive: () => true },
      onError,
    };
  }
}
