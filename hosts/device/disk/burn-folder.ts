/**
 * Records which signing nonces have been used (*burnt*), since signing twice with one nonce reveals
 * the key share. A *mark* identifies one nonce, and is stored as an empty file of that name on a
 * POSIX file system. Files are created exclusively, so two processes of one device cannot both set
 * a mark, and each is flushed before `burn` returns.
 */
import { hasFile } from "../../../runtime/platform/files.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { nodeFileAccess } from "../../../runtime/platform/node/index.ts";
import { withStorageErrors } from "./storage.ts";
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
    withStorageErrors(`cannot record used nonces in ${folder}`, () => {
      files.makeFolder(folder);
      // Refuse a folder in a newer format, whose marks would look unset, so that a nonce could be
      // used twice.
      refuseNewerFolder(files, folder);
      // Always flush the parent, since the process that created the folder may have been killed
      // before doing so.
      files.syncFolder(`${folder}/..`);
    });
  }

  /**
   * Durably records a signing nonce as used, by its hexadecimal id (`mark`). Returns `false` if any
   * process has recorded it before.
   * @throws ProtocolError `Storage` if it cannot be written
   */
  burn(mark: string): boolean {
    if (!/^[0-9a-f]{1,200}$/.test(mark)) throw new TypeError("a mark must be hexadecimal");
    return withStorageErrors(`cannot record used nonces in ${this.#folder}`, () => {
      const isNew = this.#create(mark);
      if (isNew) this.#files.syncFolder(this.#folder);
      return isNew;
    });
  }

  /** @internal */
  isBurnt(mark: string): boolean {
    return withStorageErrors(`${this.#folder} cannot be read`, () =>
      hasFile(this.#files, this.#folder, mark),
    );
  }

  /**
   * Like `burn` for each of these valid marks, with one flush.
   * @internal
   */
  burnAll(marks: readonly string[]): void {
    if (marks.length === 0) return;
    withStorageErrors(`cannot record used nonces in ${this.#folder}`, () => {
      for (const mark of marks) if (!this.isBurnt(mark)) this.#create(mark);
      this.#files.syncFolder(this.#folder);
    });
  }

  /** Creates the empty file that marks a nonce as used. Returns false if it already exists. */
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
