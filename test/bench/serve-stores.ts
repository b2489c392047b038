/** What a store costs `serve`: CPU per message, and heap for waiting sessions. Each server is a process of its own. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "../../hosts/client/index.ts";
import { checkout } from "../../examples/02-checkout/generated/checkout.protocol.ts";
import { pingPong } from "../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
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

async function startServer(name: string, store: string) {
  const child = fork(PROGRAM, ["server", store], { execArgv: ["--expose-gc"] });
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
