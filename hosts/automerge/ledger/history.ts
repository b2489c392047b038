/** Finds the entries that a document once had and does not show: deleted ones, and the losers of conflicts. */

import { BinaryReader } from "../../../runtime/ledger/automerge/binary-reader.ts";
import type { DecodedChange, Entry } from "../../../runtime/ledger/automerge/entries.ts";
import { entriesOf, valueAt } from "../../../runtime/ledger/automerge/entries.ts";
import { sha256Hex } from "../../../runtime/crypto/hash.ts";

/** What Automerge's `getBackend` returns. */
interface Backend {
  getHeads(): string[];
  getChanges(since: string[]): readonly Uint8Array[];
  getDecodedChangeByHash(hash: string): DecodedChange | null | undefined;
}

/** Decoding takes many times a change's size in memory. `replicateWith` writes smaller ones. */
const MAX_CHANGE_BYTES = 1024 * 1024;

/** A change's hash covers all of it but its magic number and checksum. */
const UNHASHED_BYTES = 8;

/** Names the column of the operations' keys. */
const KEY_COLUMN = 0x15;

/** The column holds its keys as text, each after its length: that of a hash reads as `@`. */
const KEYS = /(?<=@)[0-9a-f]{64}|closed\/[0-9a-f]{64}/g;

const latin1 = new TextDecoder("latin1");

export class DocumentHistory {
  #heads: string[] = [];

  /** The wanted entries of the changes since the last call. Changes that name none are not decoded: that slows with the document's size. */
  *read(document: unknown, isWanted: (key: string) => boolean): Iterable<Entry> {
    const backend = backendOf(document);
    if (backend === undefined) return;
    const changes = backend.getChanges(this.#heads);
    this.#heads = backend.getHeads();
    for (const change of changes) {
      if (change.length > MAX_CHANGE_BYTES) continue;
      if (latin1.decode(keyColumn(change)).match(KEYS)?.some(isWanted) !== true) continue;
      const hash = sha256Hex(change.subarray(UNHASHED_BYTES));
      yield* entriesOf(() => backend.getDecodedChangeByHash(hash));
    }
  }
}

/** Values are left out, because the ids and hashes in an event look like keys. */
function keyColumn(change: Uint8Array): Uint8Array {
  // The content follows the chunk's type.
  const reader = new BinaryReader(new BinaryReader(change.subarray(UNHASHED_BYTES + 1)).sized());
  // Dependencies and actor; sequence number, first operation and time; message and other actors.
  reader.hashes();
  reader.sized();
  for (let field = 0; field < 3; field += 1) reader.unsigned();
  reader.sized();
  reader.list(() => reader.sized());
  const columns = reader.list(() => ({ name: reader.unsigned(), length: reader.unsigned() }));
  for (const { name, length } of columns) {
    const column = reader.take(length);
    if (name === KEY_COLUMN) return column;
  }
  return new Uint8Array();
}

/**
 * Calling `getBackend` would need an import, and perhaps of another copy than the document's. Copies of Automerge
 * share documents through this registered symbol. Without it, only the entries that a document shows are read.
 */
function backendOf(document: unknown): Backend | undefined {
  if (typeof document !== "object" || document === null) return undefined;
  const backend = valueAt(Reflect.get(document, Symbol.for("_am_meta")), "handle");
  return isBackend(backend) ? backend : undefined;
}

function isBackend(backend: unknown): backend is Backend {
  const methods = ["getHeads", "getChanges", "getDecodedChangeByHash"];
  return methods.every((name) => typeof valueAt(backend, name) === "function");
}
