/** Type level: the brackets of a session notation that are open, and how each part of them is closed. */
import type { Nil, Snoc } from "../model/global-type.ts";
import type { AllGoOn, SomeGoOn } from "./exits-type.ts";
import type { Wrong } from "./faults.ts";
import type { AfterItem, ParseItem } from "./parse-type.ts";
import type { CompositeItem, Form, ItemsPart, StepItem } from "./tree-type.ts";

/** The bracket that is open: what it is of, its finished parts, and what stands around it. */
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
  readonly name: Called;
  /** Parts that are closed. */
  readonly done: Done;
  /** Labels on the path to this bracket, and those of all its parts. */
  readonly before: Before;
  readonly after: After;
  /** The items before the bracket, and the recursions around it. */
  readonly items: Items;
  readonly bound: Bound;
  readonly up: Up;
}

/** No bracket is open. */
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

/** A step was taken: going back is allowed. */
export type Guarded<Bound extends string> = Bound extends `! ${infer X}` ? X : Bound;

/** Within a block: going back to a recursion around is not. */
export type Blocked<Bound extends string> = Bound extends `|| ${string}`
  ? Bound
  : `|| ${Guarded<Bound>}`;

/** What ends a part. */
export type PartEnd = "|" | "||" | "}" | ")";

/** Its last part by the first label: that of its first step, however deep. */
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

type NextBranch<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<
    "choice",
    infer N,
    infer Done,
    infer Before,
    infer After,
    infer Up,
    infer B,
    infer U
  >
    ? ParseItem<
        R,
        Nil,
        Before,
        B,
        OpenBracket<"choice", N, Snoc<Done, Last>, Before, After | Seen, Up, B, U>
      >
    : Wrong<"strayBar">;

type NextBlock<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<
    "parallel",
    infer N,
    infer Done,
    infer Before,
    infer After,
    infer Up,
    infer B,
    infer U
  >
    ? ParseItem<
        R,
        Nil,
        Seen,
        Blocked<B>,
        OpenBracket<"parallel", N, Snoc<Done, Last>, Before, After | Seen, Up, B, U>
      >
    : Wrong<"strayBars">;

type EndBrace<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<"rec", infer N, Nil, string, string, infer Up, infer B, infer U>
    ? AfterComposite<
        SomeGoOn<Snoc<Nil, Last>>,
        N,
        R,
        Snoc<Up, CompositeItem<N, "rec", Snoc<Nil, Last>>>,
        Seen,
        Guarded<B>,
        U
      >
    : F extends OpenBracket<
          "choice",
          string,
          infer Done,
          string,
          infer After,
          infer Up,
          infer B,
          infer U
        >
      ? CloseChoice<Snoc<Done, Last>, R, Up, Seen | After, B, U>
      : Wrong<"unopened", "}">;

type EndParallel<R extends string, Last, Seen extends string, F> =
  F extends OpenBracket<"parallel", infer N, infer Done, string, string, infer Up, infer B, infer U>
    ? CloseParallel<N extends "first" ? "race" : "parallel", Snoc<Done, Last>, R, Up, Seen, B, U>
    : Wrong<"unopened", ")">;

/** At least two branches, named apart. */
type CloseChoice<Done, R extends string, Up, Seen extends string, Bound extends string, U> =
  Done extends Snoc<Nil, ItemsPart<infer L, unknown>>
    ? Wrong<"oneBranch", L>
    : [BranchFault<Done, never>] extends [never]
      ? JoinLabels<Done, " | "> extends infer L extends string
        ? AfterComposite<
            SomeGoOn<Done>,
            L,
            R,
            Snoc<Up, CompositeItem<L, "choice", Done>>,
            Seen,
            Guarded<Bound>,
            U
          >
        : never
      : BranchFault<Done, never>;

/** At least two blocks; all their labels are on one way, and so told apart. */
type CloseParallel<
  Kind extends Form,
  Done,
  R extends string,
  Up,
  Seen extends string,
  Bound extends string,
  U,
> =
  Done extends Snoc<Nil, ItemsPart<infer L, unknown>>
    ? Wrong<"oneBlock", L>
    : JoinLabels<Done, " || "> extends infer L extends string
      ? AfterComposite<
          Kind extends "race" ? SomeGoOn<Done> : AllGoOn<Done>,
          L,
          R,
          Snoc<Up, CompositeItem<L, Kind, Done>>,
          Seen,
          Guarded<Bound>,
          U
        >
      : never;

/** Something can follow only where some way leads to the end of what is before. */
type AfterComposite<
  On extends boolean,
  L extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  U,
> = On extends true
  ? AfterItem<R, Items, Seen, Bound, U>
  : R extends `${infer W} ${infer Rest}`
    ? W extends PartEnd
      ? AtPartEnd<W, Rest, Items, Seen, U>
      : Wrong<"dead", L>
    : Finish<Items, U>;

/** At the end of the notation every bracket is closed. */
export type Finish<Items, F> =
  F extends AnyOpenBracket<infer Kind>
    ? Wrong<"unclosed", Kind extends "parallel" ? "(" : "{">
    : Items;

/** What is wrong with the branches of a choice; `never` where nothing is. */
type BranchFault<Done, Later extends string> =
  Done extends Snoc<infer Init, ItemsPart<infer L, infer Items>>
    ? L extends Later
      ? Wrong<"sameFirst", L>
      : StartsBack<Items> extends true
        ? Wrong<"startsAgain", L>
        : BranchFault<Init, Later | L>
    : never;

/** Does the part begin by going back? */
type StartsBack<Items> =
  FirstItem<Items> extends infer Head
    ? Head extends StepItem<string, "again", string, string>
      ? true
      : Head extends CompositeItem<string, Form, infer P>
        ? FirstItem<P> extends ItemsPart<string, infer Inner>
          ? StartsBack<Inner>
          : false
        : false
    : false;

/** The first labels of the parts, joined: how a composite step is called. */
type JoinLabels<Done, Bar extends string, After extends string = ""> =
  Done extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? JoinLabels<Init, Bar, After extends "" ? L : `${L}${Bar}${After}`>
    : After;

/** The label that names a part: that of its first step, however deep. */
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
