/**
 * Observes which fields of its input a validator reads. `stripped.ts` uses that to find the fields
 * that a schema ignores, so that they are not sent.
 */
import type { PayloadSchema } from "../../dsl/model/event.ts";
import type { Task } from "../task.ts";
import { parseTask } from "./parse.ts";
import { MAX_DEPTH, isPlainObject } from "./plain.ts";

/** For each plain object of an input, the keys that were read, in order and with repetitions. */
export type FieldReads = ReadonlyMap<object, readonly string[]>;

/**
 * Parses `input` through getters that record each read. Returns `undefined` if the validator
 * rejects objects with getters.
 */
export function* fieldReads(
  schema: PayloadSchema<unknown>,
  input: unknown,
): Task<FieldReads | undefined> {
  const reads = new Map<object, readonly string[]>();
  const watched = (part: unknown, depth: number): unknown => {
    if (depth > MAX_DEPTH) return part;
    if (Array.isArray(part)) return part.map((item: unknown) => watched(item, depth + 1));
    if (!isPlainObject(part)) return part;
    const keys: string[] = [];
    reads.set(part, keys);
    const copy = {};
    for (const key of Object.keys(part)) {
      let field: { readonly value: unknown } | undefined;
      const get = (): unknown => {
        keys.push(key);
        field ??= { value: watched(part[key], depth + 1) };
        return field.value;
      };
      const set = (value: unknown): void => void (field = { value });
      Object.defineProperty(copy, key, { get, set, enumerable: true, configurable: true });
    }
    return copy;
  };
  return "value" in (yield* parseTask(schema, watched(input, 0))) ? reads : undefined;
}
