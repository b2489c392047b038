/**
 * Removes the fields that a schema strips from its input, so that they are not sent. Standard
 * Schema does not expose them, so a field counts as stripped if the output is the same without it.
 * This matters when a message holds the schema's input instead of its output (see `outgoing.ts`):
 * if an action returns `{ name, password }` for a schema with only `name`, the password must not
 * reach the ledger.
 *
 * That test is inconclusive if the output has hidden state, such as private fields or closures. A
 * field is then removed only if the validator never read it, and stays if the validator checks its
 * type.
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

/**
 * The largest group of fields that is also tried one field at a time. A larger group is only tried
 * as a whole, because a parse for each field would take quadratic time.
 */
export const MAX_SINGLE_TRIES = 32;

/** A probe value that passes no type check or coercion. */
const INVALID: unknown = Object.setPrototypeOf(() => undefined, null);

/**
 * Checks whether an input is still acceptable after fields that the validator read were removed
 * from it.
 */
type MayOmit = (input: unknown) => Task<boolean>;

/** A field of the input that the schema may strip. */
interface Field {
  readonly owner: Record<string, unknown>;
  readonly key: string;
  /** The field's path, with `*` for array indices and the keys of large records. */
  readonly path: readonly string[];
  /** True if the validator processed the owning object without reading this field. */
  readonly isUnread: boolean;
}

/**
 * Deletes from `input`, in place, the fields that do not affect the schema's `output`.
 * @param mayOmit confirms that the given input is acceptable, although it lacks fields that the
 * validator read
 * @returns the path of a field that may or may not be stripped. Sending it could leak it, and
 * removing it could lose it
 */
export function* removeStripped(
  schema: PayloadSchema<unknown>,
  input: unknown,
  output: unknown,
  mayOmit: MayOmit,
): Task<Path | undefined> {
  const experiments = new Experiments(schema, input, output, mayOmit);
  // If the schema's output differs even for the same input, removing fields can show nothing.
  if (!(yield* experiments.isSame())) return undefined;
  const { groups, arrays } = candidatesIn(input, output, yield* fieldReads(schema, input));
  for (const items of arrays) yield* experiments.truncate(items);
  yield* experiments.remove(groups.flat().filter(({ isUnread }) => isUnread));
  for (const group of groups) {
    const fields = group.filter(({ owner, key }) => Object.hasOwn(owner, key));
    if (yield* experiments.remove(fields)) continue;
    // In a union, one variant may strip a field that another one needs.
    if (fields.length > 1 && fields.length <= MAX_SINGLE_TRIES)
      for (const field of fields) yield* experiments.remove([field]);
  }
  return experiments.undecided;
}

interface Candidates {
  /**
   * The input's fields that the validator did not read or that differ in its output, grouped by
   * their path and by how it treated the object that holds them.
   */
  readonly groups: readonly (readonly Field[])[];
  /** Arrays from which the schema may have stripped trailing items. */
  readonly arrays: readonly unknown[][];
}

/**
 * Compares the input `root` with the schema's output `result`, and lists the parts that may have
 * been stripped.
 */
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
    // An object with no reads and no plain counterpart in the output may have been passed on whole,
    // so its fields do not count as unread.
    const isReadByField = reads !== undefined && (read.size > 0 || isPlainObject(output));
    const ownerSignature = [above, reads?.get(input), isPlainObject(output) && Object.keys(output)];
    const byKey = getOrMake(
      byOwner,
      JSON.stringify(ownerSignature),
      () => new Map<string, Field[]>(),
    );
    for (const key of keys) {
      const part = partOf(output, key);
      const isUnread = isReadByField && !read.has(key);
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

/** Experiments on a schema's input, and reverts each change that affects the output. */
class Experiments {
  /** The path of the first input field for which it is unclear whether the schema strips it. */
  undecided: Path | undefined;
  readonly #schema: PayloadSchema<unknown>;
  readonly #input: unknown;
  readonly #expected: string;
  readonly #outputHasHiddenState: boolean;
  readonly #mayOmit: MayOmit;

  constructor(schema: PayloadSchema<unknown>, input: unknown, output: unknown, mayOmit: MayOmit) {
    this.#mayOmit = mayOmit;
    this.#schema = schema;
    this.#input = input;
    this.#expected = canonicalText(output);
    this.#outputHasHiddenState = hasHiddenState(output);
  }

  /** Parses the input in its current state, and checks that the output is unchanged. */
  *isSame(): Task<boolean> {
    const parsed = yield* parseTask(this.#schema, mutableCopy(this.#input));
    return "value" in parsed && canonicalText(parsed.value) === this.#expected;
  }

  /**
   * Deletes the fields if the output stays the same without them, and returns true if it did. If
   * the output has hidden state, fields that the validator read always stay. If it also accepts
   * invalid values in them, they may be stripped or merely hidden, which sets `undecided`.
   */
  *remove(fields: readonly Field[]): Task<boolean> {
    if (fields.length === 0) return true;
    const before = new Map<Field["owner"], readonly (readonly [string, unknown])[]>();
    for (const { owner, key } of fields) {
      getOrMake(before, owner, () => Object.entries(owner));
      Reflect.deleteProperty(owner, key);
    }
    const isUnused = fields.every(({ isUnread }) => isUnread);
    if ((yield* this.isSame()) && (isUnused || (yield* this.#mayOmit(this.#input)))) {
      if (!this.#outputHasHiddenState || isUnused) return true;
      for (const { owner, key } of fields) setField(owner, key, INVALID);
      if (yield* this.isSame()) this.undecided ??= fields[0]?.path;
    }
    // Restore the keys in their original order, because a transform may depend on it.
    for (const [owner, entries] of before) {
      for (const [key, value] of entries) {
        Reflect.deleteProperty(owner, key);
        setField(owner, key, value);
      }
    }
    return false;
  }

  /** Removes the trailing items that a tuple's schema strips. */
  *truncate(items: unknown[]): Task<void> {
    // With hidden state, truncate only if the schema checks the first item, as a tuple does.
    // Otherwise all items may be part of that state.
    if (this.#outputHasHiddenState && (items.length === 0 || (yield* this.#ignores(items, 0))))
      return;
    while (items.length > 0) {
      if (this.#outputHasHiddenState && !(yield* this.#ignores(items, items.length - 1))) return;
      const last = items.pop();
      if (!(yield* this.isSame())) return void items.push(last);
    }
  }

  /**
   * Checks whether the output is unchanged when the item at `at` is replaced with an invalid value.
   */
  *#ignores(items: unknown[], at: number): Task<boolean> {
    const [item] = items.splice(at, 1, INVALID);
    const isSame = yield* this.isSame();
    items[at] = item;
    return isSame;
  }
}
