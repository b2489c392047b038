/** `documents(home)` through `aura relay`, beside two plain `Repo`s and a sync server. Each party is a process. */
import { mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import { startRelay } from "../../../hosts/relay/index.ts";
import { wallClock } from "../../../runtime/index.ts";
import { sum } from "../timing.ts";
import { countingProxy, startParty } from "./parties.ts";
import type { Party } from "./parties.ts";
import { workloads } from "./workloads.ts";

type Side = "plain" | "aura";

interface Cost {
  /** Milliseconds of CPU time. */
  readonly devices: number;
  readonly server: number;
  /** The part of `devices` that is spent inside `handle.change`. */
  readonly editing: number;
  readonly wire: number;
}

type Result = Cost & { readonly stored: number };

const DEVICES = ["writer", "reader"] as const;
/** The parties are at rest once they use less CPU time than this in a second. */
const QUIET_MS = 25;

const columns: Readonly<Record<string, (result: Result) => number>> = {
  "CPU ms": ({ devices, server }) => devices + server,
  "without edits": ({ devices, server, editing }) => devices + server - editing,
  devices: ({ devices }) => devices,
  server: ({ server }) => server,
  "wire kB": ({ wire }) => wire / 1000,
  "stored kB": ({ stored }) => stored / 1000,
};

/** `WORKLOAD` selects the workloads whose names contain it. */
export async function benchDocuments(print: (line: string) => void): Promise<void> {
  const line = (name: string, cells: readonly string[]): void =>
    print(name.padEnd(18) + cells.map((cell) => cell.padStart(14)).join(""));
  const figures = Object.values(columns);
  line("", Object.keys(columns));
  for (const name of Object.keys(workloads)) {
    if (!name.includes(process.env["WORKLOAD"] ?? "")) continue;
    const [plain, aura] = [await measure("plain", name), await measure("aura", name)];
    const cells = (result: Result): string[] => figures.map((of) => of(result).toFixed(0));
    const ratios = figures.map((of) => `${(of(aura) / of(plain)).toFixed(2)} x`);
    print(name);
    line("  automerge-repo", cells(plain));
    line("  documents(home)", cells(aura));
    line("", ratios);
  }
}

async function measure(side: Side, workload: string): Promise<Result> {
  const root = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const folder = join(root, "server");
  const stops: (() => unknown)[] = [() => rmSync(root, { recursive: true })];
  const start = async (file: string, ...args: readonly string[]): Promise<Party> => {
    const party = await startParty(file, args);
    stops.unshift(party.stop);
    return party;
  };
  try {
    const server = await (side === "aura"
      ? start("aura.js", "relay", "--port", "0", "--folder", folder)
      : start(join(import.meta.dirname, "sync-server.js"), folder));
    const proxy = await countingProxy(/ws:\S+/.exec(server.greeting)?.[0] ?? "");
    stops.push(proxy.close);
    if (side === "aura") await makeAccount(root, proxy.url);
    const device = (id: string): Promise<Party> => {
      const place = side === "aura" ? join(root, id) : proxy.url;
      return start(join(import.meta.dirname, "device.js"), side, place, workload);
    };
    const [writer, reader] = await Promise.all([device(DEVICES[0]), device(DEVICES[1])]);
    const cost = await sync(workload, { writer, reader, server }, proxy.bytes);
    for (const party of [writer, reader, server]) await party.stop();
    return { ...cost, stored: side === "aura" ? await messageBytes(folder) : fileBytes(folder) };
  } finally {
    for (const stop of stops) await stop();
  }
}

/** Measures from rest to rest, so that snapshots and saves after the last edit count too. */
async function sync(
  workload: string,
  { writer, reader, server }: Readonly<Record<"writer" | "reader" | "server", Party>>,
  bytes: () => number,
): Promise<Cost> {
  const rest = () => cpuAtRest([server, writer, reader], bytes);
  const isLate = workloads[workload]?.isReadLater === true;
  const url = await writer.ask({ kind: "create" });
  await rest();
  if (!isLate) await reader.ask({ kind: "find", url });
  const [[serverBefore = 0, ...before], bytesBefore] = [await rest(), bytes()];
  const editing = Number(await writer.ask({ kind: "write" }));
  if (isLate) await rest().then(() => reader.ask({ kind: "find", url }));
  const [serverAfter = 0, ...after] = await rest();
  const wire = bytes() - bytesBefore;
  if ((await writer.ask({ kind: "heads" })) !== (await reader.ask({ kind: "heads" })))
    throw new Error(`${workload}: the reader lacks changes`);
  return { devices: sum(after) - sum(before), server: serverAfter - serverBefore, editing, wire };
}

async function cpuAtRest(parties: readonly Party[], bytes: () => number): Promise<number[]> {
  const read = () => Promise.all(parties.map(async ({ ask }) => Number(await ask("cpu"))));
  for (;;) {
    const [before, sent] = [await read(), bytes()];
    await sleep(1000);
    const after = await read();
    if (sum(after) - sum(before) < QUIET_MS && bytes() === sent) return after;
  }
}

async function makeAccount(root: string, relay: string): Promise<void> {
  const time = wallClock({ epochMs: 1000 });
  const options = { time, policy: { change: () => true }, onError: console.error };
  const [first, second] = DEVICES;
  await createAccount({ folder: join(root, first) }, first, relay);
  const inviter = await Home.open({ folder: join(root, first), ...options });
  const { code, joined, withdraw } = await inviter.invite();
  await joinAccount({ folder: join(root, second) }, second, code, time);
  await joined;
  await withdraw();
  await inviter.close();
}

/** What counts against the quota. */
async function messageBytes(folder: string): Promise<number> {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder });
  try {
    return sum((await relay.credentials.list()).map(({ usedBytes }) => usedBytes));
  } finally {
    await relay.close();
  }
}

function fileBytes(folder: string): number {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" });
  const stats = files.map((file) => statSync(join(folder, file)));
  return sum(stats.filter((stat) => stat.isFile()).map(({ size }) => size));
}
