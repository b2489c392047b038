/** Refreshes the scripts when files change. It watches folder by folder, so that node_modules costs nothing. */
import { existsSync, statSync, watch } from "node:fs";
import type { FSWatcher } from "node:fs";
import { nowOf } from "../../runtime/time/time-source.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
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
  const clock = wallClock({ epochMs: SETTLE_MS });
  const watchers = new Map<string, FSWatcher>();
  let cancel: (() => void) | undefined;
  const lookSoon = (): void => {
    cancel ??= clock.at(nowOf(clock) + 1, () => {
      cancel = undefined;
      attempt(() => listener.refreshed(scripts.refresh()));
      attempt(followFolders);
    });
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
    cancel?.();
    for (const watcher of watchers.values()) watcher.close();
  };
}

/** A folder that was deleted and made again needs a new watcher. */
function keyOf(folder: string): string {
  const found = statSync(folder, { throwIfNoEntry: false });
  return `${found?.ino} ${found?.birthtimeMs} ${folder}`;
}
