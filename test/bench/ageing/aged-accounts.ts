/** Accounts with a long history, made in simulated time, as plain data from which each measurement starts afresh. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";
import { Repo } from "@automerge/automerge-repo";
import { documents } from "../../../hosts/automerge/index.ts";
import { recoverAccount } from "../../../hosts/device/index.ts";
import type { Backup } from "../../hosts/device/world/disk.ts";
import type { RelayDump } from "../../hosts/device/world/relay.ts";
import { HOUR, World } from "../../hosts/device/world/world.ts";
import { cpuMs } from "./devices.ts";

/** An account whose devices are closed. */
export interface AgedAccount {
  readonly now: number;
  readonly disks: ReadonlyMap<string, Backup>;
  readonly relay: RelayDump;
  readonly words: readonly string[];
}

/** Makes the change with this number, which counts from 1. */
type Change = (world: World, number: number, words: readonly string[]) => Promise<unknown>;

interface History {
  readonly change: Change;
  /** The numbers of changes after which the account is measured. */
  readonly ages: readonly [young: number, old: number];
}

const DEVICES = ["laptop", "phone", "tablet"];

export const histories = {
  keys: {
    ages: [10, 100],
    change: (world, number) => {
      const home = world.home("laptop");
      return world.run(number % 2 === 1 ? home.reshare("dkd") : home.replaceKey("sig"));
    },
  },
  members: {
    ages: [10, 100],
    change: async (world, number) => {
      if (number % 2 === 1) return world.add("laptop", `guest-${number + 1}`);
      await world.close(`guest-${number}`);
      return world.run(world.home("laptop").removeDevice(`guest-${number}`));
    },
  },
  recoveries: {
    ages: [1, 5],
    change: async (world, number, words) => {
      await world.close(...openDevices(world));
      await recoverFromWords(world, `new-${number}`, words);
      await writeDocument(world, `new-${number}`);
    },
  },
} satisfies Readonly<Record<string, History>>;

export function openDevices(world: World): readonly string[] {
  return [...world.devices].flatMap(([name, { home }]) => (home === undefined ? [] : [name]));
}

async function writeDocument(world: World, name: string): Promise<void> {
  const network = documents(world.home(name));
  new Repo({ network: [network] }).create({ author: name });
  await world.run(network.flush());
  network.disconnect();
}

export async function recoverFromWords(
  world: World,
  id: string,
  words: readonly string[],
): Promise<void> {
  const options = world.device(id).options();
  await world.run(
    recoverAccount(options, id, { relay: "ws://relay.invalid", words }, options.time),
  );
  const home = await world.open(id);
  for (let minutes = 0; (await world.run(home.status())).standing !== "voter"; minutes += 1) {
    if (minutes === 60) throw new Error(["the recovery does not end", ...world.errors].join("\n"));
    await world.pass(60);
  }
  await world.settle();
}

/** A world with a copy of the account. Its seed differs from that of the history, so that no secret is drawn twice. */
export function worldWith(account: AgedAccount): World {
  const { now, disks, relay }: AgedAccount = deserialize(serialize(account));
  const world = new World(`after ${now}`, { cooldown: 1 });
  world.clock.now = now;
  world.relay.load(relay);
  for (const [name, backup] of disks) world.device(name).disk.restore(backup, true);
  return world;
}

/** One device opens while the others are offline, and runs for a minute, so that deferred work counts. */
export async function openingMs(account: AgedAccount): Promise<number> {
  const [name = ""] = account.disks.keys();
  const world = worldWith(account);
  globalThis.gc?.();
  const start = cpuMs();
  await world.open(name);
  await world.pass(60);
  await world.settle();
  const ms = cpuMs() - start;
  await world.close(name);
  return ms;
}

/** The account at both ages. With a folder, they are made once and kept there. */
export async function agedAccounts(
  name: keyof typeof histories,
  folder?: string,
): Promise<readonly AgedAccount[]> {
  if (folder === undefined) return age(histories[name]);
  const file = join(folder, name);
  mkdirSync(folder, { recursive: true });
  if (!existsSync(file)) writeFileSync(file, serialize(await age(histories[name])));
  return deserialize(readFileSync(file)) as readonly AgedAccount[];
}

/** Three devices with two keys, a document and a recovery kit make one change an hour. */
async function age({ change, ages }: History): Promise<readonly AgedAccount[]> {
  const world = new World("ageing", { cooldown: 1 });
  const home = await world.account(DEVICES);
  for (const keyset of ["dkd", "sig"])
    await world.run(home.makeKey(keyset, { members: DEVICES, threshold: 2 }));
  const { words } = await world.run(home.makeRecoveryKit());
  await writeDocument(world, home.id);
  await world.pass(HOUR);
  const accounts: AgedAccount[] = [];
  let done = 0;
  for (const changes of ages) {
    while (done < changes) {
      await change(world, (done += 1), words);
      await world.pass(HOUR);
    }
    const names = openDevices(world);
    await world.close(...names);
    const disks = new Map(names.map((name) => [name, world.backup(name)]));
    const account = { now: world.clock.now, disks, relay: world.relay.dump(), words };
    accounts.push(deserialize(serialize(account)) as AgedAccount);
    for (const name of names) await world.open(name);
  }
  await world.close(...openDevices(world));
  if (world.errors.length > 0) throw new Error(world.errors.join("\n"));
  return accounts;
}
