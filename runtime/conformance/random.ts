/** Seeded random choices for the conformance suite, so that a failure can be reproduced. */
import { seededEntropy } from "../crypto/entropy.ts";

export interface Random {
  /** Returns an integer from 0 to `limit - 1`. */
  below(limit: number): number;
  /** Returns one of the arguments. */
  of<T>(first: T, ...rest: readonly T[]): T;
  /** Returns a shuffled copy. */
  shuffled<T>(items: readonly T[]): readonly T[];
}

const DRAW_BYTES = 4;

export function randomOf(seed: string | number, ...path: readonly string[]): Random {
  const draw = seededEntropy(seed, "ledger conformance", ...path);
  // Modulo bias does not matter here, because the limits are small.
  const below = (limit: number): number => {
    return new DataView(draw(DRAW_BYTES).slice().buffer).getUint32(0) % limit;
  };
  return {
    below,
    of: (first, ...rest) => rest[below(rest.length + 1) - 1] ?? first,
    shuffled: (items) =>
      items
        .map((item) => ({ item, key: below(2 ** 32) }))
        .sort((a, b) => a.key - b.key)
        .map(({ item }) => item),
  };
}
