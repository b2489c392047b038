/**
 * The session notation with its brackets, parsed by the TypeScript compiler: a machine over words.
 * The compiler takes 999 recursions in tail position, and a word is several: so the machine pauses
 * after each dot, and `Run` lets it go on. `parseSession` finds the same faults in the same order.
 *
 * Conditions stand side by side, each in an alias of its own: of a condition within the true branch
 * of another, the compiler asks the outer one again each time that it works the inner one out.
 */
import type { Nil, Snoc } from "../model/global-type.ts";
import type {
  AtPartEnd,
  Blocked,
  Finish,
  Guarded,
  NoBracket,
  OpenBracket,
  PartEnd,
} from "./brackets-type.ts";
import type { Wrong } from "./faults.ts";
import type { AfterMark, IsEvent, LongAbort, LongEvent, LongRole } from "./long-form-type.ts";
import type {
  AnyLongForm,
  Blank,
  Bracket,
  Form,
  FormOf,
  Sign,
  StepItem,
  WithoutMarks,
} from "./tree-type.ts";
import type { OfFamily, ReadLongForm, Unmarked, Words } from "./words-type.ts";

/** The machine from its start to its end. */
type Run<State> =
  State extends Pause<infer R, infer Items, infer Seen, infer Bound, infer F>
    ? Run<ParseItem<R, Items, Seen, Bound, F>>
    : State;

/** After a dot. */
interface Pause<
  out R extends string,
  out Items,
  out Seen extends string,
  out Bound extends string,
  out F,
> {
  readonly rest: R;
  readonly items: Items;
  readonly seen: Seen;
  readonly bound: Bound;
  readonly frame: F;
}

/**
 * `S`, which is cut into `Words`, begins with an item. Most are of the whole long form, which is read
 * at once.
 *
 * `Seen` are the words that are no label here any more: `A` of a step, `X` and `rec X` of a
 * recursion, "rec" and "abort". `Bound` are the recursions around: `! X` before any step of it,
 * `|| X` out of a block.
 */
export type ParseItem<
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `${infer L} { ${infer P} } ( ${infer E} ) ${infer R}`
  ? L extends Seen | `${string}${" " | "*" | "?"}${string}` | Uncapitalize<L>
    ? ParseItemByWord<S, Items, Seen, Bound, F>
    : LongStep<ReadLongForm<P>, IsEvent<E>, L, E, R, S, Items, Seen, Bound, F>
  : ParseItemByWord<S, Items, Seen, Bound, F>;

type LongStep<
  P,
  Is extends boolean,
  L extends string,
  E extends string,
  R extends string,
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = Is extends false
  ? ParseItemByWord<S, Items, Seen, Bound, F>
  : P extends AnyLongForm
    ? AfterItem<R, Snoc<Items, StepItem<L, "step", P, E>>, Seen | L, Guarded<Bound>, F>
    : P extends OfFamily<infer Q>
      ? AfterItem<R, Snoc<Items, StepItem<L, "star", Q, E>>, Seen | L, Guarded<Bound>, F>
      : ParseItemByWord<S, Items, Seen, Bound, F>;

type ParseItemByWord<
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `${infer W} ${infer R}`
  ? FirstWord<W, R, Items, Seen, Bound, F>
  : F extends NoBracket
    ? Wrong<"empty">
    : Finish<Items, F>;

type FirstWord<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = W extends Seen
  ? SeenWord<W, R, Items, Seen, Bound, F>
  : W extends Mark
    ? ParseBracket<W, R, Items, Seen, Bound, F>
    : Label<W, R, Items, Seen, Bound, F>;

/** What is not a word. */
type Mark = Sign | "||" | "*" | "?";

/** A way back, the start of a recursion, the end by giving up; or a label that stands there already. */
type SeenWord<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = W extends Bound
  ? AfterLastItem<R, Snoc<Items, StepItem<W, "again", string, string>>, Seen, Bound, F>
  : W extends "rec"
    ? ParseRec<R, Items, Seen, Bound, F>
    : W extends "abort"
      ? AfterLastItem<R, Snoc<Items, StepItem<"abort", "abort", string, string>>, Seen, Bound, F>
      : `! ${W}` extends Bound
        ? Wrong<"unguarded", W>
        : `|| ${W}` extends Bound
          ? Wrong<"outOfParallel", W>
          : SeenLabel<W, Seen>;

type SeenLabel<L extends string, Seen extends string> = `rec ${L}` extends Seen
  ? Wrong<"loopAsStep", L>
  : L extends "rec" | "abort"
    ? Wrong<"small", L>
    : Wrong<"twice", L>;

/** A step with a new label. */
type Label<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = W extends WithMark
  ? MarkedLabel<W, R, Items, Seen, Bound, F>
  : W extends Uncapitalize<W>
    ? W extends "first"
      ? ParseRace<R, Items, Seen, Bound, F>
      : Wrong<"small", W>
    : AfterItem<R, Snoc<Items, StepItem<W, "step", string, string>>, Seen | W, Guarded<Bound>, F>;

type WithMark = `${string}*${string}` | `${string}?${string}`;

