/**
 * The transitions of the type-level session parser for the suffixes of a step: `{roles}` and
 * `(Event)`, which make its "long form", and a detached `*` or `?`. `R` is the remaining input, and
 * each type updates the last of `Items` and continues to parse. See `parse-type.ts` for the other
 * type parameters.
 */
import type { Snoc } from "../model/global-type.ts";
import type { Wrong } from "./faults.ts";
import type { AfterItem, AfterLastItem } from "./parse-type.ts";
import type { AnyLongForm, Form, Sign, StepItem } from "./tree-type.ts";
import type { OfFamily, ReadLongForm } from "./words-type.ts";

/**
 * Parses the roles of a long form, as in `Ask{app → server}`, `Commit{p ∈ participant}` or
 * `Audit{chair: clerk}`, and adds them to the last item.
 */
export type LongRole<
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = R extends `${infer Inner} } ${infer Tail}`
  ? WithLongForm<ReadLongForm<Inner>, Tail, Items, Seen, Bound, F>
  : Wrong<"noDot", "{">;

/**
 * Stores the parsed braces `P` in the last item. A form with `∈` also makes that item a `*` step.
 */
type WithLongForm<P, R extends string, Items, Seen extends string, Bound extends string, F> =
  Items extends Snoc<infer Init, StepItem<infer L, infer StepForm, string, infer E>>
    ? P extends AnyLongForm
      ? AfterItem<R, Snoc<Init, StepItem<L, StepForm, P, E>>, Seen, Bound, F>
      : P extends OfFamily<infer Q>
        ? AfterItem<R, Snoc<Init, StepItem<L, FormOfFamily<StepForm>, Q, E>>, Seen, Bound, F>
        : Wrong<"noDot", "{">
    : Wrong<"noDot", "{">;

/**
 * Parses a `{` after `abort` or a jump. Only `abort{role}`, which names the role that aborts, is
 * valid.
 */
export type LongAbort<R extends string, Items, Seen extends string, Bound extends string, F> =
  Items extends Snoc<infer Init, StepItem<infer L, infer StepForm, infer Who, infer E>>
    ? [StepForm, string, R] extends ["abort", Who, `${infer Inner} } ${infer Tail}`]
      ? ReadLongForm<Inner> extends infer P extends AnyLongForm
        ? unknown extends P["to"] & P["roles"]
          ? AfterLastItem<Tail, Snoc<Init, StepItem<L, StepForm, P, E>>, Seen, Bound, F>
          : Wrong<"unreached", L>
        : Wrong<"unreached", L>
      : Wrong<"unreached", L>
    : never;

/** The form `F` of a step with `*` added, as `p ∈ family` implies. */
type FormOfFamily<F> = F extends "step"
  ? "star"
  : F extends "step?"
    ? "star?"
    : F extends Form
      ? F
      : never;

/** Parses the event of a long form, as in `Commit(RecordCommitment)`. */
export type LongEvent<
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = R extends `${infer Event} ) ${infer Tail}`
  ? WithEvent<IsEvent<Event>, Event, Tail, Items, Seen, Bound, F>
  : Wrong<"noDotBeforeBlocks">;

/**
 * Adds the event name `Event` to the last item parsed from a session type. It is an error if the
 * name is invalid or the item already has an event.
 */
type WithEvent<
  IsValidName extends boolean,
  Event extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = [IsValidName, Items] extends [
  true,
  Snoc<infer Init, StepItem<infer L, infer StepForm, infer By, infer E>>,
]
  ? string extends E
    ? AfterItem<R, Snoc<Init, StepItem<L, StepForm, By, Event>>, Seen, Bound, F>
    : Wrong<"noDotBeforeBlocks">
  : Wrong<"noDotBeforeBlocks">;

/** `true` if the word `W` can be an event's name. */
export type IsEvent<W extends string> = W extends
  | ""
  | Sign
  | `${string}${" " | "*" | "?" | "∈"}${string}`
  ? false
  : true;

/** Applies a `*` or `?` that is separated from its label to the last item. */
export type AfterMark<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> =
  Items extends Snoc<infer Init, StepItem<infer L, infer StepForm, infer By, infer E>>
    ? W extends "*"
      ? StepForm extends "step"
        ? AfterItem<R, Snoc<Init, StepItem<L, "star", By, E>>, Seen, Bound, F>
        : Wrong<"unreadable", `${L} ${W}`>
      : StepForm extends "step" | "star"
        ? AfterItem<R, Snoc<Init, StepItem<L, `${StepForm}?`, By, E>>, Seen, Bound, F>
        : Wrong<"unreadable", `${L} ${W}`>
    : Wrong<"noDot", W>;
