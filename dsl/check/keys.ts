/**
 * The rules of threshold keys: which names a header can declare in `keys`, and that a caller declares
 * those of its callees. `KeysFault` is the compiler's version of `keysFault`.
 */
import { BUILT_IN_KEYS } from "../model/keys.ts";

const KEY_NAME = /^[a-z][a-z0-9-]{0,31}$/;

/** A mistake in the option `keys`. `index` is the position of the offending name, if there is one. */
interface KeysMistake {
  readonly what: string;
  readonly todo: string;
  readonly index?: number;
}

export const keysNotAList: KeysMistake = {
  what: "the option 'keys' is not a list of string literals",
  todo: 'Write the names in the header, as in keys: ["vault"]',
};

/** Returns the first mistake in the header's option `keys`, or `undefined` if it is valid. */
export function keysFault(keys: unknown): KeysMistake | undefined {
  if (!Array.isArray(keys)) return keysNotAList;
  const names: readonly unknown[] = Array.from(keys);
  if (names.length === 0)
    return { what: "the option 'keys' is empty", todo: "Name a key, or leave keys out" };
  for (const [index, name] of names.entries()) {
    const fault = typeof name === "string" ? nameFault(name, names.slice(0, index)) : keysNotAList;
    if (fault !== undefined) return { ...fault, index };
  }
  return undefined;
}

function nameFault(name: string, earlier: readonly unknown[]): KeysMistake | undefined {
  if (!KEY_NAME.test(name)) {
    const todo = "Write at most 32 lower-case letters, digits and '-', with a letter first";
    return { what: `${JSON.stringify(name)} is not a key's name`, todo };
  }
  if (BUILT_IN_KEYS.some((builtIn) => builtIn === name)) {
    const what = `the key '${name}' is reserved for the built-in protocols`;
    return { what, todo: "Name a key of your own" };
  }
  return earlier.includes(name)
    ? { what: `the key '${name}' is listed twice`, todo: "Remove one" }
    : undefined;
}

/** An error message if `Keys` is not a valid `keys` option, and otherwise `never`. */
export type KeysFault<Keys> = Keys extends readonly []
  ? "name a key, or leave keys out"
  : NamesFault<Keys, never>;

type NotAList = "write keys as a list of string literals, such as ['vault']";

type NamesFault<Keys, Earlier> = Keys extends readonly [infer Name extends string, ...infer More]
  ? [NameFault<Name, Earlier>] extends [never]
    ? NamesFault<More, Earlier | Name>
    : NameFault<Name, Earlier>
  : Keys extends readonly []
    ? never
    : NotAList;

type NameFault<Name extends string, Earlier> = string extends Name
  ? NotAList
  : Name extends (typeof BUILT_IN_KEYS)[number]
    ? `the key '${Name}' is reserved for the built-in protocols: name a key of your own`
    : Name extends Earlier
      ? `the key '${Name}' is listed twice: remove one`
      : IsName<Name, Letter, []> extends true
        ? never
        : `'${Name}' is not a key's name: write at most 32 lower-case letters, digits and '-', with a letter first`;

/** Matches `Text` against `KEY_NAME`. `Next` are the characters that can follow those in `Read`. */
type IsName<Text, Next, Read extends readonly unknown[]> = Read["length"] extends 32
  ? false
  : Text extends `${infer First}${infer More}`
    ? First extends Next
      ? More extends ""
        ? true
        : IsName<More, Letter | CharactersOf<"0123456789-">, [...Read, First]>
      : false
    : false;

type Letter = CharactersOf<"abcdefghijklmnopqrstuvwxyz">;

type CharactersOf<Text, Found = never> = Text extends `${infer First}${infer More}`
  ? CharactersOf<More, Found | First>
  : Found;
