/** Splits lists for messages of limited size. */

/** The list, cut into parts of at most so many items that together weigh at most so much. */
export function batches<T>(
  list: readonly T[],
  most: number,
  heaviest = Number.POSITIVE_INFINITY,
  weigh: (item: T) => number = () => 0,
): readonly T[][] {
  const all: T[][] = [];
  let weight = Number.POSITIVE_INFINITY;
  for (const item of list) {
    weight += weigh(item);
    const last = all.at(-1);
    if (last !== undefined && last.length < most && weight <= heaviest) last.push(item);
    else {
      all.push([item]);
      weight = weigh(item);
    }
  }
  return all;
}
