/** Helpers for inspecting, comparing and copying plain data: arrays, plain objects and scalars. */
import { isBytes, isDate, isMap, isObjectPrototype } from "../../dsl/support/built-ins.ts";
import { isSecret } from "./secret.ts";

/** The keys and indices that lead to a part of a value. */
export type Path = readonly PropertyKey[];

/** The maximum nesting depth of a value that is sent. */
export const MAX_DEPTH = 32;

/**
 * The depth at which copying stops, so that no input overflows the stack. Deeper parts are shared
 * with the source, and cannot be sent or stored.
 */
export const MAX_COPIED_DEPTH = 256;

/** The `kind` of an {@link Unencodable} that has too many levels, and the advice for it. */
export const TOO_DEEP = "circular or nested too deeply";
export const FLATTEN = "Flatten the value, or pass it as a string";

const MAX_FIELD_NAME = 100;

/** Names a part of a value in an error. */
export function fieldName(path: Path): string {
  const name = path.map(String).join(".").slice(0, MAX_FIELD_NAME);
  return name === "" ? "it" : `the field '${name}'`;
}

/**
 * The error for a part of a value that cannot be encoded. Its message names the field and never
 * quotes the content.
 */
export class Unencodable extends Error {
  declare readonly path: Path;
  declare readonly kind: string;

  constructor(path: Path, kind: string) {
    super(`${fieldName(path)} is ${kind}`);
    this.path = path;
    this.kind = kind;
  }
}

/**
 * Names the type of an unencodable value for an error message, such as "a Date", without quoting
 * it. Every finite number is called "a float".
 */
export function kindOf(value: unknown): string {
  if (typeof value === "number") return Number.isFinite(value) ? "a float" : "not a finite number";
  if (isDate(value)) return Number.isNaN(value.getTime()) ? "an invalid Date" : "a Date";
  if (value === undefined || value === null) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  if (isSecret(value)) return "a secret";
  const maker: unknown = value.constructor;
  return `an instance of ${(typeof maker === "function" && maker.name) || "a class"}`;
}

export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Reflect.getPrototypeOf(value);
  return prototype === null || isObjectPrototype(prototype);
}

export function isContainer(value: unknown): value is object {
  return Array.isArray(value) || isPlainObject(value);
}

/**
 * Checks whether arrays and plain objects are nested beyond {@link MAX_COPIED_DEPTH}, as circular
 * ones are. Getters are not run.
 */
export function isTooDeep(value: unknown): boolean {
  let level = [value].filter(isContainer);
  for (let depth = 0; depth < MAX_COPIED_DEPTH && level.length > 0; depth += 1) {
    const fields = level.flatMap((part) => Object.values(Object.getOwnPropertyDescriptors(part)));
    level = [...new Set(fields.map((field): unknown => field.value))].filter(isContainer);
  }
  return level.length > 0;
}

/**
 * Returns a Map's entry, or an own field of an array or plain object. Returns `undefined` for any
 * other value.
 */
export function partOf(value: unknown, key: string): unknown {
  if (isMap(value)) return value.get(key);
  return isContainer(value) && Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
}

/**
 * Checks whether `value` deeply equals `source`, apart from fields and trailing items that it
 * omits. A secret in `value` is revealed, and its content is compared.
 */
export function isCopyOf(value: unknown, source: unknown): boolean {
  if (Object.is(value, source)) return true;
  if (isSecret(value)) return isCopyOf(value.reveal(), source);
  if (isDate(value)) return isDate(source) && +value === +source;
  if (isBytes(value))
    return (
      isBytes(source) &&
      value.length === source.length &&
      value.every((byte, at) => byte === source[at])
    );
  const isSameShape = Array.isArray(value)
    ? Array.isArray(source) && value.length <= source.length
    : isPlainObject(value) && isPlainObject(source);
  return (
    isSameShape &&
    isContainer(value) &&
    Object.entries(value).every(([key, part]) => isCopyOf(part, partOf(source, key)))
  );
}

/**
 * The parts of Node's `Buffer` class that are used, declared here so that users need no Node types.
 */
interface BufferClass {
  isBuffer(value: unknown): boolean;
  from(bytes: ArrayBuffer): Uint8Array;
  from(text: string, encoding: "hex"): Uint8Array;
}

/** Node's subclass of `Uint8Array`; browsers have none. */
export const nodeBuffer: BufferClass | undefined = "Buffer" in globalThis ? Buffer : undefined;

/**
 * Copies bytes, never into Node's shared buffer pool. A `Buffer` stays a `Buffer`, since its
 * `toString` differs.
 */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes);
  return nodeBuffer?.isBuffer(bytes) === true ? nodeBuffer.from(copy.buffer) : copy;
}

/** Assigns a field, treating `__proto__` as an ordinary key. */
export function setField<Value>(target: Record<string, Value>, key: string, value: Value): void {
  if (key !== "__proto__") target[key] = value;
  else Object.defineProperty(target, key, { ...ordinary, value });
}

const ordinary: PropertyDescriptor = { enumerable: true, writable: true, configurable: true };

/**
 * Deep-copies arrays and plain objects without freezing them, because some validators write to
 * their input.
 * @param order sorts the keys
 * @param reveals if true, each secret is replaced with its content
 */
export function mutableCopy(
  value: unknown,
  order?: (a: string, b: string) => number,
  reveals = false,
): unknown {
  const ancestors = new Set<unknown>();
  const copyOf = (part: unknown): unknown => {
    if (reveals && isSecret(part)) return copyOf(part.reveal());
    if (ancestors.has(part) || !(Array.isArray(part) || isPlainObject(part))) return part;
    if (ancestors.size >= MAX_COPIED_DEPTH) return part;
    ancestors.add(part);
    const copy = Array.isArray(part) ? Array.from(part, copyOf) : copyFields(part);
    ancestors.delete(part);
    return copy;
  };
  const copyFields = (part: Record<string, unknown>): unknown => {
    const keys = order === undefined ? Object.keys(part) : Object.keys(part).sort(order);
    const copy: Record<string, unknown> = {};
    for (const key of keys) setField(copy, key, copyOf(part[key]));
    return copy;
  };
  return copyOf(value);
}
