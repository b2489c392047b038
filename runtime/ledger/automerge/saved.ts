/** Reads ledger events from Automerge's own binary encodings, using the Automerge library. */

import { CLOSED_PREFIX, entriesOf } from "./entries.ts";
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
