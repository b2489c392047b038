/**
 * The syntax tree that the type-level session parser produces. `tree.ts` has the run-time
 * equivalent.
 */

/**
 * The kinds of item in a session type. `"star"` is a step of every member of a family, and `?`
 * marks an optional step. `"again"` jumps back to a loop, and `"end"` stands for the position after
 * the last item.
 * @tier internal
 */
export type Form =
  | "step"
  /** The first step of a branch, which the choice's decider must send. */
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

/**
 * One step of a session type. Its long form is the optional annotation after the label. `Who` is
 * the `LongFormType` of the roles in braces, or `string` without them, and `Event` is the event's
 * name in `Label(Event)`.
 * @tier internal
 */
export interface StepItem<Label extends string, F extends Form, Who, Event extends string> {
  readonly step: Label;
  readonly form: F;
  readonly who: Who;
  readonly event: Event;
}

/**
 * The contents of the braces in a step's long form, such as `Ask{app → server}`: the sender, the
 * receiver, the quorum, and a call's role mapping. An unspecified `By` is `string`, and the others
 * are `unknown`.
 * @tier internal
 */
export interface LongFormType<By extends string, To, Count, Players> {
  readonly by: By;
  readonly to: To;
  readonly count: Count;
  readonly roles: Players;
}

/** @tier internal */
export type AnyLongForm = LongFormType<string, unknown, unknown, unknown>;

/** A choice, loop or parallel. `P` is a `Snoc` list of `ItemsPart`. @tier internal */
export interface CompositeItem<Label extends string, F extends Form, P> {
  readonly composite: Label;
  readonly form: F;
  readonly parts: P;
}

/** A branch, a block or a loop body, with the label that names it. @tier internal */
export interface ItemsPart<Label extends string, Items> {
  readonly label: Label;
  readonly items: Items;
}

/** The `Form` given by a label's suffix: `FormOf<"A*?">` is `"star?"`. @tier internal */
export type FormOf<W extends string> = W extends `${string}*`
  ? "star"
  : W extends `${string}?`
    ? W extends `${string}*?`
      ? "star?"
      : "step?"
    : "step";

/**
 * A label without its trailing `*`, `?` or `*?`.
 * @tier internal
 */
export type WithoutMarks<W extends string> = W extends `${infer L}*`
  ? L
  : W extends `${infer L}?`
    ? L extends `${infer L2}*`
      ? L2
      : L
    : W;

/** @tier internal */
export type Blank = " " | "\n" | "\t" | "\r";

/**
 * The symbols that show that a session type is more than a simple sequence with dots.
 * @tier internal
 */
export type Bracket = "{" | "(" | "|" | "→";

/**
 * The notation's punctuation characters, other than the suffixes `*` and `?`.
 * @tier internal
 */
export type Sign = Bracket | "}" | ")" | "." | ",";
