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

type Server = Cluster["processes"][number] & { readonly life: Life };

/** Seconds in which the successor of a crashed process takes over. */
const TAKEOVER = 20;

/** Every process has a new key. The first one begins the session. */
function keysOf(process: number) {
  return { secretKey: new Uint8Array(32).fill(process), previousKeys: [new Uint8Array(32)] };
}

export class Stage {
  /** The first one gets the requests. */
  readonly servers: Server[] = [];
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
      const life: Life = { isDead: () => false, startedIn: this.#app.books.move };
      const reception: object = hasClient
        ? { invitedOnly: true }
        : { server: undefined, authenticate: undefined };
      const process = await this.#cluster.start({
        ...reception,
        ...keysOf(this.#started++),
        ...this.#app.optionsFor(life),
      });
      life.isDead = () => process.machine.isDead;
      this.servers.push({ ...process, life });
    }
  }

  async pass(seconds: number): Promise<void> {
    const { books } = this.#app;
    const end = this.now + seconds;
    const crashed = (): number => this.servers.findIndex(({ machine }) => machine.isDead);
    await this.#cluster.pass(seconds, () => crashed() >= 0);
    if (crashed() < 0) return;
    for (const { life, machine } of this.servers.splice(crashed(), 1)) {
      [life.crashedIn, books.hasCrashed] = [books.move, true];
      await machine.closeTables();
    }
    await this.start();
    await this.pass(Math.max(end - this.now, TAKEOVER));
  }

  /** Sends a request, and again if its process dies. */
  async request<Reply>(send: (service: WorkflowService) => Promise<Reply>): Promise<Reply> {
    const [server] = this.servers;
    if (server === undefined) throw new Error("no server is running");
    const reply = send(server.service);
    let isOver = false;
    void Promise.allSettled([reply]).then(() => (isOver = true));
    for (let second = 0; second < 60; second += 1) {
      await this.pass(Math.min(second, 1));
      if (isOver) return reply;
      if (server.machine.isDead) return this.request(send);
    }
    throw new Error("a request got no response in a minute");
  }

  /** Stops every process for so long. */
  async outage(seconds: number, how: "kill" | "close"): Promise<void> {
    for (const { machine } of this.servers) machine.killAt = undefined;
    for (const server of this.servers.splice(0)) {
      await server[how]();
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
