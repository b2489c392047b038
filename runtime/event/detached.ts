/**
 * Defensive copies of values that pass between a protocol author's functions, or to the ledger, so
 * that a mutation in one place is not seen in another.
 */
import { isBytes, isDate, isMap, isSet } from "../../dsl/support/built-ins.ts";
import { MAX_COPIED_DEPTH, copyBytes, isPlainObject } from "../value/plain.ts";
import { conceal, isSecret } from "../value/secret.ts";

/** The deeply frozen copies made so far, which can be shared without copying them again. */
const frozen = new WeakSet<object>();

/**
 * Returns a copy of `value` that shares no mutable state with it. Arrays and plain objects are
 * frozen; bytes, dates, sets and maps are copied. Instances of other classes are returned as they
 * are.
 */
export function detached<T>(value: T): T;
export function detached(value: unknown): unknown {
  const isShareable = typeof value !== "object" || value === null || frozen.has(value);
  return isShareable ? value : new DeepCopier().of(value);
}

class DeepCopier {
  /** The number of values encountered that cannot be frozen. */
  #unfrozenCount = 0;
  #depth = 0;
  /** Original → copy, which preserves cycles and shared references. */
  readonly #copies = new Map<object, object>();

  of(value: unknown): unknown {
    if (typeof value !== "object" || value === null || frozen.has(value)) return value;
    const known = this.#copies.get(value);
    if (known !== undefined || this.#depth >= MAX_COPIED_DEPTH) {
      // The value may be incomplete or unexamined, so its container must not be marked as deeply
      // frozen.
      this.#unfrozenCount += 1;
      return known ?? value;
    }
    const before = this.#unfrozenCount;
    this.#depth += 1;
    const copy = Array.isArray(value) ? this.#copyArray(value) : this.#copyObject(value);
    this.#depth -= 1;
    if (this.#unfrozenCount === before) frozen.add(copy);
    return copy;
  }

  #copyArray(value: readonly unknown[]): object {
    const copy: unknown[] = [];
    this.#copies.set(value, copy);
    for (const part of value) copy.push(this.of(part));
    return Object.freeze(copy);
  }

  #copyObject(value: object): object {
    if (!isPlainObject(value)) return this.#copyUnfreezable(value);
    const copy: Record<string, unknown> = {};
    this.#copies.set(value, copy);
    for (const [name, part] of Object.entries(value)) {
      // A peer's data may have a field named `__proto__`, and assigning it would set the prototype.
      if (name !== "__proto__") copy[name] = this.of(part);
      else Object.defineProperty(copy, name, { value: this.of(part), enumerable: true });
    }
    return Object.freeze(copy);
  }

  /** Copies a value that cannot be frozen, such as bytes or a `Map`. */
  #copyUnfreezable(value: object): object {
    this.#unfrozenCount += 1;
    if (isBytes(value)) return copyBytes(value);
    if (isSecret(value)) return conceal(this.of(value.reveal()));
    if (isDate(value)) return new Date(value);
    if (isSet(value)) return new Set([...value].map((part) => this.of(part)));
    if (!isMap(value)) return value;
    return new Map([...value].map(([key, part]) => [this.of(key), this.of(part)]));
  }
}
