/** Type level: what a session notation is made of. */

/** What kind of step a session expects next. */
export type Form =
  | "step"
  /** The first step of a branch: its decider sends it. */
  | "first"
  | "star"
  | "step?"
  | "star?"
  | "choice"
  | "rec"
  | "again"
  | "parallel"
  | "race"
  | "abort"
  | "end";

/** Type level: one step of a session; `Who` are its `LongFormType`, or `string` where it has none. */
export interface StepItem<Label extends string, F extends Form, Who, Event extends string> {
  readonly step: Label;
  readonly form: F;
  readonly who: Who;
  readonly event: Event;
}

/**
 * Type level: what the long form says of a step: who takes it, for whom, how many, and who plays
 * whom. What it does not say is `string` of the first, and `unknown` of the others.
 */
export interface LongFormType<By extends string, To, Count, Players> {
  readonly by: By;
  readonly to: To;
  readonly count: Count;
  readonly roles: Players;
}

/** Any long form. */
export type AnyLongForm = LongFormType<string, unknown, unknown, unknown>;

/** Type level: a step with parts, each a `ItemsPart`, in a snoc list. */
export interface CompositeItem<Label extends string, F extends Form, P> {
  readonly composite: Label;
  readonly form: F;
  readonly parts: P;
}

/** Type level: a branch, a block or a recursion's body, with the label that names it. */
export interface ItemsPart<Label extends string, Items> {
  readonly label: Label;
  readonly items: Items;
}

/** How a label is written tells its form. */
export type FormOf<W extends string> = W extends `${string}*`
  ? "star"
  : W extends `${string}?`
    ? W extends `${string}*?`
      ? "star?"
      : "step?"
    : "step";

export type WithoutMarks<W extends string> = W extends `${infer L}*`
  ? L
  : W extends `${infer L}?`
    ? L extends `${infer L2}*`
      ? L2
      : L
    : W;

export type Blank = " " | "\n" | "\t" | "\r";

export type Bracket = "{" | "(" | "|" | "→";

export type Sign = Bracket | "}" | ")" | "." | ",";
