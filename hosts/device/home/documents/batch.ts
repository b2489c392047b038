/** What one upload to a log of documents holds. */
import { fits, integer, list, optional, record } from "../../../../runtime/schema.ts";
import { documentPart } from "./part.ts";
import type { DocumentPart } from "./part.ts";
import { tryDecoding } from "./sealed.ts";

export interface Batch {
  readonly parts: readonly DocumentPart[];
  /** Follows a truncation, which readers that were past it do not notice: the size of what remained. */
  readonly remaining?: number | undefined;
}

/**
 * As `remaining`: the author is evicting until the next such batch, and others hold back. If it has version 0.3, documents
 * may be missing from the log meanwhile. Version 0.2 ignores it.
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

/** Says that a new document follows in a later batch. To version 0.2, it is a part that adds nothing. */
export function announcement(id: string): DocumentPart {
  return { id, part: { heads: [], base: [], isWhole: false, changes: 0, data: new Uint8Array() } };
}

export function isAnnouncement({ part }: DocumentPart): boolean {
  return part.heads.length === 0;
}
