/**
 * `list.map(change)`, for the path that every message takes. V8's optimized `map` returns another kind of array than its
 * unoptimized one, so each function that reads the result would be discarded and compiled again.
 */
export function mapped<T, U>(list: readonly T[], change: (item: T) => U): U[] {
  const results: U[] = [];
  for (const item of list) results.push(change(item));
  return results;
}
