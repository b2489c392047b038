/** Splits lists for messages of limited size. */

/**
 * Splits a list into batches of at most `maxItems` items and a total weight of at most `maxWeight`.
 * A heavier item gets a batch of its own.
 */
export function batches<T>(
  list: readonly T[],
  maxItems: number,
  maxWeight = Number.POSITIVE_INFINITY,
  weigh: (item: T) => number = () => 0,
): readonly T[][] {
  const all: T[][] = [];
  let weight = Number.POSITIVE_INFINITY;
  for (const item of list) {
    weight += weigh(item);
    const last = all.at(-1);
    if (last !== undefined && last.length < maxItems && weight <= maxWeight) last.push(item);
    else {
      all.push([item]);
      weight = weigh(item);
    }
  }
  return all;
}
