/**
 * Recognises built-in objects of any realm. `instanceof` fails on those of an iframe, and under jsdom or Jest on
 * everything that Node itself creates: a socket's data, the result of `structuredClone`, the errors of `node:fs`.
 */

export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || (ArrayBuffer.isView(value) && hasTag(value, "Uint8Array"));
}

export function isArrayBuffer(value: unknown): value is ArrayBuffer {
  return value instanceof ArrayBuffer || hasTag(value, "ArrayBuffer");
}

export function isDate(value: unknown): value is Date {
  return value instanceof Date || isForeign(value, "Date");
}

export function isMap(value: unknown): value is Map<unknown, unknown> {
  return value instanceof Map || isForeign(value, "Map");
}

export function isSet(value: unknown): value is Set<unknown> {
  return value instanceof Set || isForeign(value, "Set");
}

export function isRegExp(value: unknown): value is RegExp {
  return value instanceof RegExp || isForeign(value, "RegExp");
}

export function isNativePromise(value: unknown): value is Promise<unknown> {
  return value instanceof Promise || isForeign(value, "Promise");
}

export function isError(value: unknown): value is Error {
  return value instanceof Error || isForeign(value, "Error") || hasTag(value, "DOMException");
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Returns whether `value` is the `Object.prototype` of any realm. */
export function isObjectPrototype(value: object): boolean {
  if (value === Object.prototype) return true;
  return Reflect.getPrototypeOf(value) === null && Object.hasOwn(value, "isPrototypeOf");
}

export function hasTag(value: unknown, name: string): boolean {
  return Object.prototype.toString.call(value) === `[object ${name}]`;
}

/**
 * Returns whether `value` is a built-in `name` from another realm. The tag is ignored for objects
 * of this realm, because libraries give such tags to their own collections.
 */
export function isForeign(value: unknown, name: string): boolean {
  return isObject(value) && !(value instanceof Object) && hasTag(value, name);
}

/** Returns the message of a thrown value, which need not be an `Error`. */
export function errorMessage(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}
