/**
 * The rules of threshold keys: which names a header can declare in `keys`, and which functions can
 * read them. The generator checks the reads. `KeysFault` is the compiler's version of `keysFault`.
 */
import { KEY_NAME, isBuiltInKey } from "../model/keys.ts";
import type { BUILT_IN_KEYS } from "../model/keys.ts";

export const keyRules = Object.freeze({
  AURA1840: {
    rule: "source",
    title: "The keys option lists distinct names of the application's own keys.",
    explanation:
      "Write a list of string literals. A name has at most 32 lower-case letters, digits and '-', " +
      "with a letter first. The keys sig, dkd and link are reserved, because a protocol that used " +
      "their shares could sign or derive keys without the consent that the built-in protocols ask for.",
  },
  AURA1841: {
    rule: "source",
    title: "Only a role's own actions read a key's share.",
    explanation:
      "A share is one device's secret. Steps at everyone, only, toOnly, until, a call's params, " +
      "durations and counts must give the same result on every device. An accept runs again in a " +
      "replay, when the key may have been reshared. Read the share in a payload, or in another " +
      "action of one role or family, and check messages against verifyingShare(author).",
  },
  AURA1842: {
    rule: "source",
    title: "A function reads only the keys that its header declares.",
    explanation:
      "A session has only the keys in its choreography's header, also if a caller has more. Add " +
      "the name to keys, or correct it.",
  },
} as const);

/** A mistake in the option `keys`. `index` is the position of the offending name, if there is one. */
interface KeysMistake {
  readonly what: string;
  readonly todo: string;
  readonly index?: number;
}

const keysNotAList: KeysMistake = {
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

/** Prints the header's option for the keys `names`. */
export function keysOption(names: readonly string[]): string {
  return `keys: [${names.map((name) => JSON.stringify(name)).join(", ")}]`;
}

function nameFault(name: string, earlier: readonly unknown[]): KeysMistake | undefined {
  if (!KEY_NAME.test(name)) {
    const todo = "Write at most 32 lower-case letters, digits and '-', with a letter first";
    return { what: `${JSON.stringify(name)} is not a key's name`, todo };
  }
  if (isBuiltInKey(name)) {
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
      : IsName<Name, Letters, []> extends true
        ? never
        : `'${Name}' is not a key's name: write at most 32 lower-case letters, digits and '-', with a letter first`;

/** Matches `Text` against `KEY_NAME`. `Allowed` has the characters that can follow those in `Read`. */
type IsName<Text, Allowed, Read extends readonly unknown[]> = Read["length"] extends 32
  ? false
  : Text extends `${infer First}${infer More}`
    ? Allowed extends `${string}${First}${string}`
      ? More extends ""
        ? true
        : IsName<More, `${Letters}0123456789-`, [...Read, First]>
      : false
    : false;

type Letters = "abcdefghijklmnopqrstuvwxyz";
