/**
 * Writes a schema's defaults into its input before that is sent, so that a receiver evaluates no
 * default of its own, which could give another time or id. It walks the schema's structure, and so
 * also finds defaults that a transform later moves.
 *
 * Some defaults are outputs, which bypass parsing, such as Zod 4's `default` and `catch`. Receivers
 * parse everything that they get, so such a default is sent as an input that parses to it: for
 * example, a string for a Date.
 */
import { isSet } from "../../dsl/support/built-ins.ts";
import { settled } from "../task.ts";
import type { Task } from "../task.ts";
import { Describer } from "./exact.ts";
import { parseTask } from "./parse.ts";
import type { Parsed } from "./parse.ts";
import { MAX_DEPTH, isContainer, isPlainObject, mutableCopy, partOf } from "./plain.ts";
import { nodeOf } from "./schema-node.ts";
import type { Schema, SchemaNode } from "./schema-node.ts";

/** Checks whether a value can be encoded in a message. */
type CanSend = (value: unknown) => boolean;

/**
 * Returns a copy of `input` with its defaults filled in, or `input` itself if no sendable default
 * is missing.
 */
export function* fixDefaults(schema: Schema, input: unknown, canSend: CanSend): Task<unknown> {
  try {
    return yield* fillDefaults(schema, input, canSend, 0);
  } catch {
    // Leave the input unchanged: a default or a lazy schema may need arguments that only its
    // library has.
    return input;
  }
}

/**
 * Fills in the default of one schema, if `input` is missing or replaced by it, and then those of
 * its parts.
 */
function* fillDefaults(
  schema: Schema,
  input: unknown,
  canSend: CanSend,
  depth: number,
): Task<unknown> {
  if (depth > 8 * MAX_DEPTH) return input;
  const node = nodeOf(schema);
  const fillPart = (part: Schema, value: unknown): Task<unknown> =>
    fillDefaults(part, value, canSend, depth + 1);
  let value = input;
  if (value === undefined || value === null) {
    const parsed = yield* parseCopy(schema, value);
    if ("value" in parsed && parsed.value === value) return value;
    const isMissing = value === undefined || isNullable(schema);
    const defaultInput = isMissing ? yield* settled(node.defaultInput?.()) : undefined;
    if (defaultInput !== undefined && canSend(defaultInput)) value = defaultInput;
  }
  // If the schema without its fallback gives no value, the fallback output applies. Replace the
  // input with one that parses to that output.
  const { withoutDefault } = node;
  const bareResult = withoutDefault && (yield* parseCopy(withoutDefault, value));
  if (
    withoutDefault &&
    bareResult &&
    ("issue" in bareResult || value === undefined || bareResult.value === undefined)
  ) {
    const parsed = yield* parseCopy(schema, value);
    if ("issue" in parsed) return input;
    const found = yield* inputFor(withoutDefault, parsed.value, guessInputs(parsed.value), canSend);
    return found === undefined ? input : found.value;
  }
  return yield* fillParts(node, value, fillPart, canSend);
}

/**
 * Fills in the defaults inside a schema: in wrapped schemas, the matching variant of a union,
 * fields and items, and the later stages of a pipe.
 */
function* fillParts(
  { inner, options, fields, rest, stages }: SchemaNode,
  input: unknown,
  fillPart: (schema: Schema, value: unknown) => Task<unknown>,
  canSend: CanSend,
): Task<unknown> {
  let value = input;
  for (const schema of inner) value = yield* fillPart(schema, value);
  for (const schema of options) {
    if ("issue" in (yield* parseCopy(schema, value))) continue;
    value = yield* fillPart(schema, value);
    break;
  }
  if (isContainer(value)) {
    const changes: (readonly [string, unknown])[] = [];
    for (const key of new Set([...fields.keys(), ...Object.keys(value)])) {
      const schema = fields.get(key) ?? rest;
      const part = partOf(value, key);
      const next = schema === undefined ? part : yield* fillPart(schema, part);
      if (!Object.is(next, part)) changes.push([key, next]);
    }
    const changed = Object.fromEntries(changes);
    if (changes.length > 0)
      value = Array.isArray(value)
        ? Object.assign(value.slice(), changed)
        : { ...value, ...changed };
  }
  for (const [before, stage] of stages) {
    const parsed = yield* parseCopy(before, value);
    if ("issue" in parsed) break;
    const wanted = yield* fillPart(stage, parsed.value);
    if (Object.is(wanted, parsed.value)) continue;
    // A later stage added defaults, so find an input from which the earlier stages produce them.
    // First try the current input plus the added fields.
    const merged = isPlainObject(value) && isPlainObject(wanted) ? [{ ...wanted, ...value }] : [];
    const found = yield* inputFor(before, wanted, [...merged, ...guessInputs(wanted)], canSend);
    if (found !== undefined) ({ value } = found);
  }
  return value;
}

/** Detects Valibot's `nullable` and `nullish`, whose defaults also replace `null`. */
function isNullable(schema: Schema): boolean {
  return "type" in schema && String(schema.type).startsWith("null");
}

/**
 * Returns the first sendable candidate that parses to `output`. Returns `undefined` if there is
 * none, or if `output` has hidden state and so cannot be compared.
 */
function* inputFor(
  schema: Schema,
  output: unknown,
  candidates: readonly unknown[],
  canSend: CanSend,
): Task<{ readonly value: unknown } | undefined> {
  const describer = new Describer();
  const { text, isComplete } = describer.describe(output);
  for (const value of isComplete ? candidates : []) {
    if (value === undefined || !canSend(value)) continue;
    const parsed = yield* parseCopy(schema, value);
    if ("value" in parsed && describer.describe(parsed.value).text === text) return { value };
  }
  return undefined;
}

/**
 * Guesses the inputs from which common transforms would produce this output. The last two are a
 * Date's seconds and its day.
 */
function guessInputs(output: unknown): readonly unknown[] {
  const items = isSet(output) ? [...output] : output;
  const json = JSON.stringify(items ?? null, (_, part: unknown) =>
    typeof part === "bigint" ? `${part}` : part,
  );
  const number = Number(output);
  return [items, JSON.parse(json), json, String(items), number, number / 1000, json.slice(1, 11)];
}

function parseCopy(schema: Schema, value: unknown): Task<Parsed> {
  return parseTask(schema, mutableCopy(value));
}
