/**
 * The contents of one upload to a document log, the relay's list of an account's document changes.
 * A *batch* is a list of *parts*, each a chunk of one document's Automerge changes.
 */
import { fits, integer, list, optional, record } from "../../../runtime/schema.ts";
import { documentPart } from "./part.ts";
import type { DocumentPart } from "./part.ts";
import { tryDecoding } from "./sealed.ts";

export interface Batch {
  readonly parts: readonly DocumentPart[];
  /**
   * The log's size in bytes after the author has deleted its start. Readers that were already past
   * the deleted messages would not otherwise notice that the log has shrunk.
   */
  readonly remaining?: number | undefined;
}

/**
 * A special value of `remaining`, which announces an *eviction*: the author is rewriting the log in
 * place to free quota. Other devices post nothing until the author's next batch with `remaining`.
 * A log that version 0.3 left in this state may lack documents.
 */
export const EVICTING: number = Number.MAX_SAFE_INTEGER;

const schema = record<Batch>({
  parts: list(documentPart),
  remaining: optional(integer({ min: 0 })),
});

export function decodeBatch(bytes: Uint8Array | undefined): Batch | undefined {
  const batch = tryDecoding(bytes);
  return fits(schema, batch) ? batch : undefined;
}

/**
 * Returns an empty part which announces that a new document follows in a later batch.
 */
export function announcement(id: string): DocumentPart {
  return { id, part: { heads: [], base: [], isWhole: false, changes: 0, data: new Uint8Array() } };
}

export function isAnnouncement({ part }: DocumentPart): boolean {
  return part.heads.length === 0;
}
