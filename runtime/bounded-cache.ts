/** A cache of bounded size that evicts the entries not used recently. */
export interface BoundedCache<V> {
  /** Returns the value cached under `key`, computing and caching it first if there is none. */
  readonly getOrMake: (key: string, make: () => V) => V;
}

/**
 * Creates an approximate LRU cache with two generations: when the young one is full, it replaces
 * the old one. Evicting single entries from a `Map` would be slower, because finding the oldest has
 * to skip all deleted ones.
 * @param capacity entries kept, at least 1
 */
export function boundedCache<V extends object | boolean>(capacity: number): BoundedCache<V> {
  const half = Math.ceil(capacity / 2);
  let young = new Map<string, V>();
  let old = new Map<string, V>();
  return {
    getOrMake: (key, make) => {
      const kept = young.get(key);
      if (kept !== undefined) return kept;
      const value = old.get(key) ?? make();
      if (young.size >= half) {
        old = young;
        young = new Map();
      }
      young.set(key, value);
      return value;
    },
  };
}
