/**
 * Server processes on one store, behind a round-robin balancer, on a virtual clock and a network in memory. A process
 * can be paused or killed, and its database can fail.
 */
import { createServer } from "node:http";
import type { IncomingMessage, Server } from "node:http";
import type { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterAll, beforeAll, onTestFinished, test, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { isPostgresUrl } from "../../../hosts/database/connection.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { ServeOptions, WorkflowService } from "../../../hosts/server/index.ts";
import * as tables from "../../../hosts/server/store/open-tables.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { virtualClock } from "../../../runtime/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { sized } from "../../seed.ts";
import { testWith } from "../../tools.ts";
import { keepSqliteChild } from "../database/keep-child.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Postgres, postgresBin } from "../relay/postgres.ts";
import { MemoryNetwork } from "./memory-network.ts";
import { inMemoryByDefault, watched } from "./shop.ts";
import type { CustomerOptions } from "./shop.ts";
import { Machine, databaseCalls } from "./machine.ts";

export type AnyProtocol = Protocol<object, Participants, unknown, unknown>;
export type Options = Partial<ServeOptions<object, Participants, unknown, unknown, unknown>>;
export type StoreName = "memory" | "SQLite" | "PostgreSQL";

export const STORES = [
  ["SQLite", test],
  ["PostgreSQL", testWith("PostgreSQL")],
] as const;

/** For behaviour that needs a store, but does not depend on its database. */
export const ANY_STORE = STORES.slice(0, sized(1, STORES.length));

const { openSessionTables } = tables;
let postgres: Postgres | undefined;

export function usePostgres(): void {
  beforeAll(
    async () => void (postgres = postgresBin === undefined ? undefined : await Postgres.create()),
    120_000,
  );
  afterAll(() => postgres?.remove());
}

export async function freshStore(name: StoreName): Promise<string | undefined> {
  if (name !== "PostgreSQL") return name === "SQLite" ? temporaryFolder() : undefined;
  if (postgres === undefined) throw new Error("PostgreSQL is not installed");
  return postgres.fresh();
}

interface ServerProcess {
  readonly server: Server;
  readonly machine: Machine;
  readonly service: WorkflowService;
  /** The balancer sends it no more connections. */
  readonly leave: () => void;
  readonly kill: () => void;
  readonly close: () => Promise<void>;
}

export class Cluster {
  readonly time = virtualClock();
  readonly network = new MemoryNetwork();
  readonly errors: unknown[] = [];
  readonly orphans: Orphan[] = [];
  readonly outcomes: string[] = [];
  readonly store: string | undefined;
  /** Those that the balancer uses. */
  processes: ServerProcess[] = [];
  readonly #protocol: AnyProtocol;
  readonly #options: Options;
  readonly #all: ServerProcess[] = [];
  readonly #opening = vi.spyOn(tables, "openSessionTables");
  #turn = 0;

  static async of(name: StoreName, protocol: AnyProtocol, options: Options = {}) {
    const cluster = new Cluster(await freshStore(name), protocol, options);
    onTestFinished(() => cluster.close());
    return Object.assign(cluster, { first: await cluster.start() });
  }

  constructor(store: string | undefined, protocol: AnyProtocol, options: Options) {
    [this.store, this.#protocol, this.#options] = [store, protocol, options];
    if (store !== undefined && !isPostgresUrl(store)) keepSqliteChild();
    this.network.server.on("upgrade", (...upgrade: [IncomingMessage, Duplex, Buffer]) => {
      this.processes = this.processes.filter(({ machine }) => !machine.isDead);
      const process = this.processes[this.#turn++ % this.processes.length];
      process?.machine.streams.push(upgrade[1]);
      if (process?.server.emit("upgrade", ...upgrade) !== true) upgrade[1].destroy();
    });
    // The database drivers pause on the real clock.
    vi.useRealTimers();
  }

  async start(options: Options = {}, protocol = this.#protocol): Promise<ServerProcess> {
    const [server, machine] = [createServer(), new Machine(this.time)];
    this.#opening.mockImplementation((...given) => machine.open(openSessionTables, ...given));
    const service = serve(protocol, {
      server,
      role: "shop",
      store: this.store ?? false,
      // A test of the default passes `onFailure: undefined`.
      onFailure: "abort",
      time: machine.time,
      authenticate: ({ credential = "ann" }) => ({ id: credential }),
      mayPlay: () => true,
      onError: (error) => void (machine.isDead || this.errors.push(error)),
      onOrphan: (orphan) => void this.orphans.push(orphan),
      onReceipt: ({ outcome }) => void this.outcomes.push(outcome.status),
      ...this.#options,
      ...options,
    });
    const leave = (): unknown =>
      (this.processes = this.processes.filter((each) => each.server !== server));
    const process = {
      server,
      machine,
      service,
      leave,
      kill: () => (leave(), machine.kill()),
      close: async () => {
        leave();
        const closing = watched(service.close());
        for (await this.pass(); !closing.isOver;) await this.pass(1);
      },
    };
    this.#all.push(process);
    await service.ready;
    this.processes.push(process);
    return process;
  }

  connect(options: CustomerOptions | { role: string | string[] } = {}, protocol = this.#protocol) {
    const { network, time } = this;
    const run = connect(protocol, {
      url: network.url,
      role: "customer",
      time,
      ...inMemoryByDefault(options),
    });
    return Object.assign(watched(run.result), { run });
  }

  /** Returns once everything that is due in that many seconds has happened, or earlier if the condition holds. */
  async pass(seconds = 0, until = () => false): Promise<void> {
    const { time } = this;
    const end = time.epoch() + seconds;
    await this.#settle();
    for (let next = time.next(); next !== undefined && next <= end; next = time.next()) {
      if (until()) return;
      time.advanceTo(next);
      await this.#settle();
    }
    if (!until()) time.advanceTo(end);
  }

  async #settle(): Promise<void> {
    for (let seen = -1; seen !== databaseCalls.begun;) {
      seen = databaseCalls.begun;
      await Promise.allSettled(databaseCalls.running);
      await this.network.settle();
      await nextTurn();
    }
  }

  async close(): Promise<void> {
    for (const { machine } of this.#all) machine.kill();
    this.network.close();
    this.#opening.mockRestore();
    await Promise.all(this.#all.map(({ machine }) => machine.closeTables()));
  }
}
