/** Refreshes the scripts when files change. It watches folder by folder, so that node_modules costs nothing. */
import { existsSync, statSync, watch } from "node:fs";
import type { FSWatcher } from "node:fs";
import type { LiveScripts, Refreshed } from "./live-scripts.ts";

/** An editor empties or renames a file before it writes it. */
const SETTLE_MS = 50;

interface Listener {
  /** Follows each look at the files, also one that found no change. */
  refreshed(result: Refreshed): void;
  failed(error: unknown): void;
}

/** @returns how to stop */
export function watchScripts(scripts: LiveScripts, listener: Listener): () => void {
  const watchers = new Map<string, FSWatcher>();
  let timer: NodeJS.Timeout | undefined;
  const lookSoon = (): void => {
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
      // A file may have been saved there before the watcher began.
      watchers.set(key, watch(folder, lookSoon).on("error", lookSoon));
      lookSoon();
    }
  };
  attempt(followFolders);
  return () => {
    clearTimeout(timer);
    for (const watcher of watchers.values()) watcher.close();
  };
}

/** A folder that was deleted and made again needs a new watcher. */
function keyOf(folder: string): string {
  const found = statSync(folder, { throwIfNoEntry: false });
  return `${found?.ino} ${found?.birthtimeMs} ${folder}`;
}
