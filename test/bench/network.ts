/** Three devices in processes of their own, over direct links; beside it, rounds of Automerge's own sync. */
import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import { accepted } from "../../dsl/index.ts";
import { wallClock } from "../../runtime/index.ts";
import { medianOfSync } from "./network-automerge.ts";
import type { Order } from "./network-device.ts";
import { median, medianMs, row } from "./timing.ts";

const ids = ["a", "b", "c"] as const;
const [times, strokes] = [11, 40];
/** The coordinator asks, the others commit, reveal, and hear how it ended. */
const roundsOfDerivation = 4;
/**
 * Prints what one round takes: an event of one device is on the disks of two, and the other begins to answer. A
 * derivation has its cryptography on top, which `dkd` measures.
 */
export async function benchNetwork(print: (line: string) => void): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(root, "relay") });
  try {
    await makeAccount(root, relay.url);
    const { round, derivation } = await measured(root);
    const sync = await medianOfSync(strokes);
    const file = join(root, "synced");
    const disk = await medianMs(strokes, () =>
      writeFileSync(file, "event", { flag: "a", flush: true }),
    );
    print(row("a round of automerge-repo's sync", sync, sync));
    print(row("a round between devices", round, sync));
    print(row("  of which both wait for the disk", 2 * disk, sync));
    print(
      row(`as many as a derivation has (${roundsOfDerivation})`, roundsOfDerivation * sync, sync),
    );
    print(row("a derivation by three devices", derivation, sync));
  } finally {
    await relay.close();
    rmSync(root, { recursive: true });
  }
}

async function measured(root: string) {
  const devices = await Promise.all(ids.map((id) => startDevice(join(root, id))));
  const [first] = devices;
  if (first === undefined) throw new Error("there are three");
  const connected = devices.map((device, at) =>
    told(device, { kind: "connect", peers: ids.toSpliced(at, 1) }),
  );
  await Promise.all(connected);
  const [rounds, derivations]: [number[], number[]] = [[], []];
  for (let time = 0; time < times; time += 1) {
    rounds.push(await told(first, { kind: "play", ponger: "b", strokes }));
    derivations.push(await told(first, { kind: "derive", context: `${time}`, devices: ids }));
  }
  const ends = devices.map((device) => once(device, "exit"));
  for (const device of devices) device.send({ kind: "close" } satisfies Order);
  await Promise.all(ends);
  return { round: median(rounds), derivation: median(derivations) };
}

/** Three devices that share a key, each in a folder of its own. */
async function makeAccount(root: string, relay: string): Promise<void> {
  const time = wallClock({ epochMs: 1000 });
  const policy = { change: () => true, derive: () => accepted, reshare: () => accepted };
  const onError = (error: unknown): void => console.error(error);
  const [id, ...others] = ids;
  await createAccount({ folder: join(root, id) }, id, relay);
  const first = await Home.open({ folder: join(root, id), time, policy, onError });
  const homes = [first];
  for (const other of others) {
    const folder = join(root, other);
    const { code, joined, withdraw } = await first.invite();
    await joinAccount({ folder }, other, code, time);
    await joined;
    await withdraw();
    homes.push(await Home.open({ folder, time, policy, onError }));
  }
  await first.account.agent.whenSealable(ids);
  await first.account.makeKey("dkd", { members: ids, threshold: 2 });
  for (const home of homes) await home.close();
}

async function startDevice(folder: string): Promise<ChildProcess> {
  const device = fork(fileURLToPath(new URL("network-device.js", import.meta.url)), [folder]);
  await once(device, "message");
  return device;
}

/** @returns milliseconds */
async function told(device: ChildProcess, order: Order): Promise<number> {
  device.send(order);
  const [took]: unknown[] = await once(device, "message");
  return Number(took);
}
