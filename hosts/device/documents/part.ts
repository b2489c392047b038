/**
 * Defines a *part*, a chunk of a document's history: Automerge's bytes, with the change hashes that
 * say where they belong.
 */
import { boolean, bytes, integer, list, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";

export interface Part {
  /**
   * The hashes of the part's latest changes. `data` has these and all their ancestors, though it
   * may omit `base` and the ancestors of `base`.
   */
  readonly heads: readonly string[];
  /** Ancestors of `heads`: the changes that this part builds on. */
  readonly base: readonly string[];
  /** True if the data holds the whole history up to `heads`, and so needs no earlier part. */
  readonly isWhole: boolean;
  /**
   * The number of individually encoded Automerge changes in `data`, which a snapshot would
   * compress.
   */
  readonly changes: number;
  readonly data: Uint8Array;
}

export interface DocumentPart {
  /** The Automerge document's id. */
  readonly id: string;
  readonly part: Part;
}

/** The head of a tombstone. No real change has this hash. */
const TOMBSTONE_HEAD = "0".repeat(64);

/** Replaces the history of a document that was deleted from the account. */
export const TOMBSTONE: Part = {
  heads: [TOMBSTONE_HEAD],
  base: [],
  isWhole: true,
  changes: 0,
  data: new Uint8Array(),
};

export function isTombstone(part: Part | undefined): boolean {
  return part?.heads[0] === TOMBSTONE_HEAD;
}

export const hashes: Schema<readonly string[]> = list(text({ matches: /^[0-9a-f]{64}$/ }));
/** The schema of a document id, which is base58, as in a document's URL. */
export const documentId: Schema<string> = text({ matches: /^[1-9A-HJ-NP-Za-km-z]{8,128}$/ });

export const documentPart: Schema<DocumentPart> = record<DocumentPart>({
  id: documentId,
  part: record<Part>({
    heads: hashes,
    base: hashes,
    isWhole: boolean(),
    changes: integer({ min: 0 }),
    data: bytes(),
  }),
});

/**
 * Estimates the encoded size of the parts, in bytes. A hash takes 66 bytes in CBOR, and the other
 * fields about as much.
 */
export function sizeOf(parts: readonly Part[]): number {
  return parts.reduce(
    (sum, { heads, base, data }) => sum + data.length + 66 * (heads.length + base.length + 1),
    0,
  );
}

/**
 * Returns the combined heads (hashes of the latest changes) of these chunks of a document's
 * history. A few may be ancestors of others.
 */
export function headsOf(parts: readonly Part[]): readonly string[] {
  const heads = new Set<string>();
  for (const part of parts) advance(heads, part);
  return [...heads];
}

/** Updates `heads` in place to the heads after the part is applied. */
export function advance(heads: Set<string>, part: Part): void {
  for (const hash of part.base) heads.delete(hash);
  for (const hash of part.heads) heads.add(hash);
}

export function includesAll(set: ReadonlySet<string>, members: readonly string[]): boolean {
  return members.every((member) => set.has(member));
}

/**
 * Returns the parts that a reader already has if it has `changes` and their ancestors. A part
 * qualifies if all its heads are in `changes` or in the `base` of a later part that qualifies.
 * `parts` must be in dependency order.
 */
export function partsUpTo(parts: readonly Part[], changes: Iterable<string>): readonly Part[] {
  const known = new Set(changes);
  const found: Part[] = [];
  for (const part of parts.toReversed()) {
    if (!includesAll(known, part.heads)) continue;
    found.push(part);
    for (const hash of part.base) known.add(hash);
  }
  return found.toReversed();
}
