/** Type level: what may stand after a label, apart from it: its marks and its long form. */
import type { Snoc } from "../model/global-type.ts";
import type { Wrong } from "./faults.ts";
import type { AfterItem, AfterLastItem } from "./parse-type.ts";
import type { AnyLongForm, Form, Sign, StepItem } from "./tree-type.ts";
import type { OfFamily, ReadLongForm } from "./words-type.ts";

/** The long form says who: `Ask{app → server}`, `Commit{p ∈ participant}`, `Audit{chair: clerk}`. */
export type LongRole<
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = R extends `${infer Inner} } ${infer Tail}`
  ? WithLongForm<ReadLongForm<Inner>, Tail, Items, Seen, Bound, F>
  : Wrong<"noDot", "{">;

type WithLongForm<P, R extends string, Items, Seen extends string, Bound extends string, F> =
  Items extends Snoc<infer Init, StepItem<infer L, infer Fo, string, infer E>>
    ? P extends AnyLongForm
      ? AfterItem<R, Snoc<Init, StepItem<L, Fo, P, E>>, Seen, Bound, F>
      : P extends OfFamily<infer Q>
        ? AfterItem<R, Snoc<Init, StepItem<L, FormOfFamily<Fo>, Q, E>>, Seen, Bound, F>
        : Wrong<"noDot", "{">
    : Wrong<"noDot", "{">;

/** After `abort` or a way back, which nothing follows: `abort{role}` says who gives up. */
export type LongAbort<R extends string, Items, Seen extends string, Bound extends string, F> =
  Items extends Snoc<infer Init, StepItem<infer L, infer Fo, infer Who, infer E>>
    ? [Fo, string, R] extends ["abort", Who, `${infer Inner} } ${infer Tail}`]
      ? ReadLongForm<Inner> extends infer P extends AnyLongForm
        ? unknown extends P["to"] & P["roles"]
          ? AfterLastItem<Tail, Snoc<Init, StepItem<L, Fo, P, E>>, Seen, Bound, F>
          : Wrong<"unreached", L>
        : Wrong<"unreached", L>
      : Wrong<"unreached", L>
    : never;

type FormOfFamily<F> = F extends "step"
  ? "star"
  : F extends "step?"
    ? "star?"
    : F extends Form
      ? F
      : never;

/** The long form names the event: `Commit(RecordCommitment)`. */
export type LongEvent<
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = R extends `${infer Event} ) ${infer Tail}`
  ? WithEvent<IsEvent<Event>, Event, Tail, Items, Seen, Bound, F>
  : Wrong<"noDot", "(">;

/** One event, where none is there yet. */
type WithEvent<
  Is extends boolean,
  Event extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> = [Is, Items] extends [true, Snoc<infer Init, StepItem<infer L, infer Fo, infer By, infer E>>]
  ? string extends E
    ? AfterItem<R, Snoc<Init, StepItem<L, Fo, By, Event>>, Seen, Bound, F>
    : Wrong<"noDot", "(">
  : Wrong<"noDot", "(">;

export type IsEvent<W extends string> = W extends
  | ""
  | Sign
  | `${string}${" " | "*" | "?" | "∈"}${string}`
  ? false
  : true;

/** A star or a question mark that stands apart from its label. */
export type AfterMark<
  W extends string,
  R extends string,
  Items,
  Seen extends string,
  Bound extends string,
  F,
> =
  Items extends Snoc<infer Init, StepItem<infer L, infer Fo, infer By, infer E>>
    ? W extends "*"
      ? Fo extends "step"
        ? AfterItem<R, Snoc<Init, StepItem<L, "star", By, E>>, Seen, Bound, F>
        : Wrong<"unreadable", `${L} ${W}`>
      : Fo extends "step" | "star"
        ? AfterItem<R, Snoc<Init, StepItem<L, `${Fo}?`, By, E>>, Seen, Bound, F>
        : Wrong<"unreadable", `${L} ${W}`>
    : Wrong<"noDot", W>;
