/**
 * Removes the fields that a schema strips from its input. Standard Schema does not expose them, so a field counts as
 * stripped if the output is the same without it.
 *
 * That is no proof if the output has hidden state, such as private fields or closures. Then a field is removed only if
 * the validator never read it, and stays if the validator checks its type.
 */
import type { PayloadSchema } from "../../dsl/model/event.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Task } from "../task.ts";
import { canonicalText, hasHiddenState, sameValue } from "./canonical.ts";
import { fieldReads } from "./field-reads.ts";
import type { FieldReads } from "./field-reads.ts";
import { parseTask } from "./parse.ts";
import { MAX_DEPTH, isPlainObject, mutableCopy, partOf, setField } from "./plain.ts";
import type { Path } from "./plain.ts";

/** Above this number, similar fields are only tried together: a parse for each would take quadratic time. */
export const MAX_SINGLE_TRIES = 32;

/** Passes no type check or coercion. */
const INVALID: unknown = Object.setPrototypeOf(() => undefined, null);

type MayOmit = (input: unknown) => Task<boolean>;

interface Field {
  readonly owner: Record<string, unknown>;
  readonly key: string;
  /** With `*` for array indices and the keys of large records. */
  readonly path: readonly string[];
  /** The validator took the owner apart without reading this field. */
  readonly isUnread: boolean;
}

/**
 * Changes `input` in place.
 *
 * @param mayOmit whether fields that the validator read may be missing, as they are in this input
 * @returns the path of a field that may or may not be stripped. Sending it could leak it, and removing it could lose it
 */
export function* removeStripped(
  schema: PayloadSchema<unknown>,
  input: unknown,
  output: unknown,
  mayOmit: MayOmit,
): Task<Path | undefined> {
  const trials = new Trials(schema, input, output, mayOmit);
  if (!(yield* trials.isSame())) return undefined;
  const { groups, arrays } = candidatesIn(input, output, yield* fieldReads(schema, input));
  for (const items of arrays) yield* trials.truncate(items);
  yield* trials.remove(groups.flat().filter(({ isUnread }) => isUnread));
  for (const group of groups) {
    const fields = group.filter(({ owner, key }) => Object.hasOwn(owner, key));
    if (yield* trials.remove(fields)) continue;
    // In a union, one variant may strip a field that another one needs.
    if (fields.length > 1 && fields.length <= MAX_SINGLE_TRIES)
      for (const field of fields) yield* trials.remove([field]);
  }
  return trials.undecided;
}

interface Candidates {
  /** Fields that are unread or differ in the output, grouped by their path and by how the validator treated their owner. */
  readonly groups: readonly (readonly Field[])[];
  /** Arrays that may have lost trailing items. */
  readonly arrays: readonly unknown[][];
}

function candidatesIn(root: unknown, result: unknown, reads: FieldReads | undefined): Candidates {
  const byOwner = new Map<string, Map<string, Field[]>>();
  const arrays: unknown[][] = [];
  const visit = (input: unknown, output: unknown, above: readonly string[]): void => {
    if (above.length > MAX_DEPTH || sameValue(input, output)) return;
    if (Array.isArray(input)) {
      if (!Array.isArray(output) || output.length < input.length) arrays.push(input);
      input.forEach((item: unknown, at) => visit(item, partOf(output, `${at}`), [...above, "*"]));
    }
    if (!isPlainObject(input)) return;
    const keys = Object.keys(input);
    const read = new Set(reads?.get(input));
    const isTakenApart = reads !== undefined && (read.size > 0 || isPlainObject(output));
    const kind = [above, reads?.get(input), isPlainObject(output) && Object.keys(output)];
    const byKey = getOrMake(byOwner, JSON.stringify(kind), () => new Map<string, Field[]>());
    for (const key of keys) {
      const part = partOf(output, key);
      const isUnread = isTakenApart && !read.has(key);
      if (!isUnread && sameValue(input[key], part)) continue;
      const name = keys.length > MAX_SINGLE_TRIES && part !== undefined ? "*" : key;
      const field = { owner: input, key, path: [...above, name], isUnread };
      getOrMake(byKey, name, () => []).push(field);
      if (!isUnread) visit(input[key], part, field.path);
    }
  };
  visit(root, result, []);
  return { groups: [...byOwner.values()].flatMap((byKey) => [...byKey.values()]), arrays };
}

/** Changes the input, and undoes each change that affects the output. */
class Trials {
  undecided: Path | undefined;
  readonly #schema: PayloadSchema<unknown>;
  readonly #input: unknown;
  readonly #expected: string;
  readonly #isOpaque: boolean;
  readonly #mayOmit: MayOmit;

  constructor(schema: PayloadSchema<unknown>, input: unknown, output: unknown, mayOmit: MayOmit) {
    this.#mayOmit = mayOmit;
    this.#schema = schema;
    this.#input = input;
    this.#expected = canonicalText(output);
    this.#isOpaque = hasHiddenState(output);
  }

  *isSame(): Task<boolean> {
    const parsed = yield* parseTask(this.#schema, mutableCopy(this.#input));
    return "value" in parsed && canonicalText(parsed.value) === this.#expected;
  }

  /** Whether the fields were removed. */
  *remove(fields: readonly Field[]): Task<boolean> {
    if (fields.length === 0) return true;
    const before = new Map<Field["owner"], readonly (readonly [string, unknown])[]>();
    for (const { owner, key } of fields) {
      getOrMake(before, owner, () => Object.entries(owner));
      Reflect.deleteProperty(owner, key);
    }
    const isUnused = fields.every(({ isUnread }) => isUnread);
    if ((yield* this.isSame()) && (isUnused || (yield* this.#mayOmit(this.#input)))) {
      if (!this.#isOpaque || isUnused) return true;
      for (const { owner, key } of fields) setField(owner, key, INVALID);
      if (yield* this.isSame()) this.undecided ??= fields[0]?.path;
    }
    // A transform may depend on the order of keys.
    for (const [owner, entries] of before) {
      for (const [key, value] of entries) {
        Reflect.deleteProperty(owner, key);
        setField(owner, key, value);
      }
    }
    return false;
  }

  /** A tuple's schema may strip trailing items. */
  *truncate(items: unknown[]): Task<void> {
    // A tuple checks its first item. Without that, all items may be part of the hidden state.
    if (this.#isOpaque && (items.length === 0 || (yield* this.#ignores(items, 0)))) return;
    while (items.length > 0) {
      if (this.#isOpaque && !(yield* this.#ignores(items, items.length - 1))) return;
      const last = items.pop();
      if (!(yield* this.isSame())) return void items.push(last);
    }
  }

  *#ignores(items: unknown[], at: number): Task<boolean> {
    const [item] = items.splice(at, 1, INVALID);
    const isSame = yield* this.isSame();
    items[at] = item;
    return isSame;
  }
}
