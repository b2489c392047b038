/**
 * Structural equality of arbitrary values, by comparing a canonical text that is the same on every
 * device.
 */
import {
  isBytes,
  isArrayBuffer,
  isDate,
  isMap,
  isSet,
  hasTag,
} from "../../dsl/support/built-ins.ts";
import { toHex } from "../crypto/hash.ts";
import { isPlainObject } from "./plain.ts";
import { isSecret } from "./secret.ts";

/**
 * The maximum number of objects visited inside a class instance, which may be a handle that reaches
 * most of the heap.
 */
const MAX_VISITS = 10_000;
const MAX_DEPTH = 200;

/**
 * Checks whether two values have the same {@link canonicalText}, which includes the content of
 * secrets.
 */
export function sameValue(a: unknown, b: unknown): boolean {
  return a === b || isSameFlatRecord(a, b) || canonicalText(a) === canonicalText(b);
}

/** A fast path for the usual payload: compares two flat records without building their texts. */
function isSameFlatRecord(a: unknown, b: unknown): boolean {
  if (!isPlainObject(a) || !isPlainObject(b) || isSecret(a) || isSecret(b)) return false;
  const keys = Object.keys(a);
  const others = Object.keys(b);
  return (
    keys.length === others.length &&
    keys.every((key, at) => {
      const field = ownField(a, key);
      return typeof field !== "object" && key === others[at] && field === ownField(b, key);
    })
  );
}

/** Reads an own field without running a getter. */
function ownField(value: object, key: string): unknown {
  return Object.getOwnPropertyDescriptor(value, key)?.value;
}

/**
 * Returns a value's canonical text, including the content of secrets. Commitments on the ledger
 * hash this text, so changing it needs a new format.
 *
 * The text ignores the order of keys and of Map and Set entries, `undefined` fields, and the sign
 * of zero. All functions are equal. A class instance is represented by its `toJSON`, else by its
 * own `toString`, else by its fields. Class names do not count, since bundlers change them.
 */
export function canonicalText(value: unknown): string {
  return textOf(value, [], undefined);
}

/**
 * Checks whether the value holds a function, getter or class instance, whose state
 * {@link sameValue} may not see.
 */
export function hasHiddenState(value: unknown): boolean {
  const parts = new Set<unknown>([value]);
  for (const part of parts) {
    if (typeof part === "function") return true;
    if (typeof part !== "object" || part === null) continue;
    if (isBytes(part) || isDate(part) || hasTag(part, "URL")) continue;
    if (Array.isArray(part) || isMap(part) || isSet(part) || isSecret(part)) {
      for (const item of isSecret(part) ? [part.reveal()] : part) parts.add(item);
      continue;
    }
    const fields = Object.values(Object.getOwnPropertyDescriptors(part));
    if (!isPlainObject(part) || fields.some((field) => "get" in field)) return true;
    for (const field of fields) parts.add(field.value);
  }
  return false;
}

/** The number of objects that may still be visited inside a class instance. */
interface Budget {
  left: number;
}

/**
 * Returns the canonical text of one part. A cycle, or a part beyond the depth limit or the budget,
 * becomes "…", so differences there go unnoticed.
 */
function textOf(value: unknown, ancestors: object[], budget: Budget | undefined): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number" || typeof value === "boolean" || value === null) return `${value}`;
  if (typeof value !== "object") return typeof value;
  if (isBytes(value)) return `h'${toHex(value)}'`;
  if (isDate(value)) return `Date(${value.getTime()})`;
  const isSpent = budget !== undefined && (budget.left -= 1) < 0;
  if (isSpent || ancestors.length > MAX_DEPTH || ancestors.includes(value)) return "…";
  ancestors.push(value);
  const text = containerText(value, ancestors, budget);
  ancestors.pop();
  return text;
}

function containerText(value: object, ancestors: object[], budget: Budget | undefined): string {
  const inner = (part: unknown): string => textOf(part, ancestors, budget);
  if (Array.isArray(value)) return `[${Array.from(value, inner).join(", ")}]`;
  if (isMap(value)) return `Map(${Array.from(value, inner).sort().join(", ")})`;
  if (isSet(value)) return `Set(${Array.from(value, inner).sort().join(", ")})`;
  if (isSecret(value)) return `Secret(${inner(value.reveal())})`;
  if (!isPlainObject(value))
    return `Object(${textOf(instanceContent(value), ancestors, budget ?? { left: MAX_VISITS })})`;
  const fields = Object.keys(value)
    .sort()
    .flatMap((key) => {
      const field = ownField(value, key);
      if (field === undefined) return [];
      return `${/^\w+$/.test(key) ? key : JSON.stringify(key)}: ${inner(field)}`;
    });
  return `{${fields.join(", ")}}`;
}

function instanceContent(instance: object): unknown {
  if (isArrayBuffer(instance)) return new Uint8Array(instance);
  try {
    for (const name of ["toJSON", "toString"]) {
      const method: unknown = Reflect.get(instance, name);
      if (typeof method !== "function") continue;
      const content: unknown = Reflect.apply(method, instance, []);
      if (typeof content !== "string" || !content.startsWith("[object ")) return content;
    }
  } catch {
    // Some instances throw when serialised, so fall back to their fields.
  }
  return Object.defineProperties({}, Object.getOwnPropertyDescriptors(instance));
}
