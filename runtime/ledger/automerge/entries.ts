/**
 * The entries of a ledger's document: bytes in its root, under their hash. They are read from changes, and not only
 * from what the document shows, so that no deletion, overwrite or conflict hides one.
 */

import { isBytes } from "../../../dsl/support/built-ins.ts";
import { sha256Hex } from "../../crypto/hash.ts";
import { EVENT_LIMITS } from "../../event/envelope.ts";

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

/** Above the longest list that a replica sends. */
const MAX_LIST_BYTES = 512 * 1024;

const KEY = /^(?:closed\/)?[0-9a-f]{64}$/;

/** The root, or one of the maps over which format 0 spread the account's own events. */
const HOME = /^(?:_root|\d+@0{32})$/;

/** Other keys are the application's. */
export function isEntryKey(key: unknown): key is string {
  return typeof key === "string" && KEY.test(key);
}

/** `undefined` unless the value is the bytes that the key names. */
export function entryOf(key: string, value: unknown): Entry | undefined {
  if (!isBytes(value) || !fits(key, value)) return undefined;
  return key.endsWith(sha256Hex(value)) ? { key, bytes: new Uint8Array(value) } : undefined;
}

/** The entries of a change. None if Automerge cannot decode it, as when it holds an integer above 2^53. */
export function entriesOf(decode: () => DecodedChange | null | undefined): readonly Entry[] {
  let ops: DecodedChange["ops"];
  try {
    ops = decode()?.ops ?? [];
  } catch {
    return [];
  }
  return ops.flatMap(({ obj, key = "", value }) => {
    // Automerge's decoder gives bytes, and nothing else, as an array of numbers.
    const bytes = Array.isArray(value) && fits(key, value) ? new Uint8Array(value) : value;
    return HOME.test(obj) ? (entryOf(key, bytes) ?? []) : [];
  });
}

/** Longer values are not even hashed. */
function fits(key: string, { length }: { readonly length: number }): boolean {
  return (
    isEntryKey(key) && length <= (key.startsWith(CLOSED) ? MAX_LIST_BYTES : EVENT_LIMITS.maxBytes)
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
