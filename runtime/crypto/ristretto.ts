/**
 * The group ristretto255 (RFC 9496), with elements represented as bytes. As in `hash.ts`, the
 * library's types stay out of the signatures.
 */
import { mulAddUnsafe } from "@noble/curves/abstract/curve.js";
import { ristretto255, ristretto255_hasher } from "@noble/curves/ed25519.js";
import { bytesToNumberLE } from "@noble/curves/utils.js";

const { Point } = ristretto255;

/** Integers modulo the order of the group, 2^252 + 27742317777372353535851937790883648493. */
export interface ScalarField {
  readonly BYTES: number;
  readonly ZERO: bigint;
  readonly ONE: bigint;
  /** Reduces an integer modulo the group order. */
  create(value: bigint): bigint;
  isValid(value: bigint): boolean;
  add(a: bigint, b: bigint): bigint;
  sub(a: bigint, b: bigint): bigint;
  mul(a: bigint, b: bigint): bigint;
  div(a: bigint, b: bigint): bigint;
  toBytes(value: bigint): Uint8Array;
  /** @throws if the encoding is not canonical, unless `unchecked` is set */
  fromBytes(bytes: Uint8Array, unchecked?: boolean): bigint;
}

export const scalars: ScalarField = Point.Fn;

/** The generator of the group. */
export const baseElement: Uint8Array = Point.BASE.toBytes();

/**
 * Reduces uniformly random bytes to a scalar. With 48 bytes or more the bias is negligible (RFC
 * 9380, section 5).
 */
export function scalarFrom(uniform: Uint8Array): bigint {
  return scalars.create(bytesToNumberLE(uniform));
}

/** Whether bytes are the canonical encoding of a scalar. */
export function isScalar(bytes: Uint8Array): boolean {
  try {
    scalars.fromBytes(bytes);
    return true;
  } catch {
    return false;
  }
}

/** Hashes an input to a group element, with `domain` as the domain separation tag. */
export function hashToElement(input: Uint8Array, domain: Uint8Array): Uint8Array {
  return ristretto255_hasher.hashToCurve(input, { DST: domain }).toBytes();
}

/** Whether bytes are the canonical encoding of an element other than the identity. */
export function isElement(bytes: Uint8Array): boolean {
  try {
    return !Point.fromBytes(bytes).is0();
  } catch {
    return false;
  }
}

/** Multiplies an element by a nonzero scalar, which may be secret. */
export function times(element: Uint8Array, scalar: bigint): Uint8Array {
  const point = element === baseElement ? Point.BASE : Point.fromBytes(element);
  return point.multiply(scalar).toBytes();
}

/** The sum of the elements, each times its scalar. Variable time: for public scalars only. */
export function sumOfProducts(
  elements: readonly Uint8Array[],
  factors: readonly bigint[],
): Uint8Array {
  // Negating both makes a small negative factor as fast as a small positive one.
  const isNegative = factors.map((factor) => 2n * factor > Point.Fn.ORDER);
  const points = elements.map((bytes) => Point.fromBytes(bytes));
  return mulAddUnsafe(
    Point,
    points.map((point, at) => (isNegative[at] === true ? point.negate() : point)),
    factors.map((factor, at) => (isNegative[at] === true ? Point.Fn.neg(factor) : factor)),
  ).toBytes();
}
