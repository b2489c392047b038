/**
 * The session notation at the type level: what a session expects next. `parseSession` reads the same
 * notation by value.
 *
 * `A . B` then; `A*` every member of a family; `A?` may be missing; `{ A … | B … }` a choice, each
 * branch named by its first label; `rec X { … X … }` a recursion; `( A … || B … )` blocks side by
 * side, and with `first` before them a race; `abort` aborts the session; `A{p ∈ role}(Event)` the long form of a family's step, and
 * `A{role}`, `A{role → role}`, `A{calleeRole: role}` that of other steps.
 */
import type { Nil, Snoc } from "../model/global-type.ts";
import type { Misread, WrongVerb } from "./faults.ts";
import type { LabelFor, LongFormLabelFor, NeverMissing, WrongDecider } from "./label-type.ts";
import type { Plain, ReadItems } from "./parse-type.ts";
import type {
  AnyLongForm,
  CompositeItem,
  Form,
  FormOf,
  ItemsPart,
  LongFormType,
  StepItem,
  WithoutMarks,
} from "./tree-type.ts";

/**
 * What each kind of verb may be given as its label here: the label that is expected, or a sentence
 * that says what to write. Worked out once a step, whatever the number of passes of the compiler.
 */
interface LabelsByVerb<Label extends string, F extends Form> {
  readonly label: Label;
  readonly form: F;
  readonly told: LabelFor<Label, F, "step" | "step?" | "first">;
  readonly sent: LabelFor<Label, F, "step" | "step?" | "first">;
  readonly step: LabelFor<Label, F, "step">;
  readonly called: LabelFor<Label, F, "step" | "step?">;
  readonly star: LabelFor<Label, F, "star" | "star?">;
  readonly dealt: LabelFor<Label, F, "star" | "star?">;
  readonly choice: LabelFor<Label, F, "choice">;
  readonly rec: LabelFor<Label, F, "rec">;
  readonly again: LabelFor<Label, F, "again">;
  readonly parallel: LabelFor<Label, F, "parallel" | "race">;
  readonly abort: LabelFor<Label, F, "abort">;
  /** What the option `onTimeout` may be. */
  readonly late: F extends `${string}?`
    ? "absent"
    : NeverMissing<F extends "star" ? `${Label}*` : Label>;
  /** The label, where its value may be missing. */
  readonly missing: F extends `${string}?` ? Label : never;
  /** The option that says so, for the local script. */
  readonly option: F extends `${string}?` ? "onTimeout" : never;
  readonly absence: F extends `${string}?` ? undefined : never;
  /** The options that it needs: an event's, and of a call where it may be missing. */
  readonly needs: NeedsOf<F>;
  /** The same, of all that a quorum is waited for. */
  readonly counted: NeedsOf<F> | "atLeast";
  readonly orAbort: F extends `${string}?` ? "onAbort" : never;
}

/** The options that a step needs, whatever verb writes it. */
type Needs = "by" | "within";

type NeedsOf<F extends Form> = Needs | (F extends `${string}?` ? "onTimeout" : never);

/**
 * The session expects step `L` of one role next, and then what the items of `Tail` say. That is
 * worked out only when the chain comes to it: the compiler would compare the whole of it at once.
 * The commonest steps have their table written out, for the compiler looks up at every one.
 */
export interface ExpectStep<in out L extends string, in out Tail, in out End> {
  readonly label: L;
  readonly form: "step";
  readonly told: L;
  readonly sent: L;
  readonly step: L;
  readonly called: L;
  readonly star: WrongVerb<L, "step">;
  readonly dealt: WrongVerb<L, "step">;
  readonly choice: WrongVerb<L, "step">;
  readonly rec: WrongVerb<L, "step">;
  readonly again: WrongVerb<L, "step">;
  readonly parallel: WrongVerb<L, "step">;
  readonly abort: WrongVerb<L, "step">;
  readonly late: NeverMissing<L>;
  readonly missing: never;
  readonly option: never;
  readonly absence: never;
  readonly needs: Needs;
  readonly counted: Needs | "atLeast";
  readonly orAbort: never;
  readonly next: RestOf<Tail, End>;
  readonly by: string;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: Nil;
}

