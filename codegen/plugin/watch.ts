/**
 * Notices changes to files. Each folder has its own watcher, since a recursive one enters
 * node_modules and, on Linux, throws if a folder vanishes. Polling finds what no watcher reports: a
 * replaced link, a path that did not exist, or a folder that could not be watched.
 */
import { statSync, watch } from "node:fs";
import type { FSWatcher } from "node:fs";
import { isError } from "../../dsl/support/built-ins.ts";
import type { LiveScripts, Refreshed } from "./live-scripts.ts";

/** The debounce time. Editors often empty or rename a file before they write it. */
const SETTLE_MS = 50;
const POLL_MS = 500;

export interface Watched {
  /** The folders in which any change may matter. They need not exist. */
  readonly folders: readonly string[];
  /** Tells cheaply whether a file that matters has changed. */
  hasChanged(): boolean;
}

/**
 * Calls `check` twice a second.
 * @param mode whether the timer keeps the process alive
 * @returns a function that stops it
 */
export function poll(check: () => void, mode: "ref" | "unref"): () => void {
  const timer = setTimeout(() => {
    timer.refresh();
    check();
  }, POLL_MS)[mode]();
  return () => clearTimeout(timer);
}

interface WatchedFolder {
  readonly stamp: string;
  /** Absent if the folder is gone or unreadable, or if the system has no more watchers. */
  readonly watcher?: FSWatcher;
  /** True in the last case, in which any of its files may have changed at any time. */
  readonly isBlind?: boolean;
}

/** Calls `act` soon after anything may have changed, until it is closed. */
export class FolderWatcher {
  readonly #watched: Watched;
  readonly #act: () => void;
  readonly #folders = new Map<string, WatchedFolder>();
  readonly #stopPolling: () => void;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(watched: Watched, act: () => void) {
    this.#watched = watched;
    this.#act = act;
    this.#followFolders();
    this.#stopPolling = poll(() => {
      this.#followFolders();
      const isBlind = [...this.#folders.values()].some((each) => each.isBlind === true);
      if (isBlind || watched.hasChanged()) this.schedule();
    }, "ref");
  }

  schedule(): void {
    if (this.#isClosed) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#act();
      if (!this.#isClosed) this.#followFolders();
    }, SETTLE_MS);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#stopPolling();
    for (const { watcher } of this.#folders.values()) watcher?.close();
  }

  /**
   * Gives a new watcher to each folder whose entries have changed, because it may be a new folder
   * with the old one's name and inode.
   */
  #followFolders(): void {
    const wanted = new Map(this.#watched.folders.map((path) => [path, folderStamp(path)]));
    for (const [path, { stamp, watcher }] of this.#folders) {
      if (wanted.get(path) === stamp) continue;
      watcher?.close();
      this.#folders.delete(path);
    }
    for (const [path, stamp] of wanted) {
      if (this.#folders.has(path)) continue;
      this.#folders.set(path, { stamp, ...this.#tryWatching(path) });
      // A file may have been saved in this folder before its watcher started.
      this.schedule();
    }
  }

  #tryWatching(folder: string): Omit<WatchedFolder, "stamp"> {
    const schedule = (): void => this.schedule();
    try {
      return { watcher: watch(folder, schedule).on("error", schedule) };
    } catch (error) {
      const code = isError(error) && "code" in error ? String(error.code) : "";
      return { isBlind: !["ENOENT", "ENOTDIR", "EACCES", "EPERM"].includes(code) };
    }
  }
}

function folderStamp(folder: string): string {
  try {
    const { ino, ctimeMs } = statSync(folder);
    return `${ino} ${ctimeMs}`;
  } catch {
    return "";
  }
}

interface Listener {
  /** Called after each refresh of the generated scripts, even one that found no change. */
  refreshed(result: Refreshed): void;
  failed(error: unknown): void;
}

/**
 * Refreshes `scripts` after each change.
 * @returns a function that stops watching
 */
export function watchScripts(scripts: LiveScripts, listener: Listener): () => void {
  const watcher = new FolderWatcher(scripts, () => {
    try {
      const result = scripts.refresh();
      // A new failure may come from a race with another tool, whose last event has been handled.
      if (result.hasNews) watcher.schedule();
      listener.refreshed(result);
    } catch (error) {
      listener.failed(error);
    }
  });
  return () => watcher.close();
}
