/**
 * The tokenizer of the type-level session parser. It pads each kind of symbol with spaces across
 * the whole string, instead of scanning by character, because the compiler finds the next match in
 * a single step. The file also parses the braces of a step's long form, which names its roles, as
 * in `Ask{app → server}`.
 */
import type { LongFormType, Sign } from "./tree-type.ts";

/**
 * Normalizes `S` so that every token is followed by one space: `"A.{B|C}"` becomes
 * `"A . { B | C } "`.
 */
export type Words<S extends string> =
  CollapseSpaces<` ${PadSeparators<PadBrackets<FlattenLines<S>>>} `> extends ` ${infer All}`
    ? All
    : never;

/**
 * Appends a dot to `S` and strips `*` and `?` from its labels: `"A* . B?"` becomes `"A . B . "`.
 */
export type Unmarked<S extends string> = ReplaceAll<
  ReplaceAll<`${S} . `, "? . ", " . ", "">,
  "* . ",
  " . ",
  ""
>;

/** Replaces line breaks and tabs by spaces, and pads commas. */
type FlattenLines<S extends string> = S extends `${string}${"\t" | "\r" | ","}${string}`
  ? ReplaceAll<
      ReplaceAll<ReplaceAll<ReplaceAll<S, "\n", " ", "">, "\t", " ", "">, "\r", " ", "">,
      ",",
      " , ",
      ""
    >
  : ReplaceAll<S, "\n", " ", "">;

/** Pads braces and parentheses with spaces. */
type PadBrackets<S extends string> = ReplaceAll<
  ReplaceAll<ReplaceAll<ReplaceAll<S, "{", " { ", "">, "}", " } ", "">, "(", " ( ", "">,
  ")",
  " ) ",
  ""
>;

/**
 * Pads dots, arrows and bars with spaces. That splits `||` in two, so the last replacement joins it
 * again.
 */
type PadSeparators<S extends string> = ReplaceAll<
  ReplaceAll<ReplaceAll<ReplaceAll<S, ".", " . ", "">, "→", " → ", "">, "|", " | ", "">,
  " |  | ",
  " || ",
  ""
>;

/**
 * Replaces each `Mark` in `S` with `By`. It handles four matches per recursion, because the
 * compiler stops after 999.
 */
type ReplaceAll<
  S extends string,
  Mark extends string,
  By extends string,
  Done extends string,
> = S extends `${infer A}${Mark}${infer B}${Mark}${infer C}${Mark}${infer D}${Mark}${infer R}`
  ? ReplaceAll<R, Mark, By, `${Done}${A}${By}${B}${By}${C}${By}${D}${By}`>
  : ReplaceRest<S, Mark, By, Done>;

type ReplaceRest<
  S extends string,
  Mark extends string,
  By extends string,
  Done extends string,
> = S extends `${infer A}${Mark}${infer R}`
  ? ReplaceRest<R, Mark, By, `${Done}${A}${By}`>
  : `${Done}${S}`;

/** Collapses each run of spaces into one. */
type CollapseSpaces<S extends string> = S extends `${infer A}        ${infer R}`
  ? CollapseSpaces<`${A} ${R}`>
  : S extends `${infer A}  ${infer B}  ${infer C}  ${infer D}  ${infer E}  ${infer R}`
    ? CollapseSpaces<`${A} ${B} ${C} ${D} ${E} ${R}`>
    : S extends `${infer A}  ${infer R}`
      ? CollapseSpaces<`${A} ${R}`>
      : S;

/**
 * Wraps a long form `P` that ranges over a family (`p ∈ family`), which makes the step a `*` step.
 */
export interface OfFamily<P> {
  readonly family: P;
}

/**
 * Parses the tokenized contents `S` of a long form's braces into a `LongFormType`, or `"misread"`
 * if they are invalid.
 */
export type ReadLongForm<S extends string> = S extends `${infer From} → ${infer To}`
  ? IsRole<To> extends true
    ? ReadAuthor<From, To>
    : "misread"
  : S extends `${string}:${string}`
    ? ReadPlayers<S, unknown>
    : ReadAuthor<S, unknown>;

/**
 * Parses the sender in a long form, written `role` or `p ∈ family`. `To` is the receiver, or
 * `unknown`.
 */
type ReadAuthor<S extends string, To> = S extends `${infer Member}∈${infer Family}`
  ? IsName<Trim<Family>> extends true
    ? ReadMember<Trim<Member>, Trim<Family>, To>
    : "misread"
  : IsRole<S> extends true
    ? LongFormType<S, To, unknown, unknown>
    : S extends `${infer Member} in ${infer Family}`
      ? ReadAuthor<`${Member}∈${Family}`, To>
      : "misread";

/** Parses the text before `∈`: a variable, optionally after `all` or `any`. */
type ReadMember<S extends string, Family extends string, To> =
  IsName<S> extends true
    ? OfFamily<LongFormType<Family, To, unknown, unknown>>
    : S extends `${infer Quorum extends "all" | "any"} ${infer Member}`
      ? IsName<Member> extends true
        ? OfFamily<LongFormType<Family, To, Quorum extends "all" ? "all" : 1, unknown>>
        : "misread"
      : "misread";

/** Parses a call's role mapping, written `calleeRole: role, …`. */
type ReadPlayers<S extends string, Done> = S extends `${infer Pair} , ${infer Rest}`
  ? ReadPlayer<Pair, Done> extends infer Players
    ? Players extends "misread"
      ? Players
      : ReadPlayers<Rest, Players>
    : never
  : ReadPlayer<S, Done> extends infer Players
    ? Players extends "misread"
      ? Players
      : LongFormType<string, unknown, unknown, Players>
    : never;

type ReadPlayer<S extends string, Done> = S extends `${infer Played}:${infer By}`
  ? [IsName<Trim<Played>>, IsName<Trim<By>>] extends [true, true]
    ? Trim<Played> extends keyof Done
      ? "misread"
      : Done & { readonly [K in Trim<Played>]: Trim<By> }
    : "misread"
  : "misread";

type IsName<W extends string> = W extends
  | ""
  | Sign
  | `${string}${" " | "*" | "?" | "∈" | ":"}${string}`
  ? false
  : true;

/**
 * `true` if `W` is a name that starts in lower case. That distinguishes a long form's braces from a
 * choice, whose labels are capitalized.
 */
type IsRole<W extends string> = W extends Uncapitalize<W> ? IsName<W> : false;

/**
 * Strips a space from one end of `S`. The tokenizer does not pad `:` and `∈`, so the spaces around
 * them are optional.
 */
type Trim<S extends string> = S extends ` ${infer Rest}`
  ? Rest
  : S extends `${infer Rest} `
    ? Rest
    : S;
