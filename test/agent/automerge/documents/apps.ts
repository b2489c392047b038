/** Applications with a real `Repo` on simulated devices. `flush` takes a `Repo`'s changes without its real-time delay. */
import { Repo } from "@automerge/automerge-repo";
import type {
  AutomergeUrl,
  Chunk,
  RepoConfig,
  StorageAdapterInterface,
  StorageKey,
} from "@automerge/automerge-repo";
import { documents } from "../../../../agent/automerge/index.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { HOUR } from "../../world/world.ts";
import type { World } from "../../world/world.ts";

export type Note = Record<string, unknown>;

export function appOn(world: World, name: string, config: RepoConfig = {}) {
  const network = documents(world.home(name));
  const repo = new Repo({ ...config, network: [network] });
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