/** The same, of a label with its marks. */
type MarkedLabel<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> =
  WithoutMarks<W> extends infer L extends string
    ? L extends Seen
      ? SeenLabel<L, Seen>
      : L extends ""
        ? Wrong<"empty">
        : L extends WithMark
          ? Wrong<"unreadable", W>
          : L extends Uncapitalize<L>
            ? Wrong<"small", L>
            : AfterItem<
                R,
                Snoc<Items, StepItem<L, FormOf<W>, string, string>>,
                Seen | L,
                Guarded<Bound>,
                F
              >
    : never;

/** After `rec`: its name, and the bracket of its body. */
type ParseRec<
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `${infer X} ${infer R}`
  ? RecNameFault<X, Seen, Bound> extends infer Found
    ? [Found] extends [never]
      ? ParseRecBody<X, R, Items, Seen, Bound, F>
      : Found
    : never
  : Wrong<"recursion", "rec">;

type RecNameFault<X extends string, Seen extends string, Bound extends string> = X extends Mark
  ? Wrong<"recursion", "rec">
  : X extends "rec" | "abort"
    ? Wrong<"recursion", `rec ${X}`>
    : X extends Seen
      ? X extends Bound
        ? Wrong<"shadowed", X>
        : `! ${X}` extends Bound
          ? Wrong<"shadowed", X>
          : `|| ${X}` extends Bound
            ? Wrong<"shadowed", X>
            : `rec ${X}` extends Seen
              ? Wrong<"twice", X>
              : Wrong<"loopAsStep", X>
      : X extends Uncapitalize<X> | WithMark
        ? Wrong<"recursion", `rec ${X}`>
        : never;

type ParseRecBody<
  X extends string,
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `{ ${infer R}`
  ? ParseItem<
      R,
      Nil,
      Seen | X | `rec ${X}`,
      Bound | `! ${X}`,
      OpenBracket<"rec", X, Nil, Seen, never, Items, Bound, F>
    >
  : Wrong<"recursion", `rec ${X}`>;

/** After `first`: the bracket of the blocks, which has that word as its name. */
type ParseRace<
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `( ${infer R}`
  ? ParseItem<
      R,
      Nil,
      Seen,
      Blocked<Bound>,
      OpenBracket<"parallel", "first", Nil, Seen, never, Items, Bound, F>
    >
  : Wrong<"race">;

/** A bracket. */
type ParseBracket<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = W extends "{"
  ? ParseItem<R, Nil, Seen, Bound, OpenBracket<"choice", "", Nil, Seen, never, Items, Bound, F>>
  : W extends "("
    ? ParseItem<
        R,
        Nil,
        Seen,
        Blocked<Bound>,
        OpenBracket<"parallel", "", Nil, Seen, never, Items, Bound, F>
      >
    : W extends PartEnd
      ? Wrong<"noStep", W>
      : Wrong<"empty">;

/** After a step: then, its long form or its marks, or the end of a part. */
export type AfterItem<
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `. ${infer R}`
  ? Pause<R, Items, Seen, Bound, F>
  : S extends `${infer W} ${infer R}`
    ? AfterItemWord<W, R, Items, Seen, Bound, F>
    : Finish<Items, F>;

type AfterItemWord<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = W extends PartEnd
  ? AtPartEnd<W, R, Items, Seen, F>
  : W extends "{"
    ? LongRole<R, Items, Seen, Bound, F>
    : W extends "("
      ? LongEvent<R, Items, Seen, Bound, F>
      : W extends "*" | "?"
        ? AfterMark<W, R, Items, Seen, Bound, F>
        : W extends "→"
          ? Pause<R, Items, Seen, Bound, F>
          : Wrong<"noDot", W>;

/** After a way back, or after `abort`. */
export type AfterLastItem<
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = S extends `${infer W} ${infer R}`
  ? W extends PartEnd
    ? AtPartEnd<W, R, Items, Seen, F>
    : W extends "{"
      ? LongAbort<R, Items, Seen, Bound, F>
      : Items extends Snoc<unknown, StepItem<infer X, Form, unknown, string>>
        ? Wrong<"unreached", X>
        : never
  : Finish<Items, F>;

/** The items of the notation `S`, or what is wrong with it. */
export type Parse<S extends string> =
  Words<S> extends infer W extends string
    ? Run<ParseItem<W, Nil, "rec" | "abort", never, NoBracket>>
    : never;

/**
 * The same; but labels only, split at " . ", as most notations are written, are `Plain`: a session
 * reads them step by step as they are written.
 */
export type ReadItems<S extends string> = S extends `${string}${Bracket}${string}`
  ? Parse<S>
  : ArePlain<Unmarked<S>, never> extends true
    ? Plain
    : Parse<S>;

export interface Plain {
  readonly plain: true;
}

/** Two labels at a time, each with a dot after it. */
type ArePlain<
  S extends string,
  Seen extends string,
> = S extends `${infer A} . ${infer B} . ${infer R}`
  ? A extends NotPlain | Seen | B
    ? false
    : B extends NotPlain | Seen
      ? false
      : ArePlain<R, Seen | A | B>
  : S extends `${infer A} . `
    ? A extends NotPlain | Seen
      ? false
      : true
    : true;

/** What is not a label, or needs more care. */
type NotPlain =
  | `${string}${Blank | Sign | "*" | "?"}${string}`
  | ""
  | "abort"
  | Uncapitalize<string>;
