/**
 * Prepares a schema's input for the wire, when its output cannot be parsed a second time. Standard Schema does not expose
 * defaults or stripped fields, so both are found by parsing variants of the input.
 */
import type { PayloadSchema } from "../../dsl/event.ts";
import { getOrMake } from "../event/get-or-make.ts";
import { canonicalText, sameValue } from "./canonical.ts";
import { parse } from "./parse.ts";
import { isPlainObject, mutableCopy, setField } from "./plain.ts";

/** Deeper values cannot be sent anyway. */
const MAX_DEPTH = 32;

/** A part of the input, and the part of the output at the same path. */
interface Pair {
  readonly input: unknown;
  readonly output: unknown;
}

/**
 * Adds the defaults that the schema chose for `output`, since another device might choose others (a random id, the
 * time), and removes everything that `output` does not depend on.
 *
 * @param canSend whether a default has an encoding
 */
export function minimalInput(
  schema: PayloadSchema<unknown>,
  { input: given, output }: Pair,
  canSend: (value: unknown) => boolean,
): unknown {
  const input = mutableCopy(given);
  const reparse = () => parse(schema, mutableCopy(input));
  const expected = canonicalText(output);
  const isSame = (): boolean => {
    const parsed = reparse();
    return "value" in parsed && canonicalText(parsed.value) === expected;
  };
  // Items of one array are tried together: a parse for each would take quadratic time.
  for (const fields of missingFields([{ input, output, path: [] }])) {
    if (!fields.every(({ value }) => canSend(value))) continue;
    for (const { owner, key, value } of fields) setField(owner, key, value);
    const parsed = reparse();
    const isDefault = ({ path, value }: Missing): boolean =>
      "value" in parsed && sameValue(path.reduce(partOf, parsed.value), value);
    if (!fields.every(isDefault)) for (const { restore } of fields) restore();
  }
  if (isSame()) prune([{ input, output }], isSame, 0);
  return input;
}

interface Missing {
  readonly owner: Record<string, unknown>;
  readonly key: string;
  readonly path: readonly string[];
  readonly value: unknown;
  readonly restore: () => void;
}

type Placed = Pair & Pick<Missing, "path">;

/** Fields that only the output has, grouped by their path without array indices. */
function missingFields(pairs: readonly Placed[]): readonly (readonly Missing[])[] {
  const missing = new Map<string, Missing[]>();
  const below = new Map<string, Placed[]>();
  for (const { input: owner, output, path: above } of pairs) {
    if (!isContainer(owner) || !isContainer(output) || above.length > MAX_DEPTH) continue;
    for (const [key, value] of Object.entries<unknown>({ ...output })) {
      const [input, path] = [partOf(owner, key), [...above, key]];
      if (input !== undefined) {
        append(below, Array.isArray(owner) ? "" : key, { input, output: value, path });
      } else if (isPlainObject(owner) && isPlainObject(output) && value !== undefined) {
        const restore = Object.hasOwn(owner, key)
          ? () => setField(owner, key, undefined)
          : () => void Reflect.deleteProperty(owner, key);
        append(missing, key, { owner, key, path, value, restore });
      }
    }
  }
  return [...missing.values(), ...[...below.values()].flatMap(missingFields)];
}

/** Prunes parts whose paths differ only in array indices. */
function prune(pairs: readonly Pair[], isSame: () => boolean, depth: number): void {
  const items: Pair[] = [];
  const byKey = new Map<string, Owned[]>();
  for (const { input, output } of depth > MAX_DEPTH ? [] : pairs) {
    if (sameValue(input, output)) continue;
    if (Array.isArray(input)) {
      if (!Array.isArray(output) || output.length < input.length) truncate(input, isSame);
      input.forEach((item: unknown, at) =>
        items.push({ input: item, output: partOf(output, `${at}`) }),
      );
    } else if (isPlainObject(input)) {
      for (const [key, field] of Object.entries(input)) {
        const pair = { owner: input, input: field, output: partOf(output, key) };
        if (!sameValue(field, pair.output)) append(byKey, key, pair);
      }
    }
  }
  if (items.length > 0) prune(items, isSame, depth + 1);
  for (const [key, fields] of byKey) {
    if (tryWithout(key, fields, isSame)) continue;
    // In a union, one variant may strip a field that another one needs.
    const needed = fields.filter(
      (field) => field.output !== undefined || !tryWithout(key, [field], isSame),
    );
    prune(needed, isSame, depth + 1);
  }
}

type Owned = Pair & Pick<Missing, "owner">;

/** Removes the field from its owners, unless that changes the output. */
function tryWithout(key: string, fields: readonly Owned[], isSame: () => boolean): boolean {
  const before = fields.map(({ owner }) => ({ owner, entries: Object.entries(owner) }));
  for (const { owner } of fields) Reflect.deleteProperty(owner, key);
  if (isSame()) return true;
  // A transform may depend on the order of keys.
  for (const { owner, entries } of before) {
    for (const [name, value] of entries) {
      Reflect.deleteProperty(owner, name);
      setField(owner, name, value);
    }
  }
  return false;
}

/** A tuple's schema may strip trailing items. */
function truncate(items: unknown[], isSame: () => boolean): void {
  while (items.length > 0) {
    const last = items.pop();
    if (!isSame()) return void items.push(last);
  }
}

function isContainer(value: unknown): value is object {
  return Array.isArray(value) || isPlainObject(value);
}

function partOf(value: unknown, key: string): unknown {
  return isContainer(value) && Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
}

function append<Item>(groups: Map<string, Item[]>, key: string, item: Item): void {
  getOrMake(groups, key, () => []).push(item);
}
