/** Steps of the tests of recovery kits, on simulated devices. */
import { expect } from "vitest";
import { recoverAccount } from "../../../../hosts/device/index.ts";
import type { KitOptions, KitWords } from "../../../../hosts/device/index.ts";
import { seedOf } from "../../../../hosts/device/kits/paper/words.ts";
import { appOn } from "../../automerge/documents/apps.ts";
import { storedOn } from "../keys/stores.ts";
import { World } from "../world/world.ts";

const RELAY = "ws://relay.invalid";
const MAIL = { application: "mail", context: "ada" };

export const statusOf = (world: World, name: string) => world.home(name).status();

export async function makeKit(world: World, name: string, options?: KitOptions) {
  return world.run(world.home(name).makeRecoveryKit(options));
}

/** An account whose first device has made a kit. With a `threshold`, all devices share a `dkd` key. */
export async function withKit(
  devices: readonly string[],
  {
    threshold,
    guardians,
    ...options
  }: KitOptions & { threshold?: number; guardians?: readonly string[] } = {},
) {
  const world = new World();
  const home = await world.account(devices, guardians);
  if (threshold !== undefined)
    await world.run(home.makeKey("dkd", { members: devices, threshold }));
  return { world, home, ...(await makeKit(world, home.id, options)) };
}

/** Calls `recoverAccount`. */
export function enter(
  world: World,
  name: string,
  words: KitWords["words"],
  more: Partial<KitWords> = {},
) {
  const options = world.device(name).options();
  return world.run(recoverAccount(options, name, { relay: RELAY, words, ...more }, options.time));
}

/** Recovers on a new device, which must end up as a voter without the seed. */
export async function recoverWith(
  world: World,
  name: string,
  words: readonly string[],
  more?: Partial<KitWords>,
) {
  await enter(world, name, words, more);
  const home = await world.open(name);
  await world.settle();
  expect((await home.status()).recoveries.at(-1)).toMatchObject({ state: "adopted", add: [name] });
  expect(hasSeed(world, name, words)).toBe(false);
  return home;
}

export function hasSeed(world: World, name: string, words: readonly string[]): boolean {
  const secrets = { seed: seedOf(words), words: Buffer.from(words.slice(0, 4).join(" ")) };
  return storedOn(world.device(name), secrets).length > 0;
}

/** Stores a document and a ciphertext, and derives a key if there is one. Returns a check that a device has all three. */
export async function fill(world: World, name: string) {
  const home = world.home(name);
  const text = `written at ${world.clock.now}`;
  const app = appOn(world, name);
  const url = await app.create({ text });
  app.network.disconnect();
  const box = await world.run(home.encrypt(Buffer.from(text)));
  const derive = async (on: string) =>
    home.constitution.keys.some(({ keyset }) => keyset === "dkd")
      ? (await world.run(world.home(on).derive(MAIL))).publicKey
      : undefined;
  const key = await derive(name);
  await world.settle();
  return async (on: string) => {
    expect(Buffer.from(await world.run(world.home(on).decrypt(box))).toString()).toBe(text);
    const reader = appOn(world, on);
    expect(await reader.read(url)).toEqual({ text });
    reader.network.disconnect();
    if (key !== undefined) expect(await derive(on)).toEqual(key);
  };
}

/** The devices are destroyed, after the first has shown that the account is recoverable. */
export async function lose(world: World, ...names: readonly string[]) {
  await world.settle();
  expect(await statusOf(world, names[0] ?? "")).toMatchObject({ recoverable: true });
  for (const name of names) world.crash(name);
  await world.pass(60);
}
