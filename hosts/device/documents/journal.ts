/**
 * The file in which a device stores its documents, and how far it has read the relay's *logs* of
 * document changes (one for each data key). It is a sequence of length-prefixed, encrypted records,
 * which grows by appending and is occasionally replaced as a whole.
 */
import { joinBytes, lengthPrefixed, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { refuseNewerSealed, sealAtRest } from "../../../runtime/crypto/vault.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { FORMAT, refuseNewer } from "../../../runtime/format.ts";
import { RecordFile } from "../../../runtime/ledger/store/record-file.ts";
import {
  fits,
  integer,
  list,
  oneOf,
  optional,
  record,
  table,
  text,
} from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { withStorageErrors } from "../disk/storage.ts";
import { documentPart, hashes } from "./part.ts";
import type { DocumentPart } from "./part.ts";
import { tryDecoding, tryOpening } from "./sealed.ts";

/** How far the device has read the log of one data key. */
export interface LogPosition {
  readonly cursor: string;
  /** The size of the relay's document log up to the cursor. */
  readonly bytes: number;
  /**
   * The removed devices whose fence (the marker after which their messages are ignored) has been
   * seen in this log. Unless the cursor is empty, all those fences precede it.
   */
  readonly fenced: readonly string[];
}

export interface Positions {
  /** The read position in each log, by data key id. */
  readonly logs: Readonly<Record<string, LogPosition>>;
  /** The id of the data key whose log the device writes to. */
  readonly current: string;
}

export interface JournalRecord {
  /**
   * The parts (chunks of a document's Automerge changes) added since the previous record, in the
   * order in which to apply them.
   */
  readonly added: readonly AddedPart[];
  /**
   * By document id, the latest changes that the relay is known to have. A document is listed only
   * if they may have changed since the previous record.
   */
  readonly posted: Readonly<Record<string, readonly string[]>>;
  readonly positions?: Positions | undefined;
}

export interface AddedPart {
  /**
   * The part's source: the application's Automerge `Repo` on this device, or a log at the relay.
   */
  readonly from: "repo" | "relay";
  readonly document: DocumentPart;
}

const FILE = "documents";
const SEALED_MAGIC = utf8ToBytes("AURV\x01");
const AAD = utf8ToBytes("aura/documents/journal/v1");

const logPosition = record<LogPosition>({
  cursor: text({ max: 64 }),
  bytes: integer({ min: 0 }),
  fenced: list(text()),
});
const schema: Schema<JournalRecord & { readonly version: typeof FORMAT }> = record({
  version: oneOf(FORMAT),
  added: list(record<AddedPart>({ from: oneOf("repo", "relay"), document: documentPart })),
  posted: table(hashes),
  positions: optional(record<Positions>({ logs: table(logPosition), current: text() })),
});

export function hasJournal(files: Files, folder: string): boolean {
  return files.list(folder).includes(FILE);
}

export class DocumentJournal {
  readonly path: string;
  /**
   * The file's size in bytes. It is undefined if the file is missing or may end in a torn record,
   * so that the next write must replace it.
   */
  size: number | undefined;
  readonly #file: RecordFile;
  readonly #files: Files;
  readonly #folder: string;
  readonly #device: Device;
  readonly #key: Uint8Array;

  /**
   * The encryption key is derived from the device's signing key, so a passphrase protects it, and
   * every backup has it.
   */
  constructor(files: Files, folder: string, device: Device) {
    this.#files = files;
    this.#folder = folder;
    this.#device = device;
    this.#file = new RecordFile(files, folder, FILE);
    this.path = this.#file.path;
    this.#key = hkdf(device.signing.secretKey, "aura/documents/journal/v1", device.id, 32);
  }

  /**
   * Reads all intact records, omitting any that a crash has torn at the end. Records have no
   * checksum, so damage is detected by decryption.
   * @throws ProtocolError `Storage` if the file cannot be read, `Outdated` if a newer release wrote it
   */
  read(): { readonly records: readonly JournalRecord[]; readonly isDamaged: boolean } {
    const file = withStorageErrors(`cannot read ${this.path}`, () =>
      hasJournal(this.#files, this.#folder) ? this.#files.read(this.path) : undefined,
    );
    if (file === undefined) return { records: [], isDamaged: false };
    const view = new DataView(file.buffer, file.byteOffset, file.length);
    const read: (JournalRecord | undefined)[] = [];
    let at = 0;
    while (at + 4 <= file.length) {
      const end = at + 4 + view.getUint32(at);
      const one = this.#decryptRecord(file.subarray(at + 4, end));
      read.push(one);
      // After a bad record, search for the next one, since its length prefix may be damaged too.
      at = one === undefined ? nextRecord(file, at + 1) : end;
    }
    if (at === file.length && !read.includes(undefined)) this.size = at;
    return {
      records: read.flatMap((one) => one ?? []),
      // A bad first record is always damage. It cannot be torn, because it is written with an
      // atomic rename.
      isDamaged: read[0] === undefined || hasHole(read),
    };
  }

  /**
   * Encrypts one record and appends it to the documents' file.
   * @throws ProtocolError `Storage`
   */
  append(added: JournalRecord): void {
    const bytes = this.#encryptRecord(added);
    const before = this.size ?? 0;
    this.#write(before + bytes.length, () => this.#file.append(bytes));
  }

  /**
   * Atomically replaces the file with these records.
   * @throws ProtocolError `Storage`
   */
  replace(records: readonly JournalRecord[]): void {
    const bytes = joinBytes(records.map((one) => this.#encryptRecord(one)));
    this.#write(bytes.length, () => this.#file.replace(bytes));
  }

  #write(size: number, write: () => void): void {
    this.size = undefined;
    withStorageErrors(`cannot save documents in ${this.path}`, write);
    this.size = size;
  }

  #encryptRecord({ added, posted, positions }: JournalRecord): Uint8Array {
    const fields = { version: FORMAT, added, posted };
    const plain = encode(positions === undefined ? fields : { ...fields, positions });
    return lengthPrefixed(sealAtRest(plain, this.#key, AAD, this.#device.random));
  }

  #decryptRecord(sealed: Uint8Array): JournalRecord | undefined {
    refuseNewerSealed(this.path, sealed);
    const value = tryDecoding(tryOpening(sealed, this.#key, AAD));
    refuseNewer(this.path, value);
    return fits(schema, value) ? value : undefined;
  }
}

/**
 * Returns the offset of the next record, found by searching for the magic bytes that begin sealed
 * data.
 */
function nextRecord(file: Uint8Array, from: number): number {
  for (let at = from; at < file.length; at += 1)
    if (SEALED_MAGIC.every((byte, offset) => file[at + 4 + offset] === byte)) return at;
  return file.length;
}

/** Returns true if an intact record follows an unreadable one, which a crash cannot cause. */
function hasHole(records: readonly (JournalRecord | undefined)[]): boolean {
  const first = records.indexOf(undefined);
  return first >= 0 && records.slice(first).some((one) => one !== undefined);
}
