/**
 * Reads and writes ledger events in Automerge's own binary encodings, using the Automerge library.
 */

import type { SignedEvent } from "../../event/envelope.ts";
import { CLOSED_PREFIX, entriesOf, putEntries } from "./entries.ts";
import { type Library, automerge } from "./library.ts";

/**
 * Returns the events in a chunk of Automerge data. With `isDocument`, the chunk is a saved
 * document, and the result has every event that was ever put into it. Otherwise the chunk is one
 * change.
 * @returns `undefined` if Automerge refuses the document, or cannot be loaded
 */
export function eventsInChunk(
  chunk: Uint8Array,
  isDocument: boolean,
): readonly Uint8Array[] | undefined {
  const library = automerge();
  if (library === undefined) return undefined;
  try {
    return (isDocument ? changesOf(library, chunk) : [chunk])
      .flatMap((change) => entriesOf(() => library.decodeChange(change)))
      .flatMap(({ key, bytes }) => (key.startsWith(CLOSED_PREFIX) ? [] : [bytes]));
  } catch {
    return undefined;
  }
}

function changesOf(library: Library, saved: Uint8Array): readonly Uint8Array[] {
  const document = library.load(saved);
  const changes = library.getAllChanges(document);
  library.free(document);
  return changes;
}

/**
 * Encodes events as a saved Automerge document. Returns `undefined` if Automerge cannot be loaded.
 */
export function savedDocument(events: readonly SignedEvent[]): Uint8Array | undefined {
  const library = automerge();
  if (library === undefined) return undefined;
  const entries = events.map(({ hash, bytes }) => ({ key: hash, bytes }));
  const document = library.change(library.init(), { time: 0 }, (root) => putEntries(root, entries));
  const bytes = library.save(document);
  library.free(document);
  return bytes;
}
