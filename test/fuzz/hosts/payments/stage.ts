/** The server processes of a story, and its guest's page. A process that crashes is replaced at once. */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { vi } from "vitest";
import { connect } from "../../../../hosts/client/index.ts";
import type { ConnectedRun } from "../../../../hosts/client/index.ts";
import type { WorkflowService } from "../../../../hosts/server/index.ts";
import * as locks from "../../../../runtime/platform/node/folder-lock.ts";
import { Cluster } from "../../../hosts/server/cluster.ts";
import type { Deal } from "../compile.ts";
import { FOLDERS, ROOM } from "../stages/served.ts";
import type { Application } from "./application.ts";
import type { Life } from "./books.ts";
import type { Story } from "./story.ts";

type Process = Cluster["processes"][number];
type Server = Process & { readonly life: ServerLife };

class ServerLife implements Life {
  readonly startedIn: number;
  crashedIn?: number;
  process: Process | undefined;
  /** The process stops inside the action that brings `calls` to zero. */
  mishap: { calls: number; readonly how: "kill" | "close" } | undefined;
  isClosing = false;

  constructor(startedIn: number) {
    this.startedIn = startedIn;
  }

  get isDead(): boolean {
    return this.process?.machine.isDead === true;
  }

  onAction(): void {
    const { mishap, process } = this;
    if (mishap === undefined || process === undefined || (mishap.calls -= 1) !== 0) return;
    if (mishap.how === "kill") return process.machine.kill();
    process.machine.killAt = undefined;
    this.isClosing = true;
    void process.service.close();
  }
}

/** Seconds in which the successor of a crashed process takes over. */
const TAKEOVER = 20;

/** Every process has a new key. The first one begins the session. */
function keysOf(process: number) {
  return { secretKey: new Uint8Array(32).fill(process), previousKeys: [new Uint8Array(32)] };
}

export class Stage {
  /** The first one gets the requests. */
  readonly servers: Server[] = [];
  /** The ways in which processes have stopped inside actions. */
  readonly mishaps = new Set<string>();
  readonly #story: Story;
  readonly #protocol: Deal;
  readonly #app: Application;
  readonly #folder = mkdtempSync(join(FOLDERS, "aura-story-"));
  /** Two processes share one SQLite file here. */
  readonly #locking = vi.spyOn(locks, "lockFolder").mockReturnValue(() => undefined);
  readonly #cluster: Cluster;
  #started = 0;
  #page: ConnectedRun<unknown> | undefined;

  constructor(story: Story, protocol: Deal, app: Application) {
    [this.#story, this.#protocol, this.#app] = [story, protocol, app];
    const store = story.processes === "memory" ? undefined : join(this.#folder, "store");
    this.#cluster = new Cluster(store, protocol, { onReceipt: undefined });
    app.now = () => this.now;
  }

  /** The clock starts at 0. */
  get params(): object {
    return { due: new Date(this.#story.due * 1000) };
  }

  get now(): number {
    return this.#cluster.time.epoch();
  }

  /** Starts the processes that are missing. */
  async start(): Promise<void> {
    const { processes, hasClient } = this.#story;
    while (this.servers.length < (processes === 2 ? 2 : 1)) {
      const life = new ServerLife(this.#app.books.move);
      const reception: object = hasClient
        ? { invitedOnly: true }
        : { server: undefined, authenticate: undefined };
      const process = await this.#cluster.start({
        ...reception,
        ...keysOf(this.#started++),
        ...this.#app.optionsFor(life),
      });
      life.process = process;
      this.servers.push({ ...process, life });
    }
  }

  async pass(seconds: number): Promise<void> {
    const { books, calls } = this.#app;
    const end = this.now + seconds;
    const stopped = (): number =>
      this.servers.findIndex(({ life }) => life.isDead || life.isClosing);
    await this.#cluster.pass(seconds, () => stopped() >= 0);
    calls.settle();
    if (stopped() < 0) return;
    for (const { life, machine, close } of this.servers.splice(stopped(), 1)) {
      if (life.mishap?.calls === 0 || life.isClosing)
        this.mishaps.add(life.isClosing ? "close in action" : "crash in action");
      if (life.isClosing) await close();
      else [life.crashedIn, books.hasCrashed] = [books.move, true];
      calls.settle();
      await machine.closeTables();
    }
    await this.start();
    await this.pass(Math.max(end - this.now, TAKEOVER));
  }

  /** Sends a request, and again if its process stops. */
  async request<Reply>(send: (service: WorkflowService) => Promise<Reply>): Promise<Reply> {
    const [server] = this.servers;
    if (server === undefined) throw new Error("no server is running");
    const reply = send(server.service);
    let status: "fulfilled" | "rejected" | undefined;
    void Promise.allSettled([reply]).then(([settled]) => (status = settled.status));
    for (let second = 0; second < 60; second += 1) {
      await this.pass(Math.min(second, 1));
      if (status === "rejected" && server.life.isClosing) return this.request(send);
      if (status !== undefined) return reply;
      if (server.machine.isDead) return this.request(send);
    }
    throw new Error("a request got no response in a minute");
  }

  /** Stops every process for so long. */
  async outage(seconds: number, how: "kill" | "close"): Promise<void> {
    for (const { machine, life } of this.servers)
      [machine.killAt, life.mishap] = [undefined, undefined];
    for (const server of this.servers.splice(0)) {
      await server[how]();
      this.#app.calls.settle();
      if (how === "kill") await server.machine.closeTables();
    }
    await this.#cluster.pass(seconds);
    await this.start();
  }

  visit(): void {
    if (!this.#story.hasClient || this.#page !== undefined) return;
    const { network, time } = this.#cluster;
    const folder = join(this.#folder, "guest");
    this.#page = connect(this.#protocol, {
      url: network.url,
      time,
      role: "guest",
      credential: "ann",
      room: ROOM,
      folder,
      params: this.params,
      inputs: {},
      actions: {},
    });
    this.#page.result.catch(() => undefined);
  }

  async closePage(): Promise<void> {
    if (this.#page === undefined) return;
    void this.#page.close();
    this.#page = undefined;
    await this.pass(0);
  }

  async close(): Promise<void> {
    await this.closePage();
    await this.#cluster.close();
    this.#locking.mockRestore();
    rmSync(this.#folder, { recursive: true });
  }
}
