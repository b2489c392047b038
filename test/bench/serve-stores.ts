/** What a store costs `serve`: throughput with slow commits, CPU per message, and heap for waiting sessions. Each server is a process of its own. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "../../hosts/client/index.ts";
import { checkout } from "../../examples/02-checkout/generated/checkout.protocol.ts";
import { pingPong } from "../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { Postgres, postgresBin } from "../hosts/relay/postgres.ts";
import type { Figures } from "./serve-process.ts";

type Print = (line: string) => void;
type Server = Awaited<ReturnType<typeof startServer>>;

const PROGRAM = new URL("serve-process.js", import.meta.url);
const [WAITING, PER_PROCESS] = [20_000, 1000];
/** The first rounds warm up. */
const [WARM_ROUNDS, ROUNDS] = [3, 10];
const actions = { customer: { Order: () => ({ address: "12 Elm Street" }) } };
const buy = (url: string) =>
  connect(checkout, { url, role: "customer", params: { item: "tea" }, actions }).result;
const ping = (url: string) =>
  connect(pingPong, { url, role: "pinger", params: { rounds: 10 } }).result;
/** A round has so many clients at once, so many times. Alone, a client shares no commit with another. */
const CASES = [
  { name: "checkout", client: buy, messages: 4, atOnce: 100, times: 1 },
  { name: "ping-pong", client: ping, messages: 20, atOnce: 100, times: 1 },
  { name: "checkout", client: buy, messages: 4, atOnce: 1, times: 30 },
  { name: "ping-pong", client: ping, messages: 20, atOnce: 1, times: 10 },
];

/** `BENCH_POSTGRES` may hold the URL of an empty database. */
export async function benchStores(print: Print): Promise<void> {
  await benchCommits(print);
  const [folder, url] = [mkdtempSync(join(tmpdir(), "aura-bench-")), process.env["BENCH_POSTGRES"]];
  const stores = Object.entries({
    memory: "",
    SQLite: folder,
    ...(url !== undefined && { PostgreSQL: url }),
  });
  const servers = await Promise.all(stores.map(([name, store]) => startServer(name, store)));
  try {
    print(
      "Stores: CPU per message, in rounds that alternate. PostgreSQL's own processes are not counted",
    );
    for (const each of CASES) await compare(servers, each, print);
    for (const server of servers.slice(1)) await leaveWaiting(server, print);
  } finally {
    await Promise.all(servers.map(({ stop }) => stop()));
    rmSync(folder, { recursive: true });
  }
}

/** `commit_delay` stands for a slow disk or a synchronous standby. Each side has three processes and a database. */
export async function benchCommits(print: Print): Promise<void> {
  if (postgresBin === undefined)
    return print("5 ms commits: not measured, because PostgreSQL is not installed");
  const postgres = await Postgres.create("--commit_delay=5000", "--commit_siblings=0");
  const sides = ["server", "mute"].map((kind) => ({ kind, servers: new Array<Server>(), ms: 0 }));
  const atOnce = 10;
  const times = 3;
  const keepBuying = async (url: string): Promise<void> => {
    for (let time = 0; time < times; time += 1) await buy(url);
  };
  try {
    for (const { kind, servers } of sides) {
      const store = postgres.urlOf(await postgres.database());
      while (servers.length < 3) servers.push(await startServer("PostgreSQL", store, kind));
    }
    for (let round = -WARM_ROUNDS; round < ROUNDS; round += 1)
      for (const side of round % 2 === 0 ? sides : sides.toReversed()) {
        const start = performance.now();
        await Promise.all(
          side.servers.flatMap(({ url }) => Array.from({ length: atOnce }, () => keepBuying(url))),
        );
        if (round >= 0) side.ms += performance.now() - start;
        await Promise.all(side.servers.map(({ idle }) => idle()));
      }
    const [rate = NaN, baseline = NaN] = sides.map(
      ({ ms }) => (3 * atOnce * times * ROUNDS * 1000) / ms,
    );
    print(
      `PostgreSQL with 5 ms commits, 3 processes, ${3 * atOnce} checkouts at a time: ${rate.toFixed(0)} sessions/s, and ${baseline.toFixed(0)} without notifications (${(rate / baseline).toFixed(2)} times)`,
    );
  } finally {
    await Promise.all(sides.flatMap(({ servers }) => servers.map(({ stop }) => stop())));
    await postgres.remove();
  }
}

async function startServer(name: string, store: string, kind = "server") {
  const child = fork(PROGRAM, [kind, store], { execArgv: ["--expose-gc"] });
  const exit = once(child, "exit");
  const next = async (): Promise<Figures> => {
    const [answer] = await Promise.race([once(child, "message"), exit]);
    if (!child.connected) throw new Error(`the server on ${name} has ended`);
    return answer as Figures;
  };
  const { url } = await next();
  const ask = (order: "cpu" | "heap" | "open"): Promise<Figures> => (child.send(order), next());
  const idle = async (): Promise<void> => {
    while ((await ask("cpu")).connections > 0) await sleep(20);
    await sleep(100);
  };
  return { name, url, ask, idle, stop: () => (child.kill(), exit) };
}

async function compare(
  servers: readonly Server[],
  { name, client, messages, atOnce, times }: (typeof CASES)[number],
  print: Print,
): Promise<void> {
  const totals = servers.map((server) => ({ server, alone: 0, both: 0 }));
  const perRound = messages * atOnce * times;
  for (let round = -WARM_ROUNDS; round < ROUNDS; round += 1)
    for (const total of totals) {
      const { url, ask, idle } = total.server;
      const [before, own] = [(await ask("cpu")).cpuMs, process.cpuUsage()];
      for (let time = 0; time < times; time += 1)
        await Promise.all(Array.from({ length: atOnce }, () => client(url)));
      await idle();
      const [{ user, system }, ms] = [process.cpuUsage(own), (await ask("cpu")).cpuMs - before];
      if (round < 0) continue;
      total.alone += ms / perRound / ROUNDS;
      total.both += (ms + (user + system) / 1000) / perRound / ROUNDS;
    }
  print(`${name}, ${messages} messages, ${atOnce} at a time`);
  for (const total of totals) {
    const figure = (side: "alone" | "both"): string =>
      `${total[side].toFixed(2)} ms (${(total[side] / (totals[0]?.[side] ?? NaN)).toFixed(2)} times)`;
    print(`  ${total.server.name}: server ${figure("alone")}, both sides ${figure("both")}`);
  }
}

async function leaveWaiting({ name, url, ask, idle }: Server, print: Print): Promise<void> {
  const before = (await ask("heap")).heapBytes;
  for (let done = 0; done < WAITING; done += PER_PROCESS)
    await once(fork(PROGRAM, ["clients", url, String(PER_PROCESS)]), "exit");
  await idle();
  // A session stays in memory for a few seconds, in case its client returns.
  await sleep(30_000);
  const added = ((await ask("heap")).heapBytes - before) / 1e6;
  const { open } = await ask("open");
  print(
    `${name}: ${open} waiting sessions without connections add ${added.toFixed(1)} MB to the heap`,
  );
}
