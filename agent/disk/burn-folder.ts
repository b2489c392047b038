/**
 * Marks in a folder, a file each, for file systems of POSIX. A file is made by one process only, so
 * two that run for the same device cannot both set a mark; and it is on the disk before anyone learns
 * that it was set.
 */
import type { FileAccess } from "../../runtime/store/files.ts";
import { nodeFileAccess } from "../../runtime/store/node-file-access.ts";
import { stored } from "./storage.ts";
import { refuseNewerFolder } from "../../runtime/store/folder-format.ts";

export class BurnFolder {
  readonly #folder: string;
  readonly #files: FileAccess;

  /**
   * @param folder made where it is not there. It belongs with the device's key share: a backup of the
   *   one must never be restored with an older copy of the other
   * @param files those of Node where not given
   */
  constructor(folder: string, files: FileAccess = nodeFileAccess) {
    [this.#folder, this.#files] = [folder, files];
    stored(`cannot record used nonces in ${folder}`, () => {
      files.makeFolder(folder);
      // Marks in another layout would look unset, and a nonce would be used twice.
      refuseNewerFolder(files, folder);
      // Whoever made it may have been killed before it was on the disk.
      files.syncFolder(`${folder}/..`);
    });
  }

  /**
   * Sets a mark, hexadecimal; `false` where it was set before, by whatever process.
   *
   * @throws ProtocolError `Storage` where it cannot be set
   */
  burn(mark: string): boolean {
    if (!/^[0-9a-f]{1,200}$/.test(mark)) throw new TypeError("a mark must be hexadecimal");
    return stored(`cannot record used nonces in ${this.#folder}`, () => {
      const isNew = this.#create(mark);
      if (isNew) this.#files.syncFolder(this.#folder);
      return isNew;
    });
  }

  /** Makes an empty file; `false` where there is one. */
  #create(mark: string): boolean {
    try {
      this.#files.create(`${this.#folder}/${mark}`, new Uint8Array());
      return true;
    } catch (error) {
      if (this.#files.list(this.#folder).includes(mark)) return false;
      throw error;
    }
  }
}
