/**
 * Refreshes the scripts when files change. It watches each folder separately, not recursively, to
 * skip node_modules.
 */
import { existsSync, statSync, watch } from "node:fs";
import type { FSWatcher } from "node:fs";
import type { LiveScripts, Refreshed } from "./live-scripts.ts";

/** The debounce time. Editors often empty or rename a file before they write it. */
const SETTLE_MS = 50;

interface Listener {
  /** Called after each refresh of the generated scripts, even one that found no change. */
  refreshed(result: Refreshed): void;
  failed(error: unknown): void;
}

/**
 * Starts watching the folders of `scripts`.
 * @returns a function that stops watching
 */
export function watchScripts(scripts: LiveScripts, listener: Listener): () => void {
  const watchers = new Map<string, FSWatcher>();
  let timer: NodeJS.Timeout | undefined;
  const scheduleRefresh = (): void => {
    timer ??= setTimeout(() => {
      timer = undefined;
      attempt(() => listener.refreshed(scripts.refresh()));
      attempt(followFolders);
    }, SETTLE_MS);
  };
  const attempt = (act: () => void): void => {
    try {
      act();
    } catch (error) {
      listener.failed(error);
    }
  };
  const followFolders = (): void => {
    const wanted = new Map(scripts.folders.filter(existsSync).map((path) => [keyOf(path), path]));
    for (const [key, watcher] of watchers) {
      if (wanted.has(key)) continue;
      watcher.close();
      watchers.delete(key);
    }
    for (const [key, folder] of wanted) {
      if (watchers.has(key)) continue;
      // Refresh once more, since a file may have been saved in this folder before its watcher
      // started.
      watchers.set(key, watch(folder, scheduleRefresh).on("error", scheduleRefresh));
      scheduleRefresh();
    }
  };
  attempt(followFolders);
  return () => {
    clearTimeout(timer);
    for (const watcher of watchers.values()) watcher.close();
  };
}

/**
 * Returns a key that changes if `folder` is deleted and created again, since it then needs a new
 * watcher.
 */
function keyOf(folder: string): string {
  const found = statSync(folder, { throwIfNoEntry: false });
  return `${found?.ino} ${found?.birthtimeMs} ${folder}`;
}
