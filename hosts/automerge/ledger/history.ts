/**
 * Searches an Automerge document's history for ledger entries (events, stored under their hashes)
 * that its current state does not show: deleted ones, and the losers of conflicts.
 */

import { BinaryReader } from "../../../runtime/ledger/automerge/binary-reader.ts";
import type { DecodedChange, Entry } from "../../../runtime/ledger/automerge/entries.ts";
import { entriesOf, valueAt } from "../../../runtime/ledger/automerge/entries.ts";
import { sha256Hex } from "../../../runtime/crypto/hash.ts";

/** The methods used of the object that Automerge's `getBackend` returns. */
interface Backend {
  getHeads(): string[];
  getChanges(since: string[]): readonly Uint8Array[];
  getDecodedChangeByHash(hash: string): DecodedChange | null | undefined;
}

/**
 * Larger changes are skipped, since decoding takes many times a change's size in memory.
 * `replicateWith` writes only smaller ones.
 */
const MAX_CHANGE_BYTES = 1024 * 1024;

/** The length of a change's magic number and checksum, which its hash does not cover. */
const UNHASHED_BYTES = 8;

/** The id of the column that holds the operations' map keys, in Automerge's binary format. */
const KEY_COLUMN = 0x15;

/**
 * Matches entry keys in the raw key column: an event's hash, or `closed/` and a hash for the list
 * of a closed session's events. Each key follows its length, and a hash's length of 64 reads as
 * `@`.
 */
const KEYS = /(?<=@)[0-9a-f]{64}|closed\/[0-9a-f]{64}/g;

const latin1 = new TextDecoder("latin1");

export class DocumentHistory {
  /** The document's heads at the last `read`. */
  #heads: string[] = [];

  /**
   * Yields the entries of the changes since the last call. Changes that name no wanted key are not
   * decoded, since decoding gets slower as the document grows.
   */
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

/**
 * Extracts a change's key column. The values must not be searched, because the ids and hashes in an
 * event look like keys.
 */
function keyColumn(change: Uint8Array): Uint8Array {
  // Read the chunk's length-prefixed content, which follows its type byte.
  const reader = new BinaryReader(new BinaryReader(change.subarray(UNHASHED_BYTES + 1)).sized());
  // Skip the change's header: dependencies, actor, sequence number, first operation, time, message
  // and other actors.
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
 * Returns a document's Automerge backend through the registered symbol that all copies of Automerge
 * share. Calling `getBackend` would need an import, perhaps of the wrong copy. Without a backend,
 * only the entries that a document shows are read.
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
