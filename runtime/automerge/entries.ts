/**
 * The entries of a ledger's document: bytes in its root, under their hash. They are read from changes, and not only
 * from what the document shows, so that no deletion, overwrite or conflict hides one.
 */

import { sha256Hex } from "../crypto/hash.ts";

export interface Entry {
  readonly key: string;
  readonly bytes: Uint8Array;
}

/** What is used of a change that Automerge has decoded. */
export interface DecodedChange {
  readonly ops: readonly {
    readonly obj: string;
    readonly key?: string;
    readonly value?: unknown;
  }[];
}

/** Begins the key of the list of a closed session's events. An event's key is its hash alone. */
export const CLOSED = "closed/";

/** Above the largest event and the largest list of a closed session. Longer values are not hashed. */
const MAX_ENTRY_BYTES = 1024 * 1024;

const KEY = /^(?:closed\/)?[0-9a-f]{64}$/;

/** The root, or one of the maps over which format 0 spread the account's own events. */
const HOME = /^(?:_root|\d+@0{32})$/;

/** Other keys are the application's. */
export function isEntryKey(key: unknown): key is string {
  return typeof key === "string" && KEY.test(key);
}

/** `undefined` unless the value is the bytes that the key names. */
export function entryOf(key: string, value: unknown): Entry | undefined {
  // Automerge's decoder gives bytes as an array of numbers.
  const isList = value instanceof Uint8Array || Array.isArray(value);
  if (!isList || value.length > MAX_ENTRY_BYTES || !isEntryKey(key)) return undefined;
  const bytes = new Uint8Array(value);
  return key.endsWith(sha256Hex(bytes)) ? { key, bytes } : undefined;
}

export function entriesOf({ ops }: DecodedChange): readonly Entry[] {
  return ops.flatMap(({ obj, key = "", value }) =>
    HOME.test(obj) ? (entryOf(key, value) ?? []) : [],
  );
}

/** The value of a key in a document's root. */
export function valueAt(root: unknown, key: string): unknown {
  return typeof root === "object" && root !== null ? Reflect.get(root, key) : undefined;
}

/** Call it inside a change. */
export function putEntries(root: unknown, entries: readonly Entry[]): void {
  if (typeof root !== "object" || root === null) throw new TypeError("a document is an object");
  for (const { key, bytes } of entries) Reflect.set(root, key, bytes);
}
