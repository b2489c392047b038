/** Repeats a command's work after changes, such as edits to sources or a device's writes to its ledger. */
import { dirname, join } from "node:path";
import { fileFingerprint } from "../../codegen/files/inputs.ts";
import type { Inputs } from "../../codegen/files/inputs.ts";
import { FolderWatcher } from "../../codegen/plugin/watch.ts";
import { entriesOf } from "../../codegen/project/generated-files.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import { untilInterrupted } from "./interrupt.ts";

const skipped: ReadonlySet<string> = new Set(["node_modules", "dist", ".git"]);

/** The matching files below some folders, and the other files on which the last run depended. */
export class Sources {
  readonly #roots: readonly string[];
  readonly #names: RegExp;
  #listing: Listing;
  /** What the last run has read. */
  inputs: Inputs | undefined;

  /**
   * Lists the files, so create it before the first run.
   * @param names matches the names of the files to watch
   */
  constructor(roots: readonly string[], names: RegExp = /\.(?:[cm]?[jt]sx?|(?:nu)?scr)$/i) {
    this.#roots = roots;
    this.#names = names;
    this.#listing = list(roots, names);
  }

  get folders(): readonly string[] {
    const read = (this.inputs?.files ?? []).filter((path) => !path.includes("node_modules"));
    return [...this.#listing.folders, ...read.map(dirname)];
  }

  hasChanged(): boolean {
    return this.inputs?.haveChanged() === true;
  }

  /** Lists the files again, and returns whether another run is due. */
  update(): boolean {
    const before = this.#listing;
    this.#listing = list(this.#roots, this.#names);
    return this.#listing.files !== before.files || this.hasChanged();
  }
}

/** Calls `act` after each change to `sources`, one call at a time, until the user presses Ctrl+C. */
export async function followSources(
  sources: Sources,
  act: () => void | Promise<void>,
): Promise<void> {
  let fail: (error: unknown) => void = () => undefined;
  const failed = new Promise<never>((_, reject) => (fail = reject));
  const enqueue = oneByOne();
  const watcher = new FolderWatcher(sources, () => {
    // Skip duplicate notifications, since an editor touches a file several times per save.
    enqueue(async () => (sources.update() ? act() : undefined)).catch(fail);
  });
  try {
    await Promise.race([untilInterrupted(), failed]);
  } finally {
    watcher.close();
  }
}

interface Listing {
  readonly folders: readonly string[];
  /** The paths and fingerprints of the matching files, joined for comparison. */
  readonly files: string;
}

function list(roots: readonly string[], names: RegExp): Listing {
  const folders = new Set(roots);
  const files: string[] = [];
  for (const folder of folders)
    for (const entry of entriesOf(folder)) {
      const path = join(folder, entry.name);
      if (entry.isDirectory() && !skipped.has(entry.name)) folders.add(path);
      else if (names.test(entry.name)) files.push(`${path} ${fileFingerprint(path)}`);
    }
  return { folders: [...folders], files: files.join("\n") };
}