/** The same, of every member of a family. */
export interface ExpectStar<in out L extends string, in out Tail, in out End> {
  readonly label: L;
  readonly form: "star";
  readonly told: WrongVerb<L, "star">;
  readonly sent: WrongVerb<L, "star">;
  readonly step: WrongVerb<L, "star">;
  readonly called: WrongVerb<L, "star">;
  readonly star: L;
  readonly dealt: L;
  readonly choice: WrongVerb<L, "star">;
  readonly rec: WrongVerb<L, "star">;
  readonly again: WrongVerb<L, "star">;
  readonly parallel: WrongVerb<L, "star">;
  readonly abort: WrongVerb<L, "star">;
  readonly late: NeverMissing<`${L}*`>;
  readonly missing: never;
  readonly option: never;
  readonly absence: never;
  readonly needs: Needs;
  readonly counted: Needs | "atLeast";
  readonly orAbort: never;
  readonly next: RestOf<Tail, End>;
  readonly by: string;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: Nil;
}

/**
 * The session expects a step `Label` next, and then what the items of `Tail` say. That is worked out
 * only when the chain comes to it: the compiler would compare the whole of it at once.
 */
export interface Expect<
  in out Label extends string,
  in out F extends Form,
  in out Tail,
  in out End,
  in out By extends string,
  in out Event extends string,
> extends LabelsByVerb<Label, F> {
  readonly next: RestOf<Tail, End>;
  readonly by: By;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: Event;
  readonly parts: Nil;
}

/** The same, where the long form says who: each verb that says as much takes it. */
export interface ExpectLongForm<
  in out Label extends string,
  in out F extends Form,
  in out Tail,
  in out End,
  in out P extends AnyLongForm,
  in out Event extends string,
> {
  readonly label: Label;
  readonly form: F;
  readonly told: LongFormLabelFor<Label, F, "step" | "step?" | "first", P, "role">;
  readonly sent: LongFormLabelFor<Label, F, "step" | "step?" | "first", P, "role" | "receiver">;
  readonly step: LongFormLabelFor<Label, F, "step", P, "role" | "roles">;
  readonly called: LongFormLabelFor<Label, F, "step" | "step?", P, "roles">;
  readonly star: LongFormLabelFor<Label, F, "star" | "star?", P, "role">;
  readonly dealt: LongFormLabelFor<Label, F, "star" | "star?", P, "role" | "receiver">;
  readonly choice: WrongVerb<Label, F>;
  readonly rec: WrongVerb<Label, F>;
  readonly again: WrongVerb<Label, F>;
  readonly parallel: WrongVerb<Label, F>;
  readonly abort: LabelFor<Label, F, "abort">;
  readonly late: F extends `${string}?`
    ? "absent"
    : NeverMissing<F extends "star" ? `${Label}*` : Label>;
  readonly missing: F extends `${string}?` ? Label : never;
  readonly option: F extends `${string}?` ? "onTimeout" : never;
  readonly absence: F extends `${string}?` ? undefined : never;
  readonly needs: NeedsOf<F>;
  readonly counted: NeedsOf<F> | "atLeast";
  readonly orAbort: F extends `${string}?` ? "onAbort" : never;
  readonly next: RestOf<Tail, End>;
  readonly by: P["by"];
  readonly to: P["to"];
  readonly roles: P["roles"];
  readonly event: Event;
  readonly parts: Nil;
}

/** The session expects a choice, a recursion or blocks side by side, of these parts. */
export interface ExpectParts<
  in out Label extends string,
  in out F extends Form,
  in out P,
  in out Tail,
  in out End,
  in out By extends string,
> extends LabelsByVerb<Label, F> {
  readonly next: RestOf<Tail, End>;
  readonly by: By;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: P;
}

/** The session is at its end. Its `label` is what the compiler prints for a step too many. */
export interface Ended extends LabelsByVerb<"no further step: the session type ends here", "end"> {
  readonly next: Ended;
  readonly by: string;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: Nil;
}

