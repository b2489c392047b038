/**
 * Maps application values onto the ledger's CBOR data model, which has no floats, tags or
 * `undefined`.
 *
 * A value outside that model, such as a Date, becomes a map with one reserved key. Real CBOR tags
 * are avoided because replicas admit only that model, and would quarantine the
 * event, even on devices that take no part in its session.
 */
import { isBytes, isDate } from "../../dsl/support/built-ins.ts";
import type { CborValue } from "./cbor.ts";
import { TOO_DEEP, Unencodable, isPlainObject, kindOf, setField } from "./plain.ts";
import type { Path } from "./plain.ts";

/**
 * The prefix of the keys that tag special values. An application's key that starts with it is
 * escaped by doubling it.
 */
const RESERVED = "\0aura:";
const MAX_UINT64 = 2n ** 64n - 1n;
const MAX_SAFE = BigInt(Number.MAX_SAFE_INTEGER);

export interface WireOptions {
  readonly maxDepth: number;
  /** Encodes fields whose value is `undefined`, for schemas that require the key. */
  readonly keepUndefined?: boolean;
  /**
   * Restricts the encoding to the data model itself, as the built-in protocols do. A small bigint then arrives as a
   * number.
   */
  readonly untagged?: boolean;
}

/**
 * Converts an application value to the CBOR data model.
 * @throws Unencodable
 */
export function toWire(value: unknown, options: WireOptions, path: Path = []): CborValue {
  if (value === null || typeof value === "boolean" || isBytes(value)) return value;
  if (typeof value === "string") return wellFormed(value, path);
  // Adding zero turns -0 into 0.
  if (typeof value === "number" && Number.isSafeInteger(value)) return value + 0;
  if (typeof value === "bigint" && fitsCborInteger(value, options)) return value;
  if (path.length >= options.maxDepth) throw new Unencodable(path, TOO_DEEP);
  if (Array.isArray(value))
    return Array.from(value, (item: unknown, at) => toWire(item, options, [...path, at]));
  if (isPlainObject(value)) {
    const wire: Record<string, CborValue> = {};
    for (const [key, field] of Object.entries(value)) {
      if (field === undefined && options.keepUndefined !== true) continue;
      const name = wellFormed(key.startsWith(RESERVED) ? RESERVED + key : key, path);
      setField(wire, name, toWire(field, options, [...path, key]));
    }
    return wire;
  }
  const wire = options.untagged === true ? undefined : tagged(value);
  if (wire === undefined) throw new Unencodable(path, kindOf(value));
  return wire;
}

/**
 * Checks whether a bigint can be sent as a CBOR integer, which decodes as a bigint only outside the
 * safe range.
 */
function fitsCborInteger(value: bigint, options: Partial<WireOptions>): boolean {
  const isLarge = value > MAX_SAFE || value < -MAX_SAFE;
  return (isLarge || options.untagged === true) && value <= MAX_UINT64 && value >= -MAX_UINT64 - 1n;
}

function wellFormed(text: string, path: Path): string {
  if (/\p{Surrogate}/u.test(text)) throw new Unencodable(path, "text with a lone surrogate");
  return text;
}

/**
 * Encodes `undefined`, a bigint, a valid Date or a finite float as a map with one reserved key.
 * Returns `undefined` for any other value.
 */
function tagged(value: unknown): CborValue | undefined {
  if (value === undefined) return { [`${RESERVED}undefined`]: null };
  if (typeof value === "bigint") return { [`${RESERVED}bigint`]: value.toString(16) };
  if (isDate(value) && !Number.isNaN(value.getTime()))
    return { [`${RESERVED}date`]: value.getTime() };
  if (typeof value !== "number" || !Number.isFinite(value)) return undefined;
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value);
  return { [`${RESERVED}float`]: bytes };
}

/**
 * Converts a wire value back to a mutable application value. A non-canonical tag stays an ordinary
 * map, for the schema to reject.
 */
export function fromWire(wire: unknown): unknown {
  if (isBytes(wire)) return new Uint8Array(wire);
  if (Array.isArray(wire)) return wire.map(fromWire);
  if (!isPlainObject(wire)) return wire;
  const entries = Object.entries(wire);
  const value: Record<string, unknown> = {};
  for (const [key, field] of entries) {
    const rest = key.startsWith(RESERVED) ? key.slice(RESERVED.length) : undefined;
    const read = rest !== undefined && entries.length === 1 ? untagged(rest, field) : undefined;
    if (read !== undefined) return read.value;
    setField(value, rest?.startsWith(RESERVED) === true ? rest : key, fromWire(field));
  }
  return value;
}

/**
 * The inverse of {@link tagged}. Returns `undefined` if the tag is unknown or its content is not
 * canonical.
 */
function untagged(tag: string, content: unknown): { readonly value: unknown } | undefined {
  if (tag === "undefined" && content === null) return { value: undefined };
  if (tag === "date" && typeof content === "number") {
    const value = new Date(content);
    return value.getTime() === content ? { value } : undefined;
  }
  if (tag === "float" && isBytes(content) && content.length === 8) {
    const value = new DataView(content.buffer, content.byteOffset).getFloat64(0);
    return Number.isFinite(value) && !Number.isSafeInteger(value) ? { value } : undefined;
  }
  return tag === "bigint" && typeof content === "string" ? bigintIn(content) : undefined;
}

function bigintIn(digits: string): { readonly value: bigint } | undefined {
  if (!/^(?:0|-?[1-9a-f][0-9a-f]*)$/.test(digits)) return undefined;
  const value = digits.startsWith("-") ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`);
  return fitsCborInteger(value, {}) ? undefined : { value };
}
