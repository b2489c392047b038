/**
 * Lets the compiler check that a choreography's builder calls follow its session type, the outline
 * in text that its header declares. The text is turned into the states that `Chain`, the builder's
 * type, steps through. A state describes the next expected step, and its `next` is the following
 * state. In the first state of `"Ask . Reply"`, `send` accepts only the label `"Ask"`.
 * `parseSession` reads the same notation at run time:
 *
 * - `A . B`: sequence
 * - `A*`: a step of every member of a family
 * - `A?`: an optional step
 * - `{ A … | B … }`: a choice, with each branch named by its first label
 * - `rec X { … X … }`: a loop
 * - `( A … || B … )`: parallel blocks, or a race if `first` precedes them
 * - `abort`: aborts the session
 * - `A{p ∈ role}(Event)`, `A{role}`, `A{role → role}`, `A{calleeRole: role}`: the long form, which
 *   also names roles and events
 */
import type { Nil, Snoc } from "../model/global-type.ts";
import type { Misread, WrongVerb } from "./faults.ts";
import type {
  IfDecided,
  LabelFor,
  LongFormLabelFor,
  NeverMissing,
  WrongDecider,
} from "./label-type.ts";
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
 * The members of a state that follow from its step's label and its form `F`, the kind of step, such
 * as `"step"`, `"star?"` or `"choice"`. For each verb (a method of the chain, such as `send`), one
 * member is the type of that verb's label argument: `Label` if the verb fits, and otherwise an
 * error message. For `Vote*`, `star` is `"Vote"`, while `sent` says to use `collect` or
 * `distribute`. As an interface, it is computed once per step rather than in every compiler pass.
 */
interface LabelsByVerb<Label extends string, F extends Form> {
  readonly label: Label;
  readonly form: F;
  /**
   * `Label` if the step has no parts and is no jump, whatever its marks, and otherwise `never`. A
   * verb with that label continues the chain, even if it has reported a wrong mark.
   */
  readonly simple: F extends Marked ? Label : never;
  /** `simple` for `broadcast` and `send`, which can also begin a branch. */
  readonly message: F extends Marked | "first" ? Label : never;
  /** The label argument of `broadcast`. */
  readonly told: LabelFor<Label, F, "step" | "step?" | "first">;
  /** The label argument of `send`. */
  readonly sent: LabelFor<Label, F, "step" | "step?" | "first">;
  /** The label argument of `local`, `wait`, `check`, `acquire` and `release`. */
  readonly step: LabelFor<Label, F, "step">;
  /** The label argument of a `call` without `each`. */
  readonly called: LabelFor<Label, F, "step" | "step?">;
  /** The label argument of `collect`, and of a `call` with `each`. */
  readonly star: LabelFor<Label, F, "star" | "star?">;
  /** The label argument of `distribute`. */
  readonly dealt: LabelFor<Label, F, "star" | "star?">;
  readonly choice: LabelFor<Label, F, "choice">;
  readonly rec: LabelFor<Label, F, "rec">;
  readonly again: LabelFor<Label, F, "again">;
  readonly parallel: LabelFor<Label, F, "parallel" | "race">;
  readonly abort: LabelFor<Label, F, "abort">;
  /**
   * The type of the options `onTimeout` and `onAbort`: `"absent"` for an optional step, and
   * otherwise an error message.
   */
  readonly late: F extends `${string}?`
    ? "absent"
    : NeverMissing<F extends "star" ? `${Label}*` : Label>;
  /**
   * The step's label if it is optional, and otherwise `never`. An optional step's value can differ
   * between devices, so verbs add this label to the chain's `Views`, the values on which devices
   * need not agree.
   */
  readonly missing: F extends `${string}?` ? Label : never;
  /**
   * `"onTimeout"` if the step is optional, and otherwise `never`. A role's script must then have
   * that field.
   */
  readonly option: F extends `${string}?` ? "onTimeout" : never;
  /**
   * The type to add to the step's value: `undefined` if the step is optional, and otherwise
   * `never`.
   */
  readonly absence: F extends `${string}?` ? undefined : never;
  /** The options that a message step requires in this state. */
  readonly needs: NeedsOf<F>;
  /** The options that `collect` and `distribute` require at this point of the session type. */
  readonly counted: NeedsOf<F> | "atLeast";
  /**
   * The extra option that a `call` without `each` requires: `"onAbort"` if the step is optional,
   * and otherwise `never`.
   */
  readonly orAbort: F extends `${string}?` ? "onAbort" : never;
}

/** The forms that differ only in the marks `*` and `?`. */
type Marked = "step" | "step?" | "star" | "star?";

/** The options that every message step requires. */
type Needs = "by" | "within";

type NeedsOf<F extends Form> = Needs | (F extends `${string}?` ? "onTimeout" : never);

/**
 * The state that expects the plain step `L`. `Tail` holds the items after it, and `End` is the
 * state after those. `next` is evaluated lazily, so the compiler never compares the whole session
 * type at once. The members, which `LabelsByVerb` and `SessionRest` describe, are written out for
 * speed, since this is the most common state.
 * @tier internal
 */
