/**
 * Stores on disk the inbox messages that cannot be handled yet. Left at the relay, one such message
 * would block the whole inbox.
 */
import { sha256Hex } from "../../../runtime/crypto/hash.ts";
import { writeWhole } from "../../../runtime/platform/files.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import { withStorageErrors } from "../disk/storage.ts";

/**
 * Limits on the stored messages, which anyone who knows the inbox's address can send. Above either
 * limit, the oldest are deleted.
 */
const MAX_MESSAGES = 1000;
const MAX_BYTES = 32 * 1024 * 1024;
/** The file name of a stored message: its serial number, size and hash. */
const NAME = /^\d{12}-\d+-[0-9a-f]{64}$/;

export class KeptMessages {
  readonly #files: Files;
  readonly #folder: string;

  constructor(files: Files, folder: string) {
    this.#files = files;
    this.#folder = folder;
  }

  /** Returns the file names of the stored inbox messages, in order of arrival. */
  names(): readonly string[] {
    return this.#withStorageErrors(() => {
      this.#files.makeFolder(this.#folder);
      return this.#files
        .list(this.#folder)
        .filter((name) => NAME.test(name))
        .toSorted();
    });
  }

  /** Stores a message, unless it is already stored, and returns its name. */
  add(message: Uint8Array): string {
    const names = this.names();
    const hash = sha256Hex(message);
    const kept = names.find((name) => name.endsWith(hash));
    if (kept !== undefined) return kept;
    const serial = String(Number(names.at(-1)?.split("-")[0] ?? 0) + 1).padStart(12, "0");
    let bytes = message.length;
    const added = `${serial}-${bytes}-${hash}`;
    this.#withStorageErrors(() => writeWhole(this.#files, this.#folder, added, message));
    for (const [at, name] of names.toReversed().entries())
      if ((bytes += Number(name.split("-")[1])) > MAX_BYTES || at + 1 >= MAX_MESSAGES)
        this.remove(name);
    return added;
  }

  read(name: string): Uint8Array {
    return this.#withStorageErrors(() => this.#files.read(`${this.#folder}/${name}`));
  }

  remove(name: string): void {
    this.#withStorageErrors(() => this.#files.remove(`${this.#folder}/${name}`));
  }

  #withStorageErrors<T>(work: () => T): T {
    return withStorageErrors(`${this.#folder} cannot be read or written`, work);
  }
}
