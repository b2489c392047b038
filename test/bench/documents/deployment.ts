/** Two devices and their server: `aura relay`, or a plain sync server. */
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

export type Side = "plain" | "aura";

interface Setup {
  readonly side: Side;
  /** Names the writer's edits. */
  readonly workload: string;
  /** Whether the devices' `Repo`s have file storage. */
  readonly hasStorage: boolean;
}

export interface Deployment extends Readonly<Record<"writer" | "reader" | "server", Party>> {
  /** The devices' traffic so far. */
  readonly bytes: () => number;
}

const DEVICES = ["writer", "reader"] as const;
/** The parties are at rest once they use less CPU time than this in a second. */
const QUIET_MS = 25;

/** Runs `work` on new processes, and adds the bytes that the server has stored by its end. */
export async function deploy<Cost>(
  { side, workload, hasStorage }: Setup,
  work: (deployment: Deployment) => Promise<Cost>,
): Promise<Cost & { readonly stored: number }> {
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
      const storage = hasStorage ? [join(root, `${id}-repo`)] : [];
      return start(join(import.meta.dirname, "device.js"), side, place, workload, ...storage);
    };
    const [writer, reader] = await Promise.all([device(DEVICES[0]), device(DEVICES[1])]);
    const cost = await work({ writer, reader, server, bytes: proxy.bytes });
    for (const party of [writer, reader, server]) await party.stop();
    return { ...cost, stored: side === "aura" ? await messageBytes(folder) : fileBytes(folder) };
  } finally {
    for (const stop of stops) await stop();
  }
}

/** Milliseconds of CPU time so far, of the server, the writer and the reader. */
export async function cpuAtRest({ server, writer, reader, bytes }: Deployment): Promise<number[]> {
  const parties = [server, writer, reader];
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
