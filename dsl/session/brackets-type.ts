/**
 * The bracket handling of the type-level session parser in `parse-type.ts`: its stack frames, and
 * the transitions at `|`, `||`, `}` and `)`. A session type is a choreography's outline in text, in
 * which `{ A | B }` is a choice, `( A || B )` has parallel blocks and `rec X { … }` is a loop. A
 * part is a branch, a parallel block or a loop body. `Wrong<…>` is a syntax error.
 *
 * `R` is the remaining input, `Items` the current sequence, `Seen` the labels in use, `Bound` the
 * enclosing loops, and `F` the top frame of the stack. `Last` is the part that has just ended, and
 * `Done` the list of finished parts. When a transition takes a frame apart, `Up` is the items
 * before its bracket, `B` the loops around it, and `Parent` the frame below.
 */
import type { Nil, Snoc } from "../model/global-type.ts";
import type { AllContinue, SomeContinue } from "./exits-type.ts";
import type { Wrong } from "./faults.ts";
import type { AfterItem, ParseItem } from "./parse-type.ts";
import type { CompositeItem, Form, ItemsPart, StepItem } from "./tree-type.ts";

/**
 * A frame of the parser's stack, for an unclosed choice, parallel or loop. `up` is the enclosing
 * frame.
 */
export interface OpenBracket<
  out Kind extends "choice" | "parallel" | "rec",
  out Called extends string,
  out Done,
  out Before extends string,
  out After extends string,
  out Items,
  out Bound extends string,
  out Up,
> {
  readonly kind: Kind;
  /** A loop's label, `"first"` for a race, and otherwise empty. */
  readonly name: Called;
  /** The branches or blocks parsed so far. */
  readonly done: Done;
  /** The labels seen before the bracket. `after` accumulates those seen in its finished parts. */
  readonly before: Before;
  readonly after: After;
  /** The items parsed before the bracket. `bound` holds the enclosing loops. */
  readonly items: Items;
  readonly bound: Bound;
  readonly up: Up;
}

/** The bottom of the parser's stack, where no bracket is open. */
export interface NoBracket {
  readonly kind: "top";
  readonly up: NoBracket;
}

type AnyOpenBracket<Kind extends "choice" | "parallel" | "rec"> = OpenBracket<
  Kind,
  string,
  unknown,
  string,
  string,
  unknown,
  string,
  unknown
>;

/**
 * Marks the loops in `Bound` as guarded (`"! X"` becomes `"X"`): a step has occurred in them, so a
 * jump back is allowed.
 */
export type Guarded<Bound extends string> = Bound extends `! ${infer X}` ? X : Bound;

/**
 * Marks the loops in `Bound` as blocked (`"X"` becomes `"|| X"`), because a parallel block cannot
 * jump to a loop outside it.
 */
export type Blocked<Bound extends string> = Bound extends `|| ${string}`
  ? Bound
  : `|| ${Guarded<Bound>}`;

/** The tokens that end a branch, a block or a loop body. */
export type PartEnd = "|" | "||" | "}" | ")";

/**
 * Handles the token `W` that ends a part: names the part after its first step, then starts the next
 * part or closes the bracket.
 */
export type AtPartEnd<W extends string, R extends string, Items, Seen extends string, F> =
  FirstLabel<Items> extends infer L extends string
    ? EndPart<W, R, ItemsPart<L, Items>, Seen, F>
    : never;

type EndPart<W extends string, R extends string, Last, Seen extends string, F> = W extends "|"
  ? NextBranch<R, Last, Seen, F>
  : W extends "||"
    ? NextBlock<R, Last, Seen, F>
    : W extends "}"
      ? EndBrace<R, Last, Seen, F>
      : EndParallel<R, Last, Seen, F>;

/**
 * Handles `|`: stores the finished branch, and parses the next with only the labels from before the
 * choice in use.
 */
type NextBranch<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<
    "choice",
    infer BracketName,
    infer Done,
    infer Before,
    infer After,
    infer Up,
    infer B,
    infer Parent
  >
    ? ParseItem<
        R,
        Nil,
        Before,
        B,
        OpenBracket<"choice", BracketName, Snoc<Done, Last>, Before, After | Seen, Up, B, Parent>
      >
    : F extends { readonly kind: "parallel"; readonly name: infer Name }
      ? Wrong<Name extends "first" ? "barInRace" : "barInParallel">
      : Wrong<"strayBar">;

/** Handles `||`: stores the finished block, and parses the next with all labels so far in use. */
type NextBlock<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<
    "parallel",
    infer BracketName,
    infer Done,
    infer Before,
    infer After,
    infer Up,
    infer B,
    infer Parent
  >
    ? ParseItem<
        R,
        Nil,
        Seen,
        Blocked<B>,
        OpenBracket<"parallel", BracketName, Snoc<Done, Last>, Before, After | Seen, Up, B, Parent>
      >
    : Wrong<"strayBars">;

