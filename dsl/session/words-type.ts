/**
 * Type level: the session notation cut into words. It is done over the whole of a notation, symbol
 * by symbol, and not letter by letter: the compiler finds the next symbol in one step.
 */
import type { LongFormType, Sign } from "./tree-type.ts";

/** `S` with one blank after each word and symbol, and none before the first. */
export type Words<S extends string> =
  SingleBlanks<` ${Signs<Brackets<Lines<S>>>} `> extends ` ${infer All}` ? All : never;

/** `S` with a dot after each label, and without the marks before a dot: `?` stands after `*`. */
export type Unmarked<S extends string> = ReplaceAll<
  ReplaceAll<`${S} . `, "? . ", " . ", "">,
  "* . ",
  " . ",
  ""
>;

type Lines<S extends string> = S extends `${string}${"\t" | "\r" | ","}${string}`
  ? ReplaceAll<
      ReplaceAll<ReplaceAll<ReplaceAll<S, "\n", " ", "">, "\t", " ", "">, "\r", " ", "">,
      ",",
      " , ",
      ""
    >
  : ReplaceAll<S, "\n", " ", "">;

type Brackets<S extends string> = ReplaceAll<
  ReplaceAll<ReplaceAll<ReplaceAll<S, "{", " { ", "">, "}", " } ", "">, "(", " ( ", "">,
  ")",
  " ) ",
  ""
>;

/** Bars last: those of blocks side by side are put together again. */
type Signs<S extends string> = ReplaceAll<
  ReplaceAll<ReplaceAll<ReplaceAll<S, ".", " . ", "">, "→", " → ", "">, "|", " | ", "">,
  " |  | ",
  " || ",
  ""
>;

/** `S` with `By` for each `Mark`: four of them at a time, for the compiler stops after 999 turns. */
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

/** One blank for many. */
type SingleBlanks<S extends string> = S extends `${infer A}        ${infer R}`
  ? SingleBlanks<`${A} ${R}`>
  : S extends `${infer A}  ${infer B}  ${infer C}  ${infer D}  ${infer E}  ${infer R}`
    ? SingleBlanks<`${A} ${B} ${C} ${D} ${E} ${R}`>
    : S extends `${infer A}  ${infer R}`
      ? SingleBlanks<`${A} ${R}`>
      : S;

/** What a step of a family says: it is a step of every member. */
export interface OfFamily<P> {
  readonly family: P;
}

/** What the long form `S` says, which is cut into words; "misread" where it cannot be read. */
export type ReadLongForm<S extends string> = S extends `${infer From} → ${infer To}`
  ? IsRole<To> extends true
    ? ReadAuthor<From, To>
    : "misread"
  : S extends `${string}:${string}`
    ? ReadPlayers<S, unknown>
    : ReadAuthor<S, unknown>;

type ReadAuthor<S extends string, To> = S extends `${infer Member}∈${infer Family}`
  ? IsName<Trim<Family>> extends true
    ? ReadMember<Trim<Member>, Trim<Family>, To>
    : "misread"
  : IsRole<S> extends true
    ? LongFormType<S, To, unknown, unknown>
    : S extends `${infer Member} in ${infer Family}`
      ? ReadAuthor<`${Member}∈${Family}`, To>
      : "misread";

type ReadMember<S extends string, Family extends string, To> =
  IsName<S> extends true
    ? OfFamily<LongFormType<Family, To, unknown, unknown>>
    : S extends `${infer Quorum extends "all" | "any"} ${infer Member}`
      ? IsName<Member> extends true
        ? OfFamily<LongFormType<Family, To, Quorum extends "all" ? "all" : 1, unknown>>
        : "misread"
      : "misread";

/** Role of the callee → role here, in pairs with a comma between. */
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

/** A small letter tells a role from a step: so braces after a label are not taken for a choice. */
type IsRole<W extends string> = W extends Uncapitalize<W> ? IsName<W> : false;

/** A colon and the sign of membership are not apart from their words. */
type Trim<S extends string> = S extends ` ${infer Rest}`
  ? Rest
  : S extends `${infer Rest} `
    ? Rest
    : S;
