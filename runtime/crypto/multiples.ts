/**
 * Several multiplications of one point that share its doublings, which are four fifths of a multiplication (Yao: "On
 * the evaluation of powers", 1976). A scalar is split into hexadecimal digits. Each power 16^i·P is added to the bucket
 * of digit i, and the result is the sum of the buckets, each times its digit. The point arithmetic is the library's.
 */

const RADIX = 16;
const DIGITS = 64;

interface Addable<P> {
  add(other: P): P;
  double(): P;
}

/** P, 16·P, 16²·P and so on: one for each digit of a scalar. */
export type Multiples<P> = readonly [P, ...P[]];

export function multiplesOf<P extends Addable<P>>(point: P): Multiples<P> {
  const multiples: [P, ...P[]] = [point];
  let last = point;
  while (multiples.length < DIGITS) {
    last = last.double().double().double().double();
    multiples.push(last);
  }
  return multiples;
}

/** The sum of the points, each times its scalar, which is below 2^256. Variable time: for public scalars only. */
export function publicSum<P extends Addable<P>>(
  zero: P,
  terms: readonly (readonly [Multiples<P>, bigint])[],
): P {
  const add = (a: P, b: P): P => (a === zero ? b : a.add(b));
  const buckets = Array.from({ length: RADIX }, () => zero);
  for (const [multiples, scalar] of terms) {
    for (const [at, multiple] of multiples.entries()) {
      const digit = Number((scalar >> BigInt(4 * at)) & 15n);
      if (digit !== 0) buckets[digit] = add(buckets[digit] ?? zero, multiple);
    }
  }
  // The bucket of digit d is in d of the running sums.
  let [running, sum] = [zero, zero];
  for (const bucket of buckets.slice(1).toReversed()) {
    running = add(running, bucket);
    sum = add(sum, running);
  }
  return sum;
}
