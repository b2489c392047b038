/**
 * Values that go from one of the author's functions to another, or to the ledger: whatever a function
 * does with its own, nobody else sees it.
 */
import { isBytes, isDate, isMap, isSet } from "../../dsl/support/built-ins.ts";
import { MAX_COPIED_DEPTH, copyBytes, isPlainObject } from "../value/plain.ts";
import { conceal, isSecret } from "../value/secret.ts";

/** Copies that are frozen all the way down: everybody may have the same. */
const frozen = new WeakSet<object>();

/**
 * `value` without anything in it that its holder could change for others: lists and plain objects
 * frozen, bytes and other things that cannot be frozen copied. An instance of an author's own class
 * stays as it is.
 */
export function detached<T>(value: T): T;
export function detached(value: unknown): unknown {
  const isShareable = typeof value !== "object" || value === null || frozen.has(value);
  return isShareable ? value : new Copying().of(value);
}

class Copying {
  /** How many things were copied that cannot be frozen. */
  #changeable = 0;
  #depth = 0;
  /** What was copied before: a value may hold itself. */
  readonly #copies = new Map<object, object>();

  of(value: unknown): unknown {
    if (typeof value !== "object" || value === null || frozen.has(value)) return value;
    const known = this.#copies.get(value);
    if (known !== undefined || this.#depth >= MAX_COPIED_DEPTH) {
      // What is in it may not be known yet.
      this.#changeable += 1;
      return known ?? value;
    }
    const before = this.#changeable;
    this.#depth += 1;
    const copy = Array.isArray(value) ? this.#list(value) : this.#object(value);
    this.#depth -= 1;
    if (this.#changeable === before) frozen.add(copy);
    return copy;
  }

  #list(value: readonly unknown[]): object {
    const copy: unknown[] = [];
    this.#copies.set(value, copy);
    for (const part of value) copy.push(this.of(part));
    return Object.freeze(copy);
  }

  #object(value: object): object {
    if (!isPlainObject(value)) return this.#other(value);
    const copy: Record<string, unknown> = {};
    this.#copies.set(value, copy);
    for (const [name, part] of Object.entries(value)) {
      // Data of others may have a field of this name, and an assignment would set the prototype.
      if (name !== "__proto__") copy[name] = this.of(part);
      else Object.defineProperty(copy, name, { value: this.of(part), enumerable: true });
    }
    return Object.freeze(copy);
  }

  /** What cannot be frozen. */
  #other(value: object): object {
    this.#changeable += 1;
    if (isBytes(value)) return copyBytes(value);
    if (isSecret(value)) return conceal(this.of(value.reveal()));
    if (isDate(value)) return new Date(value);
    if (isSet(value)) return new Set([...value].map((part) => this.of(part)));
    if (!isMap(value)) return value;
    return new Map([...value].map(([key, part]) => [this.of(key), this.of(part)]));
  }
}
