/**
 * Stores each session with contacts (devices of other accounts) in one encrypted file, first in
 * `open/` and later in `archive/`. A file is named by the session's *tag*, a hash of its id. It has
 * a header with the session's *charter* (its parties and encryption key), followed by the events.
 */
import * as v from "valibot";
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { joinBytes, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../../runtime/crypto/vault.ts";
import { RecordFile } from "../../../runtime/ledger/store/record-file.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import { encodeRecord } from "../../../runtime/ledger/store/record.ts";
import { withStorageErrors } from "../disk/storage.ts";
import { VERSION, readAs } from "../../wire/encoding.ts";
import { droppedShape } from "../../wire/ledger.ts";
import type { Dropped } from "../../wire/ledger.ts";
import { TAG, charterShape, tagOf } from "./messages.ts";
import type { Charter } from "./messages.ts";

export interface StoredSession {
  readonly charter: Charter;
  /** The time, in seconds, at which this device learned of the session. */
  readonly since: number;
  readonly events: readonly Uint8Array[];
  /**
   * A summary of the old events that were deleted from `events`, as happens in an unbounded loop.
   */
  readonly dropped?: Dropped | undefined;
  /** True if the file was found damaged when it was read, so that events may be missing. */
  readonly isDamaged?: boolean;
}

/** The folder that holds a session's file. */
type Shelf = "open" | "archive";

const headerShape = v.object({
  charter: charterShape,
  since: v.number(),
  dropped: v.optional(droppedShape),
});

export class SessionFiles {
  readonly #files: Files;
  readonly #root: string;
  readonly #key: Uint8Array;
  readonly #random: RandomBytes;

  constructor(files: Files, root: string, key: Uint8Array, random: RandomBytes) {
    this.#files = files;
    this.#root = root;
    this.#key = key;
    this.#random = random;
  }

  openTags(): readonly string[] {
    return this.#inFolder("open", "", (folder) =>
      this.#files.list(folder).filter((name) => TAG.test(name)),
    );
  }

  has(shelf: Shelf, tag: string): boolean {
    return this.#inFolder(shelf, tag, (folder) => this.#files.list(folder).includes(tag));
  }

  read(shelf: Shelf, tag: string): StoredSession {
    return this.#inFolder(shelf, tag, (folder) => {
      const file = new RecordFile(this.#files, folder, tag);
      const { payloads, isDamaged } = file.recover();
      const [first, ...events] = payloads.map((payload) =>
        openAtRest(payload, this.#key, utf8ToBytes(tag)),
      );
      const header = first && readAs(headerShape, first, file.path);
      if (header === undefined)
        throw new ProtocolError({
          code: "Storage",
          what: `${file.path} is damaged`,
          todo: "Delete the file, and ask another party for the session's receipt",
        });
      return { ...header, events, isDamaged };
    });
  }

  write(shelf: Shelf, { charter, since, events, dropped }: StoredSession): void {
    const tag = tagOf(charter.session);
    const bytes = this.#encryptRecords(tag, [
      encode({ version: VERSION, charter, since, ...(dropped && { dropped }) }),
      ...events,
    ]);
    this.#inFolder(shelf, tag, (folder) => new RecordFile(this.#files, folder, tag).replace(bytes));
  }

  append(tag: string, events: readonly Uint8Array[]): void {
    this.#inFolder("open", tag, (folder) =>
      new RecordFile(this.#files, folder, tag).append(this.#encryptRecords(tag, events)),
    );
  }

  removeOpen(tag: string): void {
    if (this.has("open", tag))
      this.#inFolder("open", tag, (folder) => this.#files.remove(`${folder}/${tag}`));
  }

  #encryptRecords(tag: string, plain: readonly Uint8Array[]): Uint8Array {
    return joinBytes(
      plain.map((each) =>
        encodeRecord("encrypted", sealAtRest(each, this.#key, utf8ToBytes(tag), this.#random)),
      ),
    );
  }

  #inFolder<T>(shelf: Shelf, tag: string, use: (folder: string) => T): T {
    const folder = `${this.#root}/${shelf === "open" ? shelf : `${shelf}/${tag.slice(0, 2)}`}`;
    return withStorageErrors(`${folder} cannot be read or written`, () => {
      this.#files.makeFolder(folder);
      return use(folder);
    });
  }
}
