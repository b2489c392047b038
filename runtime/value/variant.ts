/** Valibot's `variant` for flat options. Its own also handles nested variants, in code that each page would load. */
import * as v from "valibot";

type Option<Key extends string> = v.GenericSchema & {
  readonly entries: Readonly<Record<Key, { readonly literal: string }>>;
};

/** The option whose literal is the value's `key`. */
export function variant<const Key extends string, const Options extends readonly Option<Key>[]>(
  key: Key,
  options: Options,
): v.GenericSchema<v.InferInput<Options[number]>, v.InferOutput<Options[number]>>;
export function variant(key: string, options: readonly Option<string>[]): v.GenericSchema {
  const literals = options.map(({ entries }) => entries[key]?.literal ?? "");
  const refusal = v.object({ [key]: v.picklist(literals) });
  return v.lazy((input) => {
    const given: unknown = Reflect.get(new Object(input), key);
    return options.find((_, at) => literals[at] === given) ?? refusal;
  });
}
