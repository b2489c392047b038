/** Watches a folder for changes, such as edits to sources or a device's writes to its ledger. */
import { readdirSync, statSync, watch } from "node:fs";
import { join } from "node:path";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import { untilInterrupted } from "./interrupt.ts";

const skipped = /(?:^|[\\/])(?:node_modules|dist|\.git)(?:[\\/]|$)/;

/**
 * Calls `act` after each change to a matching file in `folder`, until the user presses Ctrl+C.
 * @param names matches the names of the files to watch
 */
export async function followSources(
  folder: string,
  act: () => void | Promise<void>,
  names = /\.(?:[cm]?[jt]sx?|(?:nu)?scr)$/i,
): Promise<void> {
  let before = snapshotFiles(folder, names);
  let fail: (error: unknown) => void = () => undefined;
  const failed = new Promise<never>((_, reject) => (fail = reject));
  const enqueue = oneByOne();
  const actIfChanged = (): void => {
    enqueue(async () => {
      const now = snapshotFiles(folder, names);
      // Skip duplicate notifications, since an editor touches a file several times per save.
      if (now === before) return;
      before = now;
      await act();
    }).catch(fail);
  };
  const watcher = watch(folder, { recursive: true }, actIfChanged).on("error", fail);
  // A recursive watcher takes a moment to cover all subfolders. Check again after two seconds to
  // catch changes made meanwhile.
  const seconds = wallClock({ epochMs: 1000 });
  const cancel = seconds.at(seconds.epoch() + 2, actIfChanged);
  try {
    await Promise.race([untilInterrupted(), failed]);
  } finally {
    cancel();
    watcher.close();
  }
}

/** Returns a snapshot of the matching files' names, modification times and sizes. */
function snapshotFiles(folder: string, names: RegExp): string {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => names.test(name) && !skipped.test(name))
    .map((name) => {
      const { mtimeMs = 0, size = 0 } =
        statSync(join(folder, name), { throwIfNoEntry: false }) ?? {};
      return `${name} ${mtimeMs} ${size}`;
    })
    .join("\n");
}
