/** Applications with a real `Repo` on simulated devices. `flush` takes a `Repo`'s changes without its real-time delay. */
import assert from "node:assert/strict";
import * as Automerge from "@automerge/automerge";
import { Repo, generateAutomergeUrl, parseAutomergeUrl } from "@automerge/automerge-repo";
import type {
  AutomergeUrl,
  Chunk,
  RepoConfig,
  StorageAdapterInterface,
  StorageKey,
} from "@automerge/automerge-repo";
import { vi } from "vitest";
import * as dataKeys from "../../../../hosts/device/account/secrets/data-keys.ts";
import type { Batch } from "../../../../hosts/device/documents/batch.ts";
import { PieceCodec } from "../../../../hosts/device/documents/pieces.ts";
import { requireHome } from "../../../../hosts/automerge/documents/require-home.ts";
import { documents } from "../../../../hosts/automerge/index.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { HOUR, World } from "../../device/world/world.ts";

export type Note = Record<string, unknown>;

export function appOn(world: World, name: string, config: RepoConfig = {}, isTracked = true) {
  const network = documents(world.home(name));
  const repo = new Repo({ ...config, network: [network] });
  if (isTracked) network.track(repo);
  const find = (url: AutomergeUrl) => world.run(repo.find<Note>(url), HOUR);
  const flush = () => world.run(network.flush(), HOUR);
  return {
    network,
    repo,
    find,
    flush,
    read: async (url: AutomergeUrl) => (await find(url)).doc(),
    create: async (note: Note) => {
      const { url } = repo.create(note);
      await flush();
      return url;
    },
    /** So many changes in one message. */
    type: async (url: AutomergeUrl, changes: number) => {
      const handle = await find(url);
      for (let made = 0; made < changes; made += 1)
        handle.change((doc) => void (doc.count = Number(doc.count ?? 0) + 1));
      await flush();
    },
    /** The change reaches the device's copy, and the relay if it can. */
    edit: async (url: AutomergeUrl, fields: Note) => {
      (await find(url)).change((doc) => void Object.assign(doc, fields));
      const attempt = network.flush({ signal: AbortSignal.abort() });
      await world.run(attempt.catch(() => undefined));
    },
  };
}

/** Opens the device, with a `Repo` that has nothing. */
export async function reopen(world: World, name: string, config?: RepoConfig) {
  await world.open(name);
  return appOn(world, name, config);
}

/** Bytes that do not compress. */
export function noise(length: number, seed = 1): Uint8Array {
  const random = seededEntropy(seed, "noise");
  return new Uint8Array(
    Buffer.concat(Array.from({ length: Math.ceil(length / 4096) }, () => random(4096))),
  );
}

/** Joins as from an inviter of version 0.3, which hands over no data keys. */
export async function joinWithoutKeys(world: World, name: string, code: string) {
  const skipped = vi.spyOn(dataKeys, "saveHandover").mockResolvedValue();
  await world.join(name, code).finally(() => skipped.mockRestore());
}

export class MemoryStorage implements StorageAdapterInterface {
  readonly values = new Map<string, Uint8Array>();

  async load(key: StorageKey) {
    return this.values.get(key.join("/"));
  }

  async save(key: StorageKey, data: Uint8Array) {
    this.values.set(key.join("/"), data);
  }

  async remove(key: StorageKey) {
    this.values.delete(key.join("/"));
  }

  async loadRange(prefix: StorageKey): Promise<Chunk[]> {
    return [...this.values]
      .filter(([key]) => key.startsWith(prefix.join("/")))
      .map(([key, data]) => ({ key: key.split("/"), data }));
  }

  async removeRange(prefix: StorageKey) {
    for (const { key } of await this.loadRange(prefix)) await this.remove(key);
  }
}

/** Two devices, each with a `Repo`. */
export async function pair(seed = 1, isTracked = true) {
  const world = new World(seed);
  await world.account(["laptop", "phone"]);
  return { world, laptop: appOn(world, "laptop", {}, isTracked), phone: appOn(world, "phone") };
}

/** One phone with a document, which the guardian bob can recover. */
export async function guarded(options?: { readonly cooldown: number }) {
  const world = new World(1, options);
  const home = await world.account(["phone"], ["bob"]);
  await world.run(home.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
  const app = appOn(world, "phone");
  const url = await app.create({ a: 1 });
  await world.settle();
  return { world, app, url };
}

/** The new device has no `Repo` yet. */
export async function recoverOn(world: World, lost: string, name: string) {
  world.crash(lost);
  await world.pass(60);
  await world.run((await world.recover("bob", name)).recovered);
  await world.settle();
}

export async function pendingOn(world: World, name: string) {
  return (await world.home(name).status()).pending.filter(({ kind }) => kind === "documents");
}

/** What a device that has only the relay reads. */
export async function readByNewDevice(world: World, inviter: string, url: AutomergeUrl) {
  const name = `new-${world.devices.size}`;
  await world.add(inviter, name);
  await world.close(inviter);
  return appOn(world, name).read(url);
}

/** Any client of the device's log, such as a changed program on that device. */
export async function logOf(world: World, name: string) {
  const open = requireHome(world.home(name), "the test");
  await world.settle();
  const [key] = await open.account.dataKeys.all();
  const logs = world.relay.connect(() => true).logs?.();
  assert(key !== undefined && logs !== undefined);
  const codec = new PieceCodec(key, open.device);
  const post = async (batch: Batch, signer = codec) => {
    for (const { message } of signer.seal(signer.newUpload(), encode(batch)))
      await world.run(logs.append(codec.channel, message, "until-truncated"));
  };
  return { key, logs, codec, post, device: open.device };
}

/** A new document as a device would post it. */
export function documentOf(note: Note) {
  const [doc, url] = [Automerge.from(note), generateAutomergeUrl()];
  const part = {
    heads: Automerge.getHeads(doc),
    base: [],
    isWhole: true,
    changes: 0,
    data: Automerge.save(doc),
  };
  return { url, batch: { parts: [{ id: parseAutomergeUrl(url).documentId, part }] } };
}
