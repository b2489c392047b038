import { hash } from "node:crypto";
import { serialize } from "node:v8";
import { boundedCache } from "../../runtime/bounded-cache.ts";

/**
 * Caches a pure function of plain data. Each caller gets its own copy of the result, which it may erase. The function
 * must be synchronous: a cached promise would settle sooner, and change the order of a seeded run.
 */
export function memoised<Given extends unknown[], Result>(
  compute: (...given: Given) => Result,
  size = 4096,
): (...given: Given) => Result {
  const cache = boundedCache<Result>(size);
  return (...given) =>
    copy(cache.getOrMake(hash("sha256", serialize(given)), () => copy(compute(...given))));
}

function copy<Value>(value: Value): Value {
  return Object.isFrozen(value) ? Object.freeze(structuredClone(value)) : structuredClone(value);
}
