/** Server processes on one store behind a balancer, and their clients. It needs a build. */
import type { ChildProcess } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { onTestFinished } from "vitest";
import { connect } from "../../../../hosts/client/index.ts";
import { brokerage } from "../../../fixtures/protocols/brokerage/generated/brokerage.protocol.ts";
import { temporaryFolder } from "../../relay/harness.ts";
import { Balancer } from "./balancer.ts";
import type { Call, Deal, Evidence } from "./evidence.ts";
import { Processes, newsOf } from "./processes.ts";

interface News {
  readonly port?: number;
  readonly stored?: readonly string[];
  readonly open?: readonly string[];
}

/** How long the clients get after the last kill. */
const FINISH_MS = 180_000;

export class Deployment {
  /** The running processes, oldest first. */
  readonly processes: ReadonlyMap<string, ChildProcess>;
  /** What the servers' `onError` got, and the failures of clients. */
  readonly errors: string[];
  readonly #servers: Processes;
  readonly #file = join(temporaryFolder(), "calls");
  readonly #balancer = new Balancer();
  readonly #url = this.#balancer.listen();
  readonly #deals: Promise<Deal>[] = [];
  readonly #end = new AbortController();
  #clients = 0;

  constructor(store: string) {
    this.#servers = new Processes("broker", [store, this.#file]);
    this.processes = this.#servers.running;
    this.errors = this.#servers.errors;
    writeFileSync(this.#file, "");
    onTestFinished(async () => {
      this.#end.abort();
      await Promise.all([...this.processes.keys()].map((name) => this.kill(name)));
      this.#balancer.close();
    });
  }

  /** How many clients no server has welcomed yet. */
  get connecting(): number {
    return this.#clients - this.#balancer.admitted.size;
  }

  async launch(): Promise<void> {
    const { name, child } = this.#servers.launch();
    this.#balancer.backends.set(name, (await newsOf<News>(child, "port")).port ?? 0);
  }

  async kill(name: string): Promise<void> {
    this.#balancer.backends.delete(name);
    await this.#servers.kill(name);
  }

  /** Every third deal is a room of two clients. */
  startDeal(): void {
    const n = this.#deals.length;
    const clients =
      n % 3 === 0
        ? [this.#play(n, ["buyer"], `room ${n}`), this.#play(n, ["seller"], `room ${n}`)]
        : [this.#play(n, ["buyer", "seller"])];
    this.#deals.push(Promise.all(clients).then((results) => ({ cents: 1001 * n, results })));
  }

  /** A call that has ended has two lines, of which the later one counts. */
  calls(): readonly Call[] {
    const lines = readFileSync(this.#file, "utf8").split("\n").slice(0, -1);
    const calls = lines.map((line) => JSON.parse(line) as Call);
    return [...new Map(calls.map((call) => [call.answer, call])).values()];
  }

  /** Waits for the clients, kills every server, and asks a new one what is stored. */
  async finish(): Promise<Evidence & { readonly open: News["open"] }> {
    const timeout = sleep(FINISH_MS, undefined, { ref: false });
    const deals = await Promise.race([Promise.all(this.#deals), timeout]);
    const [calls, kills] = [this.calls(), new Map(this.#servers.kills)];
    await Promise.all([...this.processes.keys()].map((name) => this.kill(name)));
    await this.launch();
    const { sent, acknowledged, resumptions } = this.#balancer;
    const [auditor] = this.processes.values();
    auditor?.send([...new Set(acknowledged.map(({ session }) => session))]);
    const { stored, open } = auditor === undefined ? {} : await newsOf<News>(auditor, "stored");
    if (deals === undefined) throw new Error(`deals have not ended: ${open?.join("\n")}`);
    return { deals, calls, kills, sent, acknowledged, resumptions, stored: new Set(stored), open };
  }

  async #play(n: number, role: ("buyer" | "seller")[], room?: string): Promise<Deal["results"][0]> {
    this.#clients += 1;
    const slowly = <Value>(value: Value): Promise<Value> => sleep(Math.random() * 500, value);
    return connect(brokerage, {
      url: await this.#url,
      role,
      ...(room !== undefined && { room }),
      credential: `${role.join()} ${n}`,
      params: {},
      signal: this.#end.signal,
      actions: {
        buyer: { Bid: () => ({ cents: 1000 * n }), Note: () => slowly({ text: "soon" }) },
        seller: { Ask: () => ({ cents: n }), Agree: ({ Price }) => slowly({ text: Price.text }) },
      },
    }).result.catch((error: unknown) => {
      this.errors.push(`${role.join()} ${n}: ${String(error)}`);
      return String(error);
    });
  }
}
