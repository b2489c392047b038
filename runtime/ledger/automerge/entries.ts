/**
 * Reads and writes the entries of a ledger's Automerge document: byte strings in its root, keyed by
 * their hash. Entries are read from the changes, and not only from the current state, so that no
 * deletion, overwrite or conflict can hide one.
 */

import { isBytes } from "../../../dsl/support/built-ins.ts";
import { sha256Hex } from "../../crypto/hash.ts";
import { EVENT_LIMITS } from "../../event/envelope.ts";

export interface Entry {
  readonly key: string;
  readonly bytes: Uint8Array;
}

/** The fields that this module uses of a decoded Automerge change. */
export interface DecodedChange {
  readonly ops: readonly {
    readonly obj: string;
    readonly key?: string;
    readonly value?: unknown;
  }[];
}

/** The key prefix for the list of a closed session's events. An event's key is its hash alone. */
export const CLOSED_PREFIX = "closed/";

/** The size limit for a closed session's list, above the longest that a replica sends. */
const MAX_LIST_BYTES = 512 * 1024;

const KEY = /^(?:closed\/)?[0-9a-f]{64}$/;

/**
 * Matches the Automerge objects that may hold entries: the root, or one of the maps over which
 * format 0 spread the account's events.
 */
const ENTRY_CONTAINER = /^(?:_root|\d+@0{32})$/;

/** Whether a key of the document belongs to the ledger. Other keys are the application's. */
export function isEntryKey(key: unknown): key is string {
  return typeof key === "string" && KEY.test(key);
}

/**
 * Returns the entry for a key and value, or `undefined` unless the value is bytes whose hash
 * matches the key.
 */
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
    return ENTRY_CONTAINER.test(obj) ? (entryOf(key, bytes) ?? []) : [];
  });
}

/**
 * Checks the key and size of an entry in the ledger's Automerge document, so that an oversized
 * value is not even hashed.
 */
function fits(key: string, { length }: { readonly length: number }): boolean {
  return (
    isEntryKey(key) &&
    length <= (key.startsWith(CLOSED_PREFIX) ? MAX_LIST_BYTES : EVENT_LIMITS.maxBytes)
  );
}

/** The value of a key in a document's root. */
export function valueAt(root: unknown, key: string): unknown {
  return typeof root === "object" && root !== null ? Reflect.get(root, key) : undefined;
}

/** Puts entries into a document's root. Call it inside an Automerge change. */
export function putEntries(root: unknown, entries: readonly Entry[]): void {
  if (typeof root !== "object" || root === null) throw new TypeError("a document is an object");
  for (const { key, bytes } of entries) Reflect.set(root, key, bytes);
}
