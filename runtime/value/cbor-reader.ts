/** Decodes the CBOR data model of `cbor.ts` from untrusted bytes. */
import {
  ARRAY,
  BYTES,
  MAP,
  NEGATIVE,
  SIMPLE,
  SIMPLE_VALUES,
  TAG,
  TEXT,
  UNSIGNED,
  argumentSize,
} from "./cbor-writer.ts";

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

/** Thrown for bytes that are valid CBOR, but not canonical. */
export class NotCanonical extends Error {}

const UNDEFINED = SIMPLE | 23;
const INDEFINITE = 31;
const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export class CborReader {
  readonly #bytes: Uint8Array;
  readonly #isStrict: boolean;
  #at = 0;

  /**
   * Creates a reader for one encoded value.
   * @param isStrict if true, only the canonical encoding is accepted. Otherwise keys come in any
   * order and lengths in any size, tags are ignored, `undefined` fields are absent, and floats are
   * read as `null`
   */
  constructor(bytes: Uint8Array, isStrict: boolean) {
    // Use a plain `Uint8Array`, because a Node buffer's `slice` returns a view and not a copy.
    this.#bytes =
      bytes.constructor === Uint8Array
        ? bytes
        : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#isStrict = isStrict;
  }

  /**
   * Decodes the single value in the bytes, as a frozen copy that shares no memory with them.
   * @param maxDepth the deepest allowed nesting of arrays and maps
   * @throws NotCanonical, or a plain Error for malformed bytes
   */
  read(maxDepth: number): CborValue {
    const value = this.#next(maxDepth);
    if (this.#at < this.#bytes.length) throw new Error("bytes follow the value");
    return value;
  }

  /**
   * Decodes one item. Each item consumes at least one byte, so a huge declared array length cannot
   * exhaust memory.
   */
  #next(depth: number): CborValue {
    const first = this.#byte();
    // These two constants double as the masks of the high three bits and the low five.
    const major = first & SIMPLE;
    const minor = first & INDEFINITE;
    if (major === SIMPLE) return this.#simple(minor);
    const argument = this.#argument(major, minor);
    if (major === TAG && this.#isStrict) {
      // Stored events and version 0.5 take a tag number beyond the safe range as an integer. Keep that,
      // because all replicas must agree.
      if (typeof argument === "bigint") return argument;
      throw new Error("a tag is not read");
    }
    if (major === UNSIGNED) return argument;
    if (major === NEGATIVE) return numberIfSafe(-1n - BigInt(argument));
    const length = Number(argument);
    if (major === TEXT) return this.#text(length);
    if (major === BYTES) return this.#bytes.slice(this.#skip(length), this.#at);
    if (depth === 0) throw new Error("values nested too deep");
    if (major === MAP) return this.#record(length, depth - 1);
    if (major !== ARRAY) return this.#next(depth - 1);
    const items: CborValue[] = [];
    while (items.length < length) items.push(this.#next(depth - 1));
    return Object.freeze(items);
  }

  #simple(minor: number): CborValue {
    const value = SIMPLE_VALUES[minor - 20];
    if (value !== undefined) return value;
    // 23 is `undefined`, 24 a simple value in one more byte, and 25 to 27 are floats of 2, 4 and 8
    // bytes. Only a reader that is not strict accepts them, as `null`.
    if (this.#isStrict || minor < 23 || minor > 27)
      throw new Error("a float or simple value is not read");
    if (minor > 23) this.#skip(1 << (minor - 24));
    return null;
  }

  /**
   * Reads an item's argument: the integer value, length or tag number that `minor`, the low five
   * bits of its first byte, holds or announces.
   */
  #argument(major: number, minor: number): number | bigint {
    if (minor < 24) return minor;
    if (minor === INDEFINITE && major >= BYTES)
      throw new NotCanonical("a value of indefinite length");
    if (minor > 27) throw new Error("a reserved kind of argument");
    const size = 1 << (minor - 24);
    const argument =
      size === 8
        ? numberIfSafe((BigInt(this.#unsigned(4)) << 32n) + BigInt(this.#unsigned(4)))
        : this.#unsigned(size);
    if (this.#isStrict && argumentSize(argument) < size)
      throw new NotCanonical("an integer or a length that has a shorter form");
    return argument;
  }

  #unsigned(size: number): number {
    let value = 0;
    for (let count = 0; count < size; count += 1) value = value * 256 + this.#byte();
    return value;
  }

  #text(length: number): string {
    const start = this.#skip(length);
    return utf8.decode(this.#bytes.subarray(start, this.#at));
  }

  #record(length: number, depth: number): CborValue {
    const record: Record<string, CborValue> = {};
    let last: number | undefined;
    for (let count = 0; count < length; count += 1) {
      const start = this.#at;
      const key = this.#next(0);
      if (typeof key !== "string") throw new Error("a map key that is not text");
      if (this.#isStrict && last !== undefined && !this.#ascends(last, start))
        throw new NotCanonical("keys out of order");
      last = start;
      const isAbsent = this.#bytes[this.#at] === UNDEFINED;
      const value = this.#next(depth);
      // Treat `__proto__` as an ordinary key, instead of setting the prototype.
      if (key === "__proto__") Object.defineProperty(record, key, { value, enumerable: true });
      else if (!isAbsent) record[key] = value;
    }
    return Object.freeze(record);
  }

  /**
   * Checks that the key just read from `start` sorts after the key at `before` (RFC 8949, section
   * 4.2.1).
   */
  #ascends(before: number, start: number): boolean {
    const bytes = this.#bytes;
    for (let at = 0; start + at < this.#at; at += 1) {
      const difference = (bytes[start + at] ?? 0) - (bytes[before + at] ?? 0);
      if (difference !== 0) return difference > 0;
    }
    return false;
  }

  #byte(): number {
    return this.#bytes[this.#skip(1)] ?? 0;
  }

  /**
   * Advances by `count` bytes.
   * @returns where the skipped bytes start
   */
  #skip(count: number): number {
    const start = this.#at;
    this.#at += count;
    if (this.#at > this.#bytes.length) throw new Error("the value is cut short");
    return start;
  }
}

function numberIfSafe(value: bigint): number | bigint {
  return value <= MAX_SAFE && value >= -MAX_SAFE ? Number(value) : value;
}
