/**
 * A secret is kept in a box: an object that prints and serialises as `[secret]`, and gives its
 * content only through `reveal`. This file creates boxes, and finds them in other values.
 */
import { isMap, isSet } from "../../dsl/support/built-ins.ts";
import type { Secret } from "../../dsl/model/secret.ts";
import { acrossCopies } from "../../dsl/support/across-copies.ts";

/**
 * Marks a secret's box. The symbol is registered so that another copy of this package recognises
 * it. Decoded data has no symbol keys, and so cannot forge it.
 */
const MARK = Symbol.for("aura-choreography.secret");

export const REDACTED = "[secret]";

/** The content of each box. A private field would be visible in browsers' consoles. */
const contents = new WeakMap<object, unknown>();

class Box {
  /** The mark is on the prototype, so that a spread copy does not count as a box. */
  get [MARK](): boolean {
    return true;
  }

  reveal(): unknown {
    return contents.get(this);
  }

  toString(): string {
    return REDACTED;
  }

  toJSON(): string {
    return REDACTED;
  }

  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return REDACTED;
  }
}

/** Counts the `Secret` wrappers created, so that a caller can detect that a schema made one. */
export const boxes: { count: number } = /* @__PURE__ */ acrossCopies("boxes.1", { count: 0 });

export function conceal<T>(value: T): Secret<T>;
export function conceal(value: unknown): object {
  boxes.count += 1;
  const box = new Box();
  contents.set(box, value);
  return Object.freeze(box);
}

export function isSecret(value: unknown): value is Secret<unknown> {
  return typeof value === "object" && value !== null && MARK in value;
}

/**
 * The maximum number of objects to search in one value, because an instance may be a handle that
 * reaches most of the heap.
 */
export const MAX_VISITS = 100_000;

/** A path as a linked list: an array for each part would take quadratic memory in a deep value. */
interface Place {
  readonly key: string;
  readonly above: Place | undefined;
}

/** Finds each secret's box in the value, with its path. Getters are not run. */
export function secretsIn(value: unknown): ReadonlyMap<unknown, readonly string[]> {
  const found = new Map<unknown, readonly string[]>();
  const parts = new Map<unknown, Place | undefined>([[value, undefined]]);
  for (const [part, place] of parts) {
    if (isSecret(part)) found.set(part, pathTo(place));
    for (const [key, field] of fieldsOf(part)) {
      if (typeof field !== "object" || parts.has(field) || parts.size > MAX_VISITS) continue;
      parts.set(field, { key: String(key), above: place });
    }
  }
  return found;
}

function pathTo(place: Place | undefined): readonly string[] {
  const keys: string[] = [];
  for (let at = place; at !== undefined; at = at.above) keys.push(at.key);
  return keys.toReversed();
}

export function fieldsOf(part: unknown): readonly (readonly [unknown, unknown])[] {
  if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) return [];
  if (isMap(part) || isSet(part) || Array.isArray(part)) return [...[...part].entries()];
  return Object.getOwnPropertyNames(part).map((key) => [
    key,
    Object.getOwnPropertyDescriptor(part, key)?.value,
  ]);
}
