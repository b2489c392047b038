/**
 * Shamir secret sharing ("How to share a secret", 1979) with Feldman commitments (1987), over
 * ristretto255. Shares are numbered from 1, and the secret is the polynomial's value at 0. Several
 * dealers' sharings can be added: unweighted in key generation, and with Lagrange coefficients in
 * resharing.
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

/** A polynomial's coefficients, lowest degree first. The constant term is the secret. */
export type Polynomial = readonly bigint[];

/** A share or a dealer's commitments, with its weight in a sum. */
export interface Weighted<T> {
  readonly part: T;
  /**
   * The scalar by which `part` is multiplied in the sum: a Lagrange coefficient in resharing.
   * Defaults to 1.
   */
  readonly weight?: bigint;
}

/**
 * Returns a random polynomial of degree `threshold - 1`. Its constant term is `secret`, or random
 * if that is omitted.
 */
export function drawPolynomial(
  threshold: number,
  random: RandomBytes,
  secret?: bigint,
): Polynomial {
  const drawn = Array.from({ length: threshold }, () => scalarFrom(random(64)));
  return secret === undefined ? drawn : [secret, ...drawn.slice(1)];
}

/** Returns a polynomial's Feldman commitments: each coefficient times the base element. */
export function commitmentsTo(polynomial: Polynomial): readonly Uint8Array[] {
  return polynomial.map((coefficient) => times(baseElement, coefficient));
}

/**
 * Evaluates the polynomial for share `number`. The result is a scalar, 32 bytes little endian.
 * @throws ProtocolError `InvalidInput` for a number below 1, because the value at 0 is the secret
 * itself
 */
export function shareAt(polynomial: Polynomial, number: number): Uint8Array {
  if (number < 1) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "only a member of the key has a share",
      todo: "Deal the key to every participant",
    });
  }
  const x = BigInt(number);
  const add = (sum: bigint, each: bigint): bigint => scalars.add(scalars.mul(sum, x), each);
  return scalars.toBytes(polynomial.reduceRight(add, scalars.ZERO));
}

/** Computes share `number` times the base element, from the commitments alone. */
export function verifyingShareAt(commitments: readonly Uint8Array[], number: number): Uint8Array {
  const powers = commitments.reduce<readonly bigint[]>(
    (all, _, k) => [...all, k === 0 ? scalars.ONE : scalars.mul(all[k - 1] ?? 0n, BigInt(number))],
    [],
  );
  return sumOfProducts(commitments, powers);
}

/** Verifies share `number` against the Feldman commitments. A zero share is invalid. */
export function isShareAt(
  commitments: readonly Uint8Array[],
  number: number,
  share: Uint8Array,
): boolean {
  if (!isScalar(share) || scalars.fromBytes(share) === scalars.ZERO) return false;
  const own = times(baseElement, scalars.fromBytes(share));
  return equalBytes(own, verifyingShareAt(commitments, number));
}

/** Returns the weighted sum of the shares that one member received from several dealers. */
export function sumOfShares(shares: readonly Weighted<Uint8Array>[]): Uint8Array {
  const sum = shares.reduce(
    (total, { part, weight = scalars.ONE }) =>
      scalars.add(total, scalars.mul(weight, scalars.fromBytes(part))),
    scalars.ZERO,
  );
  return scalars.toBytes(sum);
}

/**
 * Returns the weighted sum of the dealers' commitments, which commits to the polynomial of the
 * summed shares.
 */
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
 * Checks that no summed commitment is the identity, which could lower the threshold. Call it after
 * judging complaints: a dealer that cancels the others' coefficients cannot deal valid shares, and
 * is identified there.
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
 * Returns the Lagrange coefficient at 0 of share `number` within a quorum.
 * @throws ProtocolError `InvalidInput` for a quorum with a number twice or out of range, or without `number`
 */
export function weightIn(quorum: readonly number[], number: number): bigint {
  const isNumber = (n: number): boolean => Number.isInteger(n) && n >= 1 && n <= 0xffff;
  const areDistinctShares = new Set(quorum).size === quorum.length && quorum.every(isNumber);
  if (!areDistinctShares || !quorum.includes(number)) {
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
