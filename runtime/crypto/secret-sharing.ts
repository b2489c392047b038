/**
 * Secrets shared by a polynomial (Shamir: "How to share a secret", 1979) with commitments by which everybody can
 * check a share (Feldman, 1987), over ristretto255. Shares are numbered from 1; the secret is the value at 0. What
 * several dealers shared can be added up, each part with a weight: key generation adds them as they are, resharing
 * weighs the parts of a quorum.
 */
import type { RandomBytes } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { equalBytes } from "./hash.ts";
import {
  baseElement,
  isElement,
  isScalar,
  scalarFrom,
  scalars,
  sumOfProducts,
  times,
} from "./ristretto.ts";

/** Coefficients, the secret first. */
export type Polynomial = readonly bigint[];

/** What a share or a dealer's commitments count for in a sum. */
export interface Weighted<T> {
  readonly part: T;
  /** One where not given. */
  readonly weight?: bigint;
}

/** A random polynomial, of which `threshold` shares give the secret: `secret`, or a random one. */
export function drawPolynomial(
  threshold: number,
  random: RandomBytes,
  secret?: bigint,
): Polynomial {
  const drawn = Array.from({ length: threshold }, () => scalarFrom(random(64)));
  return secret === undefined ? drawn : [secret, ...drawn.slice(1)];
}

/** What everybody may know of a polynomial: each coefficient times the base element. */
export function commitmentsTo(polynomial: Polynomial): readonly Uint8Array[] {
  return polynomial.map((coefficient) => times(baseElement, coefficient));
}

/**
 * The share of a number: a scalar, 32 bytes little endian.
 *
 * @throws ProtocolError `InvalidInput` for a number below 1: at 0 lies the secret itself
 */
export function shareAt(polynomial: Polynomial, number: number): Uint8Array {
  if (number < 1) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "only a member of the key has a share",
      todo: "Deal the key to all who take part",
    });
  }
  const x = BigInt(number);
  const add = (sum: bigint, each: bigint): bigint => scalars.add(scalars.mul(sum, x), each);
  return scalars.toBytes(polynomial.reduceRight(add, scalars.ZERO));
}

/** What the share of a number is times the base element, by the commitments alone. */
export function verifyingShareAt(commitments: readonly Uint8Array[], number: number): Uint8Array {
  const powers = commitments.reduce<readonly bigint[]>(
    (all, _, k) => [...all, k === 0 ? scalars.ONE : scalars.mul(all[k - 1] ?? 0n, BigInt(number))],
    [],
  );
  return sumOfProducts(commitments, powers);
}

/** Whether bytes are the share of a number. A share of zero is none. */
export function isShareAt(
  commitments: readonly Uint8Array[],
  number: number,
  share: Uint8Array,
): boolean {
  if (!isScalar(share) || scalars.fromBytes(share) === scalars.ZERO) return false;
  const own = times(baseElement, scalars.fromBytes(share));
  return equalBytes(own, verifyingShareAt(commitments, number));
}

/** Adds up the shares of one number that several dealers gave. */
export function sumOfShares(shares: readonly Weighted<Uint8Array>[]): Uint8Array {
  const sum = shares.reduce(
    (total, { part, weight = scalars.ONE }) =>
      scalars.add(total, scalars.mul(weight, scalars.fromBytes(part))),
    scalars.ZERO,
  );
  return scalars.toBytes(sum);
}

/** Adds up the dealers' commitments: those to the polynomial on which the summed shares lie. */
export function sumOfCommitments(
  all: readonly Weighted<readonly Uint8Array[]>[],
): readonly Uint8Array[] {
  const weights = all.map(({ weight = scalars.ONE }) => weight);
  const [first] = all;
  return (first?.part ?? []).map((_, k) =>
    sumOfProducts(
      all.map(({ part }) => part[k] ?? new Uint8Array()),
      weights,
    ),
  );
}

/**
 * Refuses a sum that fewer shares would give than its commitments say. A dealer who cancels out what others have dealt
 * cannot deal shares of that: so look for who did that before.
 *
 * @throws ProtocolError `InvalidState`, which blames nobody
 */
export function requireDegree(commitments: readonly Uint8Array[]): void {
  if (commitments.every(isElement)) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: "the dealers' polynomials add up to one of a lower degree",
    todo: "Start again: with random polynomials this does not happen twice",
  });
}

/**
 * What the share of `number` counts for when a quorum gives the secret (Lagrange).
 *
 * @throws ProtocolError `InvalidInput` for a quorum with a number twice or out of range, or without `number`
 */
export function weightIn(quorum: readonly number[], number: number): bigint {
  const isNumber = (n: number): boolean => Number.isInteger(n) && n >= 1 && n <= 0xffff;
  const isWell = new Set(quorum).size === quorum.length && quorum.every(isNumber);
  if (!isWell || !quorum.includes(number)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the shares ${quorum.join(", ")} cannot be combined`,
      todo: "Pass distinct shares, numbered from 1",
    });
  }
  return quorum
    .filter((other) => other !== number)
    .reduce(
      (product, other) =>
        scalars.mul(
          product,
          scalars.div(BigInt(other), scalars.create(BigInt(other) - BigInt(number))),
        ),
      scalars.ONE,
    );
}
