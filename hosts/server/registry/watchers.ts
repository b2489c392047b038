/** Lets callers subscribe to the writes of a session, which need not be in memory. */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { Manifest } from "../state/manifest.ts";

/**
 * A listener for a session's writes. `version` is the stored session's version after the write, or
 * `Infinity` if the listener must read the session again. `manifest` is given only for this
 * process's own writes.
 */
type Watcher = (version: number, manifest?: Manifest) => void;

export class SessionWatchers {
  /** True once no further session writes will be reported to the watchers. */
  isClosed = false;
  readonly #byId = new Map<string, Set<Watcher>>();

  get ids(): Iterable<string> {
    return this.#byId.keys();
  }

  /** Subscribes to a session's writes, and returns a function that unsubscribes. */
  add(id: string, watcher: Watcher): () => void {
    const watchers = getOrMake(this.#byId, id, () => new Set()).add(watcher);
    return () => void (watchers.delete(watcher) && watchers.size === 0 && this.#byId.delete(id));
  }

  /** Reports a write to the session's watchers. */
  tell(id: string, version: number, manifest?: Manifest): void {
    for (const watcher of this.#byId.get(id) ?? []) watcher(version, manifest);
  }

  close(): void {
    this.isClosed = true;
    this.wakeAll();
  }

  /** Makes every watcher read its session again. */
  wakeAll(): void {
    for (const id of this.ids) this.tell(id, Infinity);
  }
}
