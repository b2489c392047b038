/** Finds the fields that a schema marks as `secret`, and masks them in a value that the schema has not parsed. */
import { getOrMake } from "../get-or-make.ts";
import { isPlainObject } from "./plain.ts";
import { fieldOf, nodeOf } from "./schema-node.ts";
import type { Schema } from "./schema-node.ts";
import { REDACTED } from "./secret.ts";

/** The path of each secret field. An empty path is the whole value, and `*` matches any key. */
export type SecretFields = readonly (readonly string[])[];

/** Limits the search, because a lazy schema can produce new parts for ever. */
const MAX_PARTS = 1000;

const known = new WeakMap<Schema, SecretFields>();

/** Returns the paths of the schema's secret fields. The result is cached for each schema. */
export function secretFields(schema: Schema | undefined): SecretFields {
  return schema === undefined ? [] : getOrMake(known, schema, () => search(schema));
}

/**
 * Finds the paths of a schema's secret fields. If there are any, recursive and unexplored fields
 * count as secret too.
 */
function search(root: Schema): SecretFields {
  const found = Array<string[]>();
  const unexplored = Array<string[]>();
  // A work list that grows during the loop. `above` holds the enclosing schemas, to detect
  // recursion. `isInput` is false in a later stage of a pipe, whose fields need not match the
  // input's, so the path stops growing there.
  const parts = [{ schema: root, path: Array<string>(), above: Array<Schema>(), isInput: true }];
  for (const { schema, path, above, isInput } of parts) {
    const add = (part: Schema, keys: readonly string[], readsInput = isInput): void => {
      const at = isInput ? [...path, ...keys] : path;
      parts.push({ schema: part, path: at, above: [...above, schema], isInput: readsInput });
    };
    if (fieldOf(schema, "type") === "secret") found.push(path);
    else if (above.includes(schema) || parts.length > MAX_PARTS) unexplored.push(path);
    else {
      const { inner, options, fields, rest, stages } = nodeOf(schema);
      for (const part of [...inner, ...options]) add(part, []);
      for (const [key, part] of fields) add(part, [key]);
      if (rest !== undefined) add(rest, ["*"]);
      // A later stage of a pipe may take its secret from any field of the input.
      for (const [, stage] of stages) add(stage, [], false);
    }
  }
  return found.length === 0 ? [] : [...found, ...unexplored];
}

/**
 * Returns a copy with `[secret]` in place of each listed field. A class instance that holds such a
 * field is masked whole.
 */
export function withoutSecrets(value: unknown, fields: SecretFields): unknown {
  if (fields.length === 0 || value === undefined || value === null) return value;
  if (fields.some((path) => path.length === 0)) return REDACTED;
  const masked = (key: string, field: unknown): unknown =>
    withoutSecrets(
      field,
      fields.filter(([first]) => first === key || first === "*").map((path) => path.slice(1)),
    );
  if (Array.isArray(value)) return value.map((item, index) => masked(String(index), item));
  if (!isPlainObject(value)) return REDACTED;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, masked(key, field)]));
}
