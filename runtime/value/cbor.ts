/**
 * Canonical CBOR: RFC 8949 with the core deterministic encoding requirements of its section 4.2.1.
 *
 * The data model is deliberately narrow: integers, text, bytes, booleans, null, arrays and maps with
 * text keys. No floats, no tags, no `undefined`: one value has one encoding in every language, and
 * one encoding has one value.
 */
import { Tokenizer, Type, encode as encodeItem, type Token } from "cborg";
import { ProtocolError } from "../../dsl/errors.ts";

/** A value that has a canonical encoding. Integers outside the safe range are bigints. */
export type CborValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly CborValue[]
  | { readonly [key: string]: CborValue };

export interface CborLimits {
  /** Longest encoding, in bytes. */
  readonly maxBytes: number;
  /** Deepest nesting of arrays and maps; a bare integer has depth 0. */
  readonly maxDepth: number;
}

/** Why bytes were refused. */
export type CborFault = "TooLarge" | "Malformed" | "NotCanonical";

export type CborReading =
  | { readonly ok: true; readonly value: CborValue }
  | { readonly ok: false; readonly fault: CborFault; readonly detail: string };

const MAX_ENCODED_DEPTH = 32;
const MAX_UINT64 = 2n ** 64n - 1n;
/**
 * The canonical encoding of a value.
 *
 * A bigint in the safe integer range encodes, and so comes back, as a number.
 *
 * @throws ProtocolError `InvalidInput` for a value outside the data model, or nested too deep
 */
export function encode(value: unknown): Uint8Array {
  // It may return a pooled Node buffer.
  return new Uint8Array(encodeItem(plain(value, MAX_ENCODED_DEPTH)));
}

/**
 * The value that canonical bytes stand for: a frozen copy that shares no memory with them.
 *
 * @throws ProtocolError `NotAdmitted` for bytes that are too long, malformed or not canonical
 */
export function decode(bytes: Uint8Array, limits: CborLimits): CborValue {
  const reading = readCbor(bytes, limits);
  if (reading.ok) return reading.value;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: `CBOR refused (${reading.fault}): ${reading.detail}`,
    todo: "ask the sender for canonical CBOR (RFC 8949, section 4.2.1) within the limits",
  });
}

/** As {@link decode}, for callers to whom refused bytes are an ordinary outcome. */
export function readCbor(bytes: Uint8Array, limits: CborLimits): CborReading {
  if (bytes.length > limits.maxBytes) {
    const detail = `${bytes.length} bytes, at most ${limits.maxBytes} are read`;
    return { ok: false, fault: "TooLarge", detail };
  }
  try {
    return { ok: true, value: readValue(bytes, limits.maxDepth) };
  } catch (error) {
    const detail = error instanceof Error ? error.message : "not CBOR";
    return {
      ok: false,
      fault: error instanceof NotCanonical ? "NotCanonical" : "Malformed",
      detail,
    };
  }
}

/** A key `__proto__` is an ordinary key, too. */
function put(record: Record<string, CborValue>, key: string, value: CborValue): void {
  if (key === "__proto__") Object.defineProperty(record, key, { value, enumerable: true });
  else record[key] = value;
}

/** A frozen copy inside the data model. */
function plain(value: unknown, depth: number): CborValue {
  switch (typeof value) {
    case "boolean":
      return value;
    case "number":
      // Zero has no sign here.
      if (Number.isSafeInteger(value)) return value + 0;
      throw unfit("a number that is not a safe integer");
    case "bigint":
      if (value <= MAX_UINT64 && value >= -MAX_UINT64 - 1n) return value;
      throw unfit("an integer of more than 64 bits");
    case "string":
      return wellFormed(value);
    case "object":
      return value === null ? null : plainObject(value, depth);
    default:
      throw unfit(`a value of type ${typeof value}`);
  }
}

function plainObject(value: object, depth: number): CborValue {
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (depth === 0) throw unfit("values nested too deep");
  if (Array.isArray(value)) {
    return Object.freeze(Array.from(value, (item: unknown) => plain(item, depth - 1)));
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    throw unfit("an object that is not a plain record");
  }
  const copy: Record<string, CborValue> = {};
  const entries: readonly (readonly [string, unknown])[] = Object.entries(value);
  for (const [key, item] of entries) {
    put(copy, wellFormed(key), plain(item, depth - 1));
  }
  return Object.freeze(copy);
}

/** UTF-8 has no lone surrogates: encoding one would replace it and merge distinct strings. */
function wellFormed(text: string): string {
  if (/\p{Surrogate}/u.test(text)) throw unfit("text with half of a surrogate pair");
  return text;
}

function unfit(what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `${what} has no canonical encoding here`,
    todo: "use integers, text, bytes, booleans, null, arrays and records of these",
  });
}

/** The bytes are valid CBOR, but not canonical. */
class NotCanonical extends Error {}