/** A branch, a block or a recursion's body is at its end; what follows is outside of it. */
export interface PartEnded extends LabelsByVerb<
  "no further step: this branch of the session type ends here",
  "end"
> {
  readonly next: PartEnded;
  readonly by: string;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: Nil;
}

/** A session type, or what is left of it. */
export interface SessionRest extends LabelsByVerb<string, Form> {
  readonly next: SessionRest;
  readonly by: string;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: unknown;
}

/** The session type that the notation `S` denotes; `S` must be without fault. */
export type ParseSession<S extends string> =
  ReadItems<S> extends infer Items
    ? Items extends Plain
      ? RestOf<`${S} . `, Ended>
      : Items extends Misread<string>
        ? Ended
        : RestOf<Forward<Items, Nil>, Ended>
    : never;

/** What is wrong with the notation `S`, as a sentence; `never` where nothing is. */
export type SessionFault<S extends string> =
  ReadItems<S> extends Misread<infer Sentence> ? Sentence : never;

/** The part named `L` of a choice, a recursion or blocks; its first step is taken by `By`. */
export type PartRest<P, L, By extends string> =
  P extends Snoc<infer Init, ItemsPart<infer Name, infer Items>>
    ? L extends Name
      ? string extends By
        ? RestOf<Forward<Items, Nil>, PartEnded>
        : BranchRest<Forward<Items, Nil>, By>
      : PartRest<Init, L, By>
    : never;

/** What these items expect, the first of them of `By`. */
type BranchRest<Items, By extends string> =
  Items extends Cons<StepItem<infer L, infer F, infer Who, infer Event>, infer Tail>
    ? BranchRestOfStep<L, FirstForm<F>, Who, Event, Tail, By>
    : Items extends Cons<CompositeItem<infer L, infer F, infer P>, infer Tail>
      ? ExpectParts<L, F, P, Tail, PartEnded, By>
      : PartEnded;

type BranchRestOfStep<
  L extends string,
  F extends Form,
  Who,
  Event extends string,
  Tail,
  By extends string,
> = Who extends AnyLongForm
  ? ExpectLongForm<L, F, Tail, PartEnded, DecidedBy<Who, By>, Event>
  : Expect<L, F, Tail, PartEnded, By, Event>;

type FirstForm<F extends Form> = F extends "step" ? "first" : F;

/** The first step of a branch is of the one who decides; the session may say so, too. */
type DecidedBy<P extends AnyLongForm, By extends string> = By extends P["by"]
  ? LongFormType<By, P["to"], P["count"], P["roles"]>
  : LongFormType<P["by"], P["to"], P["count"], WrongDecider<By, P["by"]>>;

/** A list whose first element is at hand. */
export interface Cons<Head, Tail> {
  readonly head: Head;
  readonly tail: Tail;
}

type Forward<Items, Done> =
  Items extends Snoc<infer Init, infer Item> ? Forward<Init, Cons<Item, Done>> : Done;

/**
 * What a session of these items expects, or of labels as they are written, each with a dot after it;
 * and then `End`.
 */
type RestOf<Items, End> = Items extends `${infer Label} . ${infer Tail}`
  ? Label extends `${infer L}*`
    ? ExpectStar<L, Tail, End>
    : Label extends `${string}?`
      ? Expect<WithoutMarks<Label>, FormOf<Label>, Tail, End, string, string>
      : ExpectStep<Label, Tail, End>
  : Items extends Cons<StepItem<infer L, infer F, infer Who, infer Event>, infer Tail>
    ? RestOfStep<L, F, Who, Event, Tail, End>
    : Items extends Cons<CompositeItem<infer L, infer F, infer P>, infer Tail>
      ? ExpectParts<L, F, P, Tail, End, string>
      : End;

type RestOfStep<
  L extends string,
  F extends Form,
  Who,
  Event extends string,
  Tail,
  End,
> = Who extends AnyLongForm
  ? ExpectLongForm<L, F, Tail, End, Who, Event>
  : Expect<L, F, Tail, End, string, Event>;
