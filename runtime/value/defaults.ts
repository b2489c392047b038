/**
 * Copies a schema's defaults into its input before it is sent. Standard Schema does not expose
 * defaults, so they are found by parsing variants of the input.
 */
import type { PayloadSchema } from "../../dsl/model/event.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Task } from "../task.ts";
import { sameValue } from "./canonical.ts";
import { parseTask } from "./parse.ts";
import { MAX_DEPTH, isContainer, isPlainObject, mutableCopy, partOf, setField } from "./plain.ts";
import { MAX_SINGLE_TRIES } from "./stripped.ts";

/** A part of the input, and the part of the output at the same path. */
interface Pair {
  readonly input: unknown;
  readonly output: unknown;
}

/**
 * Adds to `input` the defaults that the schema chose for `output`, since another device might
 * choose others (a random id, the time).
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

interface Missing {
  readonly owner: Record<string, unknown>;
  readonly key: string;
  readonly path: readonly string[];
  readonly value: unknown;
  readonly restore: () => void;
}

type Placed = Pair & Pick<Missing, "path">;

/** Fields that only the output has, grouped by their path without array indices and the keys of large records. */
function missingFields(pairs: readonly Placed[]): readonly (readonly Missing[])[] {
  const missing = new Map<string, Missing[]>();
  const below = new Map<string, Placed[]>();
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