const STRICT: ConstructorParameters<typeof Tokenizer>[1] = Object.freeze({
  strict: true,
  allowUndefined: false,
  allowBigInt: true,
});
/** The library's messages for a value that has a shorter form. */
const LONG_FORM = /strict decode|indefinite length/;
/** The library's length for an indefinite-length item. */
const INDEFINITE = Infinity;

/** The replacement character: the library produces it for invalid UTF-8, but valid text can contain it too. */
const REPLACEMENT = "\uFFFD";
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * The one value that the bytes are the canonical encoding of.
 *
 * @param maxDepth deepest nesting of arrays and maps
 * @throws NotCanonical, or any Error for bytes that are no value
 */
function readValue(bytes: Uint8Array, maxDepth: number): CborValue {
  const reader = new CborReader(bytes);
  const value = reader.next(maxDepth);
  if (!reader.done()) throw new Error("bytes follow the value");
  return value;
}

class CborReader {
  readonly #bytes: Uint8Array;
  readonly #tokens: Tokenizer;

  constructor(bytes: Uint8Array) {
    // A Node buffer's `slice` returns a view, not a copy.
    this.#bytes = isPlain(bytes)
      ? bytes
      : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#tokens = new Tokenizer(this.#bytes, STRICT);
  }

  done(): boolean {
    return this.#tokens.done();
  }

  /** Takes a byte or more, so that the number of items that an array announces costs nothing. */
  next(depth: number): CborValue {
    const token = this.#token();
    const value: unknown = token.value;
    if (typeof value === "boolean" || value === null) return value;
    if (typeof value === "string") return this.#text(value, token);
    if (value instanceof Uint8Array) return value;
    if (typeof value === "bigint") return value;
    if (typeof value !== "number") throw new Error(`${token.type.name} is not read`);
    switch (token.type) {
      case Type.uint:
      case Type.negint:
        return value;
      case Type.array:
        return this.#array(value, depth);
      case Type.map:
        return this.#record(value, depth);
      default:
        throw new Error(`a ${token.type.name} is not read`);
    }
  }

  #token(): Token {
    if (this.done()) throw new Error("the value is cut short");
    try {
      return this.#tokens.next();
    } catch (error) {
      if (error instanceof Error && LONG_FORM.test(error.message)) {
        throw new NotCanonical(error.message);
      }
      throw error;
    }
  }

  /** Where each byte gave a character of its own, and none is the replacement, all were ASCII. */
  #text(text: string, { encodedLength = 0 }: Token): string {
    const end = this.#tokens.pos();
    const start = end - encodedLength;
    const first = start + headLength(this.#bytes[start] ?? 0);
    if (text.length === end - first && !text.includes(REPLACEMENT)) return text;
    return utf8.decode(this.#bytes.subarray(first, end));
  }

  #array(length: number, depth: number): CborValue {
    checkNesting(length, depth);
    const items: CborValue[] = [];
    while (items.length < length) items.push(this.next(depth - 1));
    return Object.freeze(items);
  }

  #record(length: number, depth: number): CborValue {
    checkNesting(length, depth);
    const record: Record<string, CborValue> = {};
    let last: number | undefined;
    for (let count = 0; count < length; count += 1) {
      const start = this.#tokens.pos();
      const key = this.#key();
      const isInOrder = last === undefined || this.#isBefore(last, start);
      if (!isInOrder) throw new NotCanonical("keys out of order");
      last = start;
      const value = this.next(depth - 1);
      put(record, key, value);
    }
    return Object.freeze(record);
  }

  #key(): string {
    const token = this.#token();
    const value: unknown = token.value;
    if (typeof value !== "string") throw new Error("a map key that is not text");
    return this.#text(value, token);
  }

  /**
   * Bytewise order of the encoded keys (RFC 8949, section 4.2.1). No key is the beginning of another,
   * since each starts with its length.
   *
   * @param a where an encoded key starts
   * @param b where the one after it starts, which ends at the position of the reader
   */
  #isBefore(a: number, b: number): boolean {
    const length = this.#tokens.pos() - b;
    for (let at = 0; at < length; at += 1) {
      const [left = 0, right = 0] = [this.#bytes[a + at], this.#bytes[b + at]];
      if (left !== right) return left < right;
    }
    return false;
  }
}

function isPlain(bytes: Uint8Array): boolean {
  return Object.getPrototypeOf(bytes) === Uint8Array.prototype;
}

function checkNesting(length: number, depth: number): void {
  if (depth === 0) throw new Error("values nested too deep");
  if (length === INDEFINITE) throw new NotCanonical("a value of indefinite length");
}

/** The length of a text's header, from its first byte. */
function headLength(first: number): number {
  const minor = first & 31;
  return minor < 24 ? 1 : 1 + (1 << (minor - 24));
}
