/** The disks and the relay of a simulated world as one compressed file. All keys in it are test keys. */
import { readFileSync, writeFileSync } from "node:fs";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import type { Backup } from "../../hosts/device/world/disk.ts";
import type { RelayDump } from "../../hosts/device/world/relay.ts";
import { World } from "../../hosts/device/world/world.ts";

interface StoredWorld {
  readonly now: number;
  readonly relay: RelayDump;
  readonly disks: readonly (readonly [string, Backup])[];
}

function stateOf({ clock, relay, devices }: World): StoredWorld {
  const disks = [...devices].map(([name, { disk }]) => [name, disk.backup()] as const);
  return { now: clock.now, relay: relay.dump(), disks };
}

export function storeWorld(world: World, file: string): void {
  const stored = stateOf(world);
  // The holder has the value as it was before `Buffer.toJSON`.
  const text = JSON.stringify(stored, function (this: Record<string, unknown>, key) {
    const value = this[key];
    if (value instanceof Uint8Array) return { hex: toHex(value) };
    return value instanceof Map ? { pairs: [...value] } : value;
  });
  writeFileSync(file, brotliCompressSync(text));
}

/** All devices are closed. The seed is new, so that no device draws the same random bytes again. */
export function loadWorld(file: URL): World {
  const stored: StoredWorld = JSON.parse(
    brotliDecompressSync(readFileSync(file)).toString(),
    (_, value: { readonly hex?: string; readonly pairs?: [string, unknown][] }) => {
      if (value.hex !== undefined) return fromHex(value.hex);
      return value.pairs === undefined ? value : new Map(value.pairs);
    },
  );
  return worldOf(stored, "loaded");
}

/** Like storing and loading it, so that a test can try a disaster and then go on without it. */
export function copyWorld(world: World): World {
  return worldOf(structuredClone(stateOf(world)), `copy at ${world.clock.now}`);
}

function worldOf({ now, relay, disks }: StoredWorld, seed: string): World {
  const world = new World(seed);
  world.clock.now = now;
  world.relay.load(relay);
  for (const [name, disk] of disks) world.restore(name, disk, { isImage: true });
  return world;
}
