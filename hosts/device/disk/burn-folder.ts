/**
 * Marks in a folder, a file each, for file systems of POSIX. A file is made by one process only, so
 * two that run for the same device cannot both set a mark; and it is on the disk before anyone learns
 * that it was set.
 */
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { nodeFileAccess } from "../../../runtime/platform/node/index.ts";
import { stored } from "./storage.ts";
import { refuseNewerFolder } from "../../../runtime/ledger/store/folder-format.ts";

/** Records used signing nonces on disk, one file each, so that none is used twice, even by two processes. @tier advanced */
export class BurnFolder {
  readonly #folder: string;
  readonly #files: FileAccess;

  /**
   * Opens the folder, and creates it if necessary.
   *
   * @param folder belongs with the device's key shares: never restore the shares together with an older copy of it
   * @param files defaults to Node's file system
   */
  constructor(folder: string, files: FileAccess = nodeFileAccess) {
    this.#folder = folder;
    this.#files = files;
    stored(`cannot record used nonces in ${folder}`, () => {
      files.makeFolder(folder);
      // Marks in another layout would look unset, and a nonce would be used twice.
      refuseNewerFolder(files, folder);
      // Whoever made it may have been killed before it was on the disk.
      files.syncFolder(`${folder}/..`);
    });
  }

  /**
   * Durably records a hexadecimal mark. Returns `false` if any process has recorded it before.
   *
   * @throws ProtocolError `Storage` if it cannot be written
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
