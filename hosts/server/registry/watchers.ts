/** Those who follow the writes to a session that need not be in memory. */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { Manifest } from "../state/manifest.ts";

/** It gets the manifest of this process's own writes, and the version `Infinity` if it must read again. */
type Watcher = (version: number, manifest?: Manifest) => void;

export class SessionWatchers {
  /** No further write will be told. */
  isClosed = false;
  readonly #byId = new Map<string, Set<Watcher>>();

  get ids(): Iterable<string> {
    return this.#byId.keys();
  }

  /** Returns how to stop. */
  add(id: string, watcher: Watcher): () => void {
    const watchers = getOrMake(this.#byId, id, () => new Set()).add(watcher);
    return () => void (watchers.delete(watcher) && watchers.size === 0 && this.#byId.delete(id));
  }

  tell(id: string, version: number, manifest?: Manifest): void {
    for (const watcher of this.#byId.get(id) ?? []) watcher(version, manifest);
  }

  close(): void {
    this.isClosed = true;
    this.wakeAll();
  }

  wakeAll(): void {
    for (const id of this.ids) this.tell(id, Infinity);
  }
}