export interface ExpectStep<in out L extends string, in out Tail, in out End> {
  readonly label: L;
  readonly form: "step";
  readonly simple: L;
  readonly message: L;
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

/**
 * The state that expects `L*`, a step of every member of a family. It is written out for speed,
 * like `ExpectStep`.
 * @tier internal
 */
export interface ExpectStar<in out L extends string, in out Tail, in out End> {
  readonly label: L;
  readonly form: "star";
  readonly simple: L;
  readonly message: L;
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
 * The general state that expects a step `Label` of form `F`, followed by `Tail` and then `End`.
 * `next` is evaluated lazily, so the compiler never compares the whole session type at once.
 * @tier internal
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

/**
 * The state that expects a step written in the long form `P`, which also constrains the step's verb
 * and roles.
 * @tier internal
 */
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
  readonly simple: F extends Marked ? IfDecided<Label, P> : never;
  readonly message: F extends Marked | "first" ? IfDecided<Label, P> : never;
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

/** The state that expects a choice, a loop or a parallel with the parts `P`. @tier internal */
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

/**
 * The state at the end of the session type. The compiler prints its `label` if the chain has an
 * extra step.
 * @tier internal
 */
export interface Ended extends LabelsByVerb<"no further step: the session type ends here", "end"> {
  readonly next: Ended;
  readonly by: string;
  readonly to: unknown;
  readonly roles: unknown;
  readonly event: string;
  readonly parts: Nil;
}

/** The state at the end of a branch, a block or a loop body. @tier internal */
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

/** Any state: the remainder of a session type. @tier internal */
export interface SessionRest extends LabelsByVerb<string, Form> {
  /** The remainder of the session type after this step. */
  readonly next: SessionRest;
  /** The role that must take the step, or `string` if the session type leaves it open. */
  readonly by: string;
  /** The receiver, if the session type names one for this step, or else `unknown`. */
  readonly to: unknown;
  /** The role mapping, if the session type gives one for this call, or else `unknown`. */
  readonly roles: unknown;
  /** The event name given in the step's long form in the session type, or `string`. */
  readonly event: string;
  /** The branches, blocks or loop body, as a list of `ItemsPart`. It is `Nil` for a simple step. */
  readonly parts: unknown;
}

/** The initial state of the session type `S`, which must be free of syntax errors. @tier internal */
export type ParseSession<S extends string> =
  ReadItems<S> extends infer Items
    ? Items extends Plain
      ? RestOf<`${S} . `, Ended>
      : Items extends Misread<string>
        ? Ended
        : RestOf<Forward<Items, Nil>, Ended>
    : never;

/** The error message for the session type `S`, or `never` if it is valid. @tier internal */
export type SessionFault<S extends string> =
  ReadItems<S> extends Misread<infer Sentence> ? Sentence : never;

/**
 * The initial state of the part named `L` among the parts `P`. Unless `By` is `string`, that role
 * must take the first step.
 * @tier internal
 */
export type PartRest<P, L, By extends string> =
  P extends Snoc<infer Init, ItemsPart<infer Name, infer Items>>
    ? L extends Name
      ? string extends By
        ? RestOf<Forward<Items, Nil>, PartEnded>
        : BranchRest<Forward<Items, Nil>, By>
      : PartRest<Init, L, By>
    : never;

/**
 * The initial state of a branch with the items `Items`, whose first step belongs to the decider
 * `By`.
 */
type BranchRest<Items, By extends string> =
  Items extends Cons<StepItem<infer L, infer F, infer Who, infer Event>, infer Tail>
    ? BranchRestOfStep<L, FirstForm<F>, Who, Event, Tail, By>
    : Items extends Cons<CompositeItem<infer L, infer F, infer P>, infer Tail>
      ? ExpectParts<L, F, P, Tail, PartEnded, By>
      : PartEnded;

/**
 * The state of a branch's first step. `Who` is the step's long form, or `string` if it has none.
 */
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

/**
 * Marks a plain step as the first of a branch, where only a message from the decider is allowed.
 */
type FirstForm<F extends Form> = F extends "step" ? "first" : F;

/**
 * Restricts the long form `P` of a branch's first step to the decider `By`, or marks it as
 * `WrongDecider` if it names another role.
 */
type DecidedBy<P extends AnyLongForm, By extends string> = By extends P["by"]
  ? LongFormType<By, P["to"], P["count"], P["roles"]>
  : LongFormType<P["by"], P["to"], P["count"], WrongDecider<By, P["by"]>>;

/** A type-level list with constant-time access to its first element. @tier internal */
export interface Cons<Head, Tail> {
  readonly head: Head;
  readonly tail: Tail;
}

/**
 * Reverses the `Snoc` list `Items` onto the `Cons` list `Done`, so that the first item can be read
 * first.
 */
type Forward<Items, Done> =
  Items extends Snoc<infer Init, infer Item> ? Forward<Init, Cons<Item, Done>> : Done;

/**
 * The state that expects the first of `Items`, or `End` if there are none. `Items` is a `Cons` list
 * or, on the fast path, unparsed text such as `"A . B* . "`.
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

/** The state of a parsed step. `Who` is the step's long form, or `string` if it has none. */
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