/** Handles `}`, which closes a loop or a choice. */
type EndBrace<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<
    "rec",
    infer BracketName,
    Nil,
    string,
    string,
    infer Up,
    infer B,
    infer Parent
  >
    ? AfterComposite<
        SomeContinue<Snoc<Nil, Last>>,
        BracketName,
        R,
        Snoc<Up, CompositeItem<BracketName, "rec", Snoc<Nil, Last>>>,
        Seen,
        Guarded<B>,
        Parent
      >
    : F extends OpenBracket<
          "choice",
          string,
          infer Done,
          string,
          infer After,
          infer Up,
          infer B,
          infer Parent
        >
      ? CloseChoice<Snoc<Done, Last>, R, Up, Seen | After, B, Parent>
      : Wrong<"unopened", "}">;

type EndParallel<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<
    "parallel",
    infer BracketName,
    infer Done,
    string,
    string,
    infer Up,
    infer B,
    infer Parent
  >
    ? CloseParallel<
        BracketName extends "first" ? "race" : "parallel",
        Snoc<Done, Last>,
        R,
        Up,
        Seen,
        B,
        Parent
      >
    : Wrong<"unopened", ")">;

/**
 * Closes a choice, after checking that it has at least two branches and that their first labels
 * differ.
 */
type CloseChoice<Done, R extends string, Up, Seen extends string, Bound extends string, Parent> =
  Done extends Snoc<Nil, ItemsPart<infer L, unknown>>
    ? Wrong<"oneBranch", L>
    : [BranchFault<Done, never>] extends [never]
      ? JoinLabels<Done, " | "> extends infer L extends string
        ? AfterComposite<
            SomeContinue<Done>,
            L,
            R,
            Snoc<Up, CompositeItem<L, "choice", Done>>,
            Seen,
            Guarded<Bound>,
            Parent
          >
        : never
      : BranchFault<Done, never>;

/**
 * Closes a parallel, after checking that it has at least two blocks. The blocks share one `Seen`,
 * so their labels are already distinct.
 */
type CloseParallel<
  Kind extends Form,
  Done,
  R extends string,
  Up,
  Seen extends string,
  Bound extends string,
  Parent,
> =
  Done extends Snoc<Nil, ItemsPart<infer L, unknown>>
    ? Wrong<"oneBlock", L>
    : JoinLabels<Done, " || "> extends infer L extends string
      ? AfterComposite<
          Kind extends "race" ? SomeContinue<Done> : AllContinue<Done>,
          L,
          R,
          Snoc<Up, CompositeItem<L, Kind, Done>>,
          Seen,
          Guarded<Bound>,
          Parent
        >
      : never;

/**
 * Continues parsing after a closing bracket. If no path through the bracket reaches its end
 * (`CanContinue` is false), a further step is an error.
 */
type AfterComposite<
  CanContinue extends boolean,
  L extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  Parent,
> = CanContinue extends true
  ? AfterItem<R, Items, Seen, Bound, Parent>
  : R extends `${infer W} ${infer Rest}`
    ? W extends PartEnd
      ? AtPartEnd<W, Rest, Items, Seen, Parent>
      : Wrong<"dead", L>
    : Finish<Items, Parent>;

/** Handles the end of the input: `Items`, or an error if a bracket is still open. */
export type Finish<Items, F> =
  F extends AnyOpenBracket<infer Kind>
    ? Wrong<"unclosed", Kind extends "parallel" ? "(" : "{">
    : Items;

/**
 * An error if two branches start with the same label or one starts with a jump, and otherwise
 * `never`.
 */
type BranchFault<Done, Later extends string> =
  Done extends Snoc<infer Init, ItemsPart<infer L, infer Items>>
    ? L extends Later
      ? Wrong<"sameFirst", L>
      : StartsWithJump<Items> extends true
        ? Wrong<"startsAgain", L>
        : BranchFault<Init, Later | L>
    : never;

/** `true` if the first step of `Items` is a jump back to a loop. */
type StartsWithJump<Items> =
  FirstItem<Items> extends infer Head
    ? Head extends StepItem<string, "again", string, string>
      ? true
      : Head extends CompositeItem<string, Form, infer P>
        ? FirstItem<P> extends ItemsPart<string, infer Inner>
          ? StartsWithJump<Inner>
          : false
        : false
    : false;

/**
 * The label of a choice or a parallel: the first labels of its parts joined by `Bar`, as in
 * `"Accept | Reject"`.
 */
type JoinLabels<Done, Bar extends string, After extends string = ""> =
  Done extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? JoinLabels<Init, Bar, After extends "" ? L : `${L}${Bar}${After}`>
    : After;

/**
 * The label of the first step in `Items`, looking inside brackets. It names a branch or a block.
 */
type FirstLabel<Items> =
  FirstItem<Items> extends infer Head
    ? Head extends StepItem<infer L, Form, unknown, string>
      ? L
      : Head extends CompositeItem<string, Form, infer P>
        ? FirstItem<P> extends ItemsPart<infer L, unknown>
          ? L
          : ""
        : ""
    : "";

/** The first element of a snoc list. */
type FirstItem<List> =
  List extends Snoc<infer Init, infer Last> ? (Init extends Nil ? Last : FirstItem<Init>) : never;
