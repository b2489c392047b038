/**
 * A parser for session types that runs in the type system, as a state machine over tokens. It turns
 * `"A . { B | C }"` into a list of the items of `tree-type.ts`. `parseSession` reports the same
 * errors in the same order. The state is `S` or `R` (the remaining input), `W` (the current token),
 * `Items` (the current sequence), `Seen` (the labels in use), `Bound` (the enclosing loops) and `F`
 * (the stack of open brackets).
 *
 * The compiler allows 999 tail-recursive instantiations, and each token takes several. So the
 * machine returns a `Pause` after each dot, and the trampoline `Run` resumes it.
 *
 * Each condition has its own alias, because the compiler evaluates an outer condition again
 * whenever it evaluates one nested in the true branch.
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
import type { MistakenKeyword, Wrong } from "./faults.ts";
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

/** The trampoline: resumes the parser after each `Pause` until it returns a result. */
type Run<State> =
  State extends Pause<infer R, infer Items, infer Seen, infer Bound, infer F>
    ? Run<ParseItem<R, Items, Seen, Bound, F>>
    : State;

/** The parser's suspended state after a dot. */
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
 * Parses the item at the start of the tokenized input `S`. A step in the full long form is matched
 * in one go, for speed.
 *
 * `Seen` holds the words that cannot be a new label: `A` for an earlier step, `X` and `rec X` for a
 * loop, "rec" and "abort". `Bound` holds the enclosing loops: `X` if a jump to it is allowed, `! X`
 * before its first step, and `|| X` inside a parallel block.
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

/**
 * The fast path of `ParseItem` for `L{…}(E)`, whose braces were parsed as `P`. If either suffix is
 * invalid, it parses `S` again word by word to find the error.
 */
type LongStep<
  P,
  IsValidEvent extends boolean,
  L extends string,
  E extends string,
  R extends string,
  S extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = IsValidEvent extends false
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
  : W extends Punctuation
    ? ParseBracket<W, R, Items, Seen, Bound, F>
    : Label<W, R, Items, Seen, Bound, F>;

/** Any punctuation token. */
type Punctuation = Sign | "||" | "*" | "?";

/**
 * Handles a word that is in `Seen`: a jump to a loop, the keyword `rec` or `abort`, or a duplicate
 * label.
 */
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

/** The error for a step whose label `L` is already in use. */
type SeenLabel<L extends string, Seen extends string> = `rec ${L}` extends Seen
  ? Wrong<"loopAsStep", L>
  : L extends "rec" | "abort"
    ? Wrong<"small", L>
    : Wrong<"twice", L>;

/** Handles a word that is not in `Seen`: the label of a new step, or the keyword `first`. */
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
      : Wrong<W extends MistakenKeyword ? "keyword" : "small", W>
    : AfterItem<R, Snoc<Items, StepItem<W, "step", string, string>>, Seen | W, Guarded<Bound>, F>;

/** Matches a word that contains `*` or `?`. */
type WithMark = `${string}*${string}` | `${string}?${string}`;

/** Parses a label of a session type that is not yet in use and ends in `*`, `?` or `*?`. */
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

/** Parses the name and the opening brace that follow `rec`. */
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

/** The error for an invalid or duplicate loop name `X`, or `never`. */
type RecNameFault<
  X extends string,
  Seen extends string,
  Bound extends string,
> = X extends Punctuation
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

/**
 * Parses the `(` that follows `first`. The frame is named `"first"`, which marks the parallel as a
 * race.
 */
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

/**
 * Handles punctuation at the start of an item: `{` opens a choice, `(` opens a parallel, and
 * anything else is an error.
 */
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

/**
 * Parses the token after a step: a dot or its synonym `→`, a suffix of the step, or the end of a
 * part.
 */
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

/** Parses the token after a jump or `abort`, where no further step may follow. */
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

/** Parses the session type `S` into a list of items, or a `Misread` with the error message. */
export type Parse<S extends string> =
  Words<S> extends infer W extends string
    ? Run<ParseItem<W, Nil, "rec" | "abort", never, NoBracket>>
    : never;

/**
 * `Parse` with a fast path. A valid sequence without brackets, such as `"A . B* . C"`, gives
 * `Plain`, and its states are then read directly from the text.
 */
export type ReadItems<S extends string> = S extends `${string}${Bracket}${string}`
  ? Parse<S>
  : ArePlain<Unmarked<S>, never> extends true
    ? Plain
    : Parse<S>;

/** The result of `ReadItems` for a session type that is a simple sequence. */
export interface Plain {
  readonly plain: true;
}

/**
 * `true` if `S` consists of distinct valid labels, each followed by `" . "`. It consumes two labels
 * per recursion.
 */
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

/** Matches the strings that are not simple labels, and so need the full parser. */
type NotPlain =
  | `${string}${Blank | Sign | "*" | "?"}${string}`
  | ""
  | "abort"
  | Uncapitalize<string>;
