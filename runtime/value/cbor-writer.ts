/** Writes the data model of `cbor.ts` in its canonical encoding. */
import { isBytes } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { isPlainObject } from "./plain.ts";

const MAX_UINT64 = 2n ** 64n - 1n;
const INITIAL_BYTES = 256;
const utf8 = new TextEncoder();

/** The major types (RFC 8949, section 3.1), as the high bits of an item's first byte. */
export const UNSIGNED = 0x00;
export const NEGATIVE = 0x20;
export const BYTES = 0x40;
export const TEXT = 0x60;
export const ARRAY = 0x80;
export const MAP = 0xa0;
export const TAG = 0xc0;
export const SIMPLE = 0xe0;

/** The CBOR simple values 20, 21 and 22. */
export const SIMPLE_VALUES: readonly (boolean | null)[] = [false, true, null];

export class CborWriter {
  #bytes = new Uint8Array(INITIAL_BYTES);
  #length = 0;

  /** Returns a copy of the encoded bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  /** Erases the buffer, because the value may be a secret. */
  wipe(): void {
    this.#bytes.fill(0);
  }

  /**
   * Appends the encoding of a value.
   * @throws ProtocolError `InvalidInput` for a value outside the data model, or nested deeper than
   * `depth`
   */
  write(value: unknown, depth: number): void {
    if (typeof value === "string") return this.#string(TEXT, encodeText(value));
    if (typeof value === "number" || typeof value === "bigint") return this.#integer(value);
    if (typeof value === "boolean" || value === null)
      return this.#header(SIMPLE, 20 + SIMPLE_VALUES.indexOf(value));
    if (isBytes(value)) return this.#string(BYTES, value);
    if (typeof value !== "object") throw unencodableError(`a value of type ${typeof value}`);
    if (depth === 0) throw unencodableError("values nested too deep");
    if (Array.isArray(value)) {
      this.#header(ARRAY, value.length);
      for (const item of value) this.write(item, depth - 1);
      return;
    }
    if (!isPlainObject(value)) throw unencodableError("an object that is not a plain record");
    const keys = Object.keys(value).map((key) => ({ key, bytes: encodeText(key) }));
    keys.sort((a, b) => byLengthAndBytes(a.bytes, b.bytes));
    this.#header(MAP, keys.length);
    for (const { key, bytes } of keys) {
      this.#string(TEXT, bytes);
      this.write(value[key], depth - 1);
    }
  }

  #integer(value: number | bigint): void {
    if (typeof value === "number" && !Number.isSafeInteger(value))
      throw unencodableError("a number that is not a safe integer");
    const argument = value >= 0 ? value : -1n - BigInt(value);
    if (argument > MAX_UINT64) throw unencodableError("an integer of more than 64 bits");
    this.#header(value >= 0 ? UNSIGNED : NEGATIVE, argument);
  }

  #string(major: number, content: Uint8Array): void {
    this.#header(major, content.length);
    const start = this.#reserve(content.length);
    this.#bytes.set(content, start);
  }

  #header(major: number, argument: number | bigint): void {
    const size = argumentSize(argument);
    const start = this.#reserve(1 + size);
    const bytes = this.#bytes;
    bytes[start] = major | (size === 0 ? Number(argument) : 24 + Math.log2(size));
    if (size === 8) new DataView(bytes.buffer).setBigUint64(start + 1, BigInt(argument));
    else
      for (let at = 0; at < size; at += 1) bytes[start + size - at] = Number(argument) >>> (8 * at);
  }

  /**
   * Reserves `count` bytes, growing the buffer if necessary.
   * @returns where the reserved bytes start
   */
  #reserve(count: number): number {
    const start = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) {
      const larger = new Uint8Array(2 * this.#length);
      larger.set(this.#bytes);
      this.wipe();
      this.#bytes = larger;
    }
    return start;
  }
}

/**
 * Returns the number of bytes after an item's initial byte in the shortest encoding of its
 * argument.
 */
export function argumentSize(argument: number | bigint): number {
  if (argument < 24) return 0;
  return argument < 2 ** 8 ? 1 : argument < 2 ** 16 ? 2 : argument < 2 ** 32 ? 4 : 8;
}

/**
 * Compares map keys by the bytewise order of their encodings, which puts shorter keys first (RFC
 * 8949, section 4.2.1).
 */
export function byWireOrder(a: string, b: string): number {
  return byLengthAndBytes(utf8.encode(a), utf8.encode(b));
}

function byLengthAndBytes(left: Uint8Array, right: Uint8Array): number {
  if (left.length !== right.length) return left.length - right.length;
  const at = left.findIndex((byte, index) => byte !== right[index]);
  return (left[at] ?? 0) - (right[at] ?? 0);
}

function encodeText(text: string): Uint8Array {
  // UTF-8 has no lone surrogates: encoding one would replace it and merge distinct strings.
  if (/\p{Surrogate}/u.test(text)) throw unencodableError("text with half of a surrogate pair");
  return utf8.encode(text);
}

function unencodableError(what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `${what} has no canonical encoding here`,
    todo: "use integers, text, bytes, booleans, null, arrays and records of these",
  });
}
