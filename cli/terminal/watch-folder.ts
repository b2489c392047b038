/** Follows a folder while somebody edits it, or a device writes to it. */
import { readdirSync, statSync, watch } from "node:fs";
import { join } from "node:path";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import { untilInterrupted } from "./interrupt.ts";

const skipped = /(?:^|[\\/])(?:node_modules|dist|\.git)(?:[\\/]|$)/;

/**
 * Acts after each change of a source in `folder`, until somebody presses Ctrl+C.
 *
 * @param names of the files that count
 */
export async function followSources(
  folder: string,
  act: () => void | Promise<void>,
  names = /\.(?:[cm]?[jt]sx?|(?:nu)?scr)$/i,
): Promise<void> {
  let before = stateOf(folder, names);
  let fail: (error: unknown) => void = () => undefined;
  const failed = new Promise<never>((_, reject) => (fail = reject));
  const inTurn = oneByOne();
  const look = (): void => {
    inTurn(async () => {
      const now = stateOf(folder, names);
      // An editor touches a file more than once.
      if (now === before) return;
      before = now;
      await act();
    }).catch(fail);
  };
  const watcher = watch(folder, { recursive: true }, look).on("error", fail);
  // The system takes a moment until it tells of changes in all folders: what was saved meanwhile is found here.
  const seconds = wallClock({ epochMs: 1000 });
  const cancel = seconds.at(seconds.epoch() + 2, look);
  try {
    await Promise.race([untilInterrupted(), failed]);
  } finally {
    cancel();
    watcher.close();
  }
}

/** When each source was written last. */
function stateOf(folder: string, names: RegExp): string {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => names.test(name) && !skipped.test(name))
    .map((name) => {
      const { mtimeMs = 0, size = 0 } =
        statSync(join(folder, name), { throwIfNoEntry: false }) ?? {};
      return `${name} ${mtimeMs} ${size}`;
    })
    .join("\n");
}
