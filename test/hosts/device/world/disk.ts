/** The disk of one simulated device: a `SimulatedDisk` for each folder. */
import { posix } from "node:path";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { PowerLoss, SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import type { Files } from "../../../../runtime/platform/files.ts";

export interface Backup {
  /** Folder → path → contents. */
  readonly folders: ReadonlyMap<string, ReadonlyMap<string, Uint8Array>>;
  readonly generation: number;
}

export class DeviceDisk {
  /** Stands for the change time of all files. */
  generation = 0;
  readonly #folders = new Map<string, SimulatedDisk>();
  readonly #draw: () => number;

  constructor(draw: () => number) {
    this.#draw = draw;
  }

  /** The disk as one process sees it. `beforeWrite` may kill the process, or throw. */
  mount(
    isAlive: () => boolean,
    beforeWrite: (operation: keyof Files, path: string) => void,
  ): Files {
    const folder = (path: string): SimulatedDisk => {
      if (!isAlive()) throw new PowerLoss("the process has crashed");
      return this.#folder(posix.normalize(path));
    };
    const writable = (path: string, operation: keyof Files): SimulatedDisk => {
      if (isAlive()) beforeWrite(operation, path);
      return folder(posix.dirname(path));
    };
    return {
      makeFolder: (path) => folder(path).makeFolder(),
      list: (path) => folder(path).list(path),
      read: (path) => folder(posix.dirname(path)).read(path),
      readRange: (path, from, to) => folder(posix.dirname(path)).readRange(path, from, to),
      create: (path, bytes) => writable(path, "create").create(path, bytes),
      append: (path, bytes) => writable(path, "append").append(path, bytes),
      sync: (path) => writable(path, "sync").sync(path),
      syncFolder: (path) => writable(`${path}/.`, "syncFolder").syncFolder(),
      rename: (from, to) => writable(from, "rename").rename(from, to),
      link: (from, to) => writable(from, "link").link(from, to),
      remove: (path) => writable(path, "remove").remove(path),
      lock: (path) => {
        const unlock = folder(path).lock();
        return () => isAlive() && unlock();
      },
    };
  }

  /** Loses or tears the writes that were not synced. */
  losePower(): void {
    for (const folder of this.#folders.values()) folder.reboot();
  }

  backup(): Backup {
    const folders = new Map([...this.#folders].map(([path, folder]) => [path, folder.snapshot()]));
    return { folders, generation: this.generation };
  }

  restore(backup: Backup, isImage: boolean): void {
    this.generation = backup.generation + (isImage ? 0 : 1);
    this.#folders.clear();
    for (const [path, files] of backup.folders) this.#folder(path).restore(files);
  }

  #folder(path: string): SimulatedDisk {
    return getOrMake(this.#folders, path, () => new SimulatedDisk(this.#draw));
  }
}
