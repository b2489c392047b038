/**
 * The group ristretto255 (RFC 9496), elements as their bytes: under plain signatures as in `hash.ts`.
 */
import { mulAddUnsafe } from "@noble/curves/abstract/curve.js";
import { ristretto255, ristretto255_hasher } from "@noble/curves/ed25519.js";
import { bytesToNumberLE } from "@noble/curves/utils.js";
import { toHex } from "./hash.ts";
import { boundedCache } from "./signature.ts";
import type { BoundedCache } from "./signature.ts";

const { Point } = ristretto255;

/** Integers modulo the order of the group, 2^252 + 27742317777372353535851937790883648493. */
export interface ScalarField {
  readonly BYTES: number;
  readonly ZERO: bigint;
  readonly ONE: bigint;
  /** Modulo the order. */
  create(value: bigint): bigint;
  isValid(value: bigint): boolean;
  add(a: bigint, b: bigint): bigint;
  sub(a: bigint, b: bigint): bigint;
  mul(a: bigint, b: bigint): bigint;
  div(a: bigint, b: bigint): bigint;
  toBytes(value: bigint): Uint8Array;
  /** @throws for what is not canonical, unless `unchecked` */
  fromBytes(bytes: Uint8Array, unchecked?: boolean): bigint;
}

export const scalars: ScalarField = Point.Fn;

/** The generator of the group. */
export const baseElement: Uint8Array = Point.BASE.toBytes();

/** A scalar out of bytes that are uniform: 48 of them and more leave no bias (RFC 9380, section 5). */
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

/** The element that the input is hashed to under the tag `domain`. */
export function hashToElement(input: Uint8Array, domain: Uint8Array): Uint8Array {
  return ristretto255_hasher.hashToCurve(input, { DST: domain }).toBytes();
}

/** For the library's table of a long-lived public key: it costs three multiplications, and saves three quarters of each. */
export const KEY_WINDOW = 4;

/** How many such tables are kept for each group. One takes about 100 kB. */
export const CACHED_KEYS = 132;

/** A decoded point of either group. It is the library's, under a plain signature. */
export interface Element {
  add(other: Element): Element;
  negate(): Element;
  /** In constant time. */
  multiply(scalar: bigint): Element;
  multiplyUnsafe(scalar: bigint): Element;
  precompute(window: number): Element;
  equals(other: Element): boolean;
  is0(): boolean;
  isTorsionFree(): boolean;
  toBytes(): Uint8Array;
}

/** The elements that one device has decoded in one session. Passing it changes no result. */
export type ElementMemo = BoundedCache<Element>;

/** Has room for the inputs of 64 devices. */
export function elementMemo(): ElementMemo {
  return boundedCache(256);
}

/** @throws unless the bytes are the canonical encoding of an element other than the identity */
export function elementOf(bytes: Uint8Array, memo?: ElementMemo): Element {
  if (memo !== undefined) return memo.getOrMake(toHex(bytes), () => elementOf(bytes));
  const point = Point.fromBytes(bytes);
  if (point.is0()) throw new RangeError("the element is the identity");
  return point;
}

/** Whether bytes are the canonical encoding of an element other than the identity. */
export function isElement(bytes: Uint8Array): boolean {
  try {
    elementOf(bytes);
    return true;
  } catch {
    return false;
  }
}

/** `scalar`, which can be secret and is not zero, times the element. */
export function times(element: Uint8Array, scalar: bigint): Uint8Array {
  const point = element === baseElement ? Point.BASE : Point.fromBytes(element);
  return point.multiply(scalar).toBytes();
}

/** The sum of the elements, each times its scalar. Variable time: for public scalars only. */
export function sumOfProducts(
  elements: readonly Uint8Array[],
  factors: readonly bigint[],
): Uint8Array {
  const points = elements.map((bytes) => Point.fromBytes(bytes));
  return sumOfPoints(points, factors).toBytes();
}

/** {@link sumOfProducts} of decoded elements. A small negative factor is as fast as a small positive one. */
export function sumOfPoints(points: readonly Element[], factors: readonly bigint[]): Element {
  const isNegative = factors.map((factor) => 2n * factor > Point.Fn.ORDER);
  const signed = points.map((point, at) => {
    if (!(point instanceof Point)) throw new TypeError("a point is not of ristretto255");
    return isNegative[at] === true ? point.negate() : point;
  });
  return mulAddUnsafe(
    Point,
    signed,
    factors.map((factor, at) => (isNegative[at] === true ? Point.Fn.neg(factor) : factor)),
  );
}
