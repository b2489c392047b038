/**
 * Copies a schema's defaults into its input before it is sent. Standard Schema does not expose
 * defaults, so they are found by parsing variants of the input. If `{ item: "tea" }` parses to
 * `{ item: "tea", id: "a7" }`, and the input with `id: "a7"` added parses to that id again, then
 * `id` is a default. It is sent, so that no receiver draws another id.
 */
import type { PayloadSchema } from "../../dsl/model/event.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Task } from "../task.ts";
import { sameValue } from "./canonical.ts";
import { parseTask } from "./parse.ts";
import { MAX_DEPTH, isContainer, isPlainObject, mutableCopy, partOf, setField } from "./plain.ts";
import { MAX_SINGLE_TRIES } from "./stripped.ts";

/** A part of a schema's input, and the part of its output at the same path. */
interface Pair {
  readonly input: unknown;
  readonly output: unknown;
}

/**
 * Adds to `input`, in place, the defaults that the schema chose for `output`, since another device
 * might choose others (a random id, the time). A field that only the output has counts as a default
 * if, once added to the input, it parses to the same value.
 * @param canSend checks whether a default value can be encoded
 */
export function* addDefaults(
  schema: PayloadSchema<unknown>,
  { input, output }: Pair,
  canSend: (value: unknown) => boolean,
): Task<void> {
  // Items of one array are tried together: a parse for each would take quadratic time.
  for (const fields of missingFields([{ input, output, path: [] }])) {
    if (!fields.every(({ value }) => canSend(value))) continue;
    for (const { owner, key, value } of fields) setField(owner, key, value);
    const parsed = yield* parseTask(schema, mutableCopy(input));
    const isDefault = ({ path, value }: Missing): boolean =>
      "value" in parsed && sameValue(path.reduce(partOf, parsed.value), value);
    if (!fields.every(isDefault)) for (const { restore } of fields) restore();
  }
}

/** A field that a schema's output has and its input lacks, and so may be a default. */
interface Missing {
  /** The object in the schema's input that lacks the field. */
  readonly owner: Record<string, unknown>;
  readonly key: string;
  readonly path: readonly string[];
  readonly value: unknown;
  /** Removes the field from the input again, if parsing with it did not confirm it as a default. */
  readonly restore: () => void;
}

type PairAtPath = Pair & Pick<Missing, "path">;

/**
 * Returns the fields that only the output has, in groups that are tried together. The same field in
 * all items of an array, or in all entries of a large record, forms one group.
 */
function missingFields(pairs: readonly PairAtPath[]): readonly (readonly Missing[])[] {
  const missing = new Map<string, Missing[]>();
  const below = new Map<string, PairAtPath[]>();
  for (const { input: owner, output, path: above } of pairs) {
    if (!isContainer(owner) || !isContainer(output) || above.length > MAX_DEPTH) continue;
    const isCollection = Array.isArray(owner) || Object.keys(owner).length > MAX_SINGLE_TRIES;
    for (const [key, value] of Object.entries<unknown>({ ...output })) {
      const input = partOf(owner, key);
      const path = [...above, key];
      if (input !== undefined) {
        append(below, isCollection ? "" : key, { input, output: value, path });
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

function append<Item>(groups: Map<string, Item[]>, key: string, item: Item): void {
  getOrMake(groups, key, () => []).push(item);
}
