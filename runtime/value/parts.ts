/** Walks a value that a user's function has produced, without running its getters. */
import { isMap, isSet } from "../../dsl/support/built-ins.ts";
import { isContainer } from "./plain.ts";
import { MAX_VISITS, fieldsOf } from "./secret.ts";

/**
 * Yields a value and everything in it, including its primitive fields. Plain data can be stored or
 * sent, so all of it is visited. Behind class instances, the walk stops after `MAX_VISITS` objects.
 */
export function* partsOf(value: unknown): Generator<unknown, void> {
  const seen = new Set([value]);
  function* visit(part: unknown, add: (field: unknown) => void): Generator<unknown, void> {
    yield part;
    for (const [, field] of fieldsOf(part)) {
      if (typeof field !== "object") yield field;
      else if (!seen.has(field)) add(field);
    }
  }
  const opaque = new Set<unknown>();
  for (const part of seen) {
    if (isContainer(part) || isMap(part) || isSet(part))
      yield* visit(part, (field) => seen.add(field));
    else opaque.add(part);
  }
  const limit = opaque.size + MAX_VISITS;
  for (const part of opaque)
    yield* visit(part, (field) => opaque.size < limit && opaque.add(field));
}
