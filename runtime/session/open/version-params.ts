/**
 * Adapts the params of an earlier version's session to the application's code for the current
 * version. If the current schema adds `currency` with the default `"EUR"`, the actions of an
 * earlier session with `{ amount: 5 }` get `{ amount: 5, currency: "EUR" }`.
 */
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import { detached } from "../../event/detached.ts";
import { parse } from "../../value/parse.ts";
import { isPlainObject, mutableCopy, partOf } from "../../value/plain.ts";
import { nodeOf } from "../../value/schema-node.ts";

/**
 * Adds the defaults of `schema` for the fields that the session's params lack.
 * @param schema the current version's schema
 * @param params the params as the session's own version parsed them
 * @param sent the params as their opener sent them, before any schema
 */
export function withCurrentDefaults(
  schema: PayloadSchema<unknown> | undefined,
  params: unknown,
  sent: unknown,
): unknown {
  if (schema === undefined) return params;
  return detached(fillMissing(params, parsedParts(schema, sent)));
}

/**
 * Returns the schema's output. If the schema has become stricter and rejects the value, it parses
 * each field that is still valid.
 */
function parsedParts(schema: PayloadSchema<unknown>, value: unknown): unknown {
  const parsed = parse(schema, mutableCopy(value));
  if ("value" in parsed) return parsed.value;
  const {
    fields,
    inner: [wrapped],
    rest,
  } = nodeOf(schema);
  if (wrapped !== undefined) return parsedParts(wrapped, value);
  if (Array.isArray(value)) return rest && value.map((item) => parsedParts(rest, item));
  if (!isPlainObject(value)) return undefined;
  return Object.fromEntries(
    [...fields].map(([key, field]) => [key, parsedParts(field, partOf(value, key))]),
  );
}

function fillMissing(own: unknown, current: unknown): unknown {
  if (own === undefined) return current;
  if (Array.isArray(own) && Array.isArray(current))
    return own.map((item, at) => fillMissing(item, current[at]));
  if (!isPlainObject(own) || !isPlainObject(current)) return own;
  const added = Object.entries(current).flatMap(([key, value]) =>
    value === undefined ? [] : [[key, fillMissing(partOf(own, key), value)] as const],
  );
  return { ...own, ...Object.fromEntries(added) };
}
