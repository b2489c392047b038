/** Encrypts a ledger record by record, so that torn writes, damage and partial reads work as without encryption. */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes, fromHex, labelled, toHex } from "../../crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../crypto/vault.ts";
import { newerFormat } from "../../format.ts";
import { type RecordReading, readRecords } from "./record-file.ts";
import { RECORD_KINDS, type StoredRecord, encodeRecord, hasNewerRecord } from "./record.ts";

export interface LedgerKeys {
  /** The key that encrypts new records. Without it they are plaintext. */
  readonly current: Uint8Array | undefined;
  /** Every encryption key that the ledger's folder has used, for reading older records. */
  readonly all: readonly Uint8Array[];
  readonly random: RandomBytes;
}

/** The length of an encrypted record's header: one byte for its kind, and eight for the key id. */
const HEADER_BYTES = 9;

export class RecordCodec {
  /** The id of the key that now encrypts the ledger; empty without one. */
  keyId = "";
  /**
   * Whether a record was read that is not encrypted under the current key. The store then rewrites
   * the folder's files under that key.
   */
  hasReadStale = false;
  #keys: LedgerKeys | undefined;
  #byId = new Map<string, Uint8Array>();

  constructor(keys?: LedgerKeys) {
    if (keys !== undefined) this.use(keys);
  }

  /** Replaces the keys with which records are encrypted and decrypted from now on. */
  use(keys: LedgerKeys): void {
    this.#keys = keys;
    this.#byId = new Map(keys.all.map((key) => [idOf(key), key]));
    this.keyId = keys.current === undefined ? "" : idOf(keys.current);
  }

  encode(kind: StoredRecord["kind"], payload: Uint8Array): Uint8Array {
    if (this.#keys?.current === undefined) return encodeRecord(kind, payload);
    const header = concatBytes(Uint8Array.of(RECORD_KINDS.indexOf(kind)), fromHex(this.keyId));
    return encodeRecord(
      "encrypted",
      concatBytes(header, sealAtRest(payload, this.#keys.current, header, this.#keys.random)),
    );
  }

  /**
   * Reads and decrypts the records in a file's bytes.
   * @throws ProtocolError `Storage` for a record under an unknown key, `Outdated` for a record in a
   * newer format
   */
  read(path: string, bytes: Uint8Array): RecordReading {
    const reading = readRecords(bytes);
    if ((reading.damaged > 0 || reading.torn?.hasZeros === true) && hasNewerRecord(bytes))
      throw newerFormat(path);
    return { ...reading, records: reading.records.map((record) => this.#decrypt(path, record)) };
  }

  #decrypt(path: string, record: StoredRecord): StoredRecord {
    const header = record.payload.subarray(0, HEADER_BYTES);
    const id = record.kind === "encrypted" ? toHex(header.subarray(1)) : "";
    if (id !== this.keyId) this.hasReadStale = true;
    if (id === "") return record;
    const kind = RECORD_KINDS[header[0] ?? 0];
    const key = this.#byId.get(id);
    if (kind === undefined) throw newerFormat(path);
    if (key !== undefined)
      return { kind, payload: openAtRest(record.payload.subarray(HEADER_BYTES), key, header) };
    throw new ProtocolError({
      code: "Storage",
      what: `${path} is encrypted${this.#keys === undefined ? "" : " with a key that the device's key store lacks"}`,
      todo:
        this.#keys === undefined
          ? "Set AURA_PASSPHRASE, or pass `passphrase` (--passphrase) to Home.open, inspectLedger or readLedger. It also needs keys/ledger-keys.sealed"
          : "Restore the keys folder and the ledger folder from the same backup",
    });
  }
}

function idOf(key: Uint8Array): string {
  return toHex(labelled("aura/ledger/key/v1", key).subarray(0, HEADER_BYTES - 1));
}
