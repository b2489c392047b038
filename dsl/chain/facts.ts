/** What a step makes known, to whom, and how far the devices agree on it. */
import type { Agreed, Collected, View } from "../model/action.ts";
import type { AnyEvent, EventType, NoPayload, PayloadOf, PayloadSchema } from "../model/event.ts";
import type { AnyFacts, DeclaredAround, Fact, HeadType, OfPin } from "../model/global-type.ts";
import type { Everyone } from "../model/role.ts";
import type { ResultLabel } from "../model/secret.ts";
import type { Ended, SessionRest } from "../session/expect-type.ts";
import type { MessageVerb, OptionNames, OwnContext } from "./options.ts";

/** The roles that compute a `local` step placed at `At`. */
export type PlacedAt<H extends HeadType, At extends string> = At extends Everyone ? H["all"] : At;

/** Those of `Told`; and everyone, where all roles are told. */
export type Audience<H extends HeadType, Told extends string> = [H["roles"]] extends [Told]
  ? H["all"]
  : Told;

/** The label of a value that each member of a family computes for itself; all else is one value. */
export type OwnValueLabel<H extends HeadType, At extends string, L> = At extends H["families"]
  ? L
  : never;

export type AgreedOrView<T, IsView> = [IsView] extends [never] ? Agreed<T> : View<T>;

/** What an event makes known. The payload's type is worked out where it is used, not at each step. */
export type EventFact<To extends string, L extends string, E extends AnyEvent, Absence> = {
  readonly [R in To]: { readonly [K in L]: AwaitedValue<PayloadOf<E>, Absence> };
};

/** What the broadcast of one member makes known. With `failover`, devices agree on its absence too. */
export type MemberFact<
  To extends string,
  L extends string,
  E extends AnyEvent,
  Absence,
  Given,
> = "failover" extends Given
  ? Fact<To, L, Agreed<PayloadOf<E>> | Absence>
  : EventFact<To, L, E, Absence>;

/** The views that such a broadcast adds. `Missing` is its label, if it is optional. */
export type MemberViews<Missing extends string, Given> = "failover" extends Given
  ? never
  : Missing extends unknown
    ? Missing | LacksFailover
    : never;

/** Among the views, it marks that `failover` would make one of them agreed. No label looks like it. */
type LacksFailover = "~failover";

/** The value of a `send` at the members of a family that get no event. */
export type Unaddressed<By, To, Given> = "toOnly" extends Given
  ? undefined
  : By extends To
    ? undefined
    : never;

/** A single device that sends to one member knows what it sent. To a whole family it sends many values. */
export type SenderFact<H extends HeadType, By, L extends string, T, Given> = "toOnly" extends Given
  ? Fact<Exclude<By & string, H["families"]>, L, T>
  : unknown;

/** The event of a step that pins `Of`, as it is known: the contributions, and not their hashes. */
export interface PinnedEvent<Name extends string, Facts extends AnyFacts, Of>
  extends EventType<Name, PinnedValue<Facts[Everyone], Of>>, OfPin<Of> {}

/** The event of a step that declares none, with the schema `S`. An unknown option may be a misspelt `schema`. */
export type SchemaEvent<
  Rest extends SessionRest,
  S extends PayloadSchema<unknown>,
  Given,
> = "schema" extends Given
  ? EventType<
      "event" extends Given ? Rest["event"] : Rest["event"] & Rest["label"],
      NonNullable<S["~standard"]["types"]>["output"],
      NonNullable<S["~standard"]["types"]>["input"]
    >
  : [Given] extends [Exclude<OptionNames[MessageVerb], "event" | "payload">]
    ? EventType<Rest["event"] & Rest["label"], NoPayload>
    : EventType<Rest["event"], unknown>;

type PinnedValue<Shared, Of> = Of extends keyof Shared
  ? Shared[Of] extends Collected<infer Payload>
    ? Collected<Payload>
    : unknown
  : unknown;

export type CollectFact<To extends string, L extends string, E extends AnyEvent, IsView> = {
  readonly [R in To]: { readonly [K in L]: AgreedOrView<Collected<PayloadOf<E>>, IsView> };
};

/** A value that may be missing is no more than a view: another device may have waited longer. */
type AwaitedValue<T, Absence> = [Absence] extends [never] ? Agreed<T> : View<T> | Absence;

/**
 * What all agree on, and nothing that is only a view; or what all of `Who` agree on: of a union, the
 * compiler knows what its members have in common.
 */
export type AgreedContext<
  H extends HeadType,
  Facts extends AnyFacts,
  Views extends string,
  Who extends string = Everyone,
> = [Views] extends [never]
  ? H["common"] & Facts[Who]
  : NoView<
      LacksFailover extends Views ? FailoverSentence : ViewSentence,
      Omit<H["common"] & Facts[Who], Views>
    >;

/**
 * `T`, which holds no view. The compiler shows the sentence to whoever looks for one there, and as the
 * sentence is long enough, nothing of `T`.
 */
export type NoView<_Sentence extends string, T> = { readonly [K in keyof T]: T[K] };

type ViewSentence =
  `a step at everyone reads only Agreed values, and this label is misspelt, private or a View, ${ViewRemedy}`;

type FailoverSentence =
  "a step at everyone reads only Agreed values, and this label is misspelt, private or a View: give an optional broadcast with only the option failover: true, so that a majority decides whether it counts";

type ViewRemedy =
  "which can differ between devices: let one role compute the value and broadcast it";

/** What the action of a `local` step is given. */
export type LocalContext<
  H extends HeadType,
  Facts extends AnyFacts,
  Views extends string,
  At extends string,
  Combines,
  Unblinds,
> = At extends Everyone
  ? true extends Unblinds
    ? AgreedContext<H, Facts, Exclude<Views, Combines>> & H["own"]
    : AgreedContext<H, Facts, Exclude<Views, Combines>>
  : OwnContext<H, Facts, At>;

/** Is what a collect gathered only a part of what there is? */
export type IncompleteLabel<Rest extends SessionRest, Count> = Count extends "all"
  ? Rest["missing"]
  : Rest["label"];

/** Labels of steps that have an event, those around this part included. */
export type EventLabel<Declared> =
  | ({
      readonly [K in keyof Declared]: Declared[K] extends AnyEvent
        ? `~raced ${K & string}` extends keyof Declared
          ? "a step of a race cannot be checked: read its value instead"
          : K
        : never;
    }[keyof Declared] &
      string)
  | (Declared extends DeclaredAround<infer Around>
      ? EventLabel<Around>
      : never) extends infer Labels extends string
  ? Labels
  : never;

/** What a look gives: what there is so far. */
export type CheckedValue<Declared, Of extends string> = Of extends keyof Declared
  ? Declared[Of] extends infer E extends AnyEvent
    ? "~gathered" extends keyof E
      ? View<Collected<PayloadOf<E>>>
      : View<PayloadOf<E>> | undefined
    : never
  : Declared extends DeclaredAround<infer Around>
    ? CheckedValue<Around, Of>
    : never;

/**
 * The label of a step at `everyone`, which must compute a value; where that is nothing, what to do. A value of a type that
 * is not known, or of none, has its own message or needs none.
 */
export type LabelOfValue<Expected extends string, L, T> =
  | (L & null)
  | ValueLabels<Expected>[[T] extends [void]
      ? unknown extends T | ([T] extends [never] ? unknown : T)
        ? string
        : "nothing"
      : string];

/** For a type parameter the key falls back to `string`, so that a generic fragment can compute a value of that type. */
type ValueLabels<Expected extends string> = Readonly<Record<string, Expected>> & {
  readonly nothing: `'${Expected}' computes nothing: return a value, or move a side effect from everyone to a role`;
};

/**
 * The label `L`, where it can be the result; otherwise what to do. In tuples, so that the compiler
 * does not try every label that is known.
 */
export type LabelOfResult<
  Rest extends SessionRest,
  Views extends string,
  Shared,
  L extends string,
  Declared = unknown,
> = Rest extends Ended
  ? [L] extends [Nothing]
    ? L
    : [L] extends [Views]
      ? `'${L}' is a View, ${ViewRemedy}`
      : [L] extends [keyof Shared]
        ? Partial<Pick<Shared, L>> extends Pick<Shared, L>
          ? `~raced ${L}` extends keyof Declared
            ? `'${L}' is undefined if its block loses: return a step from before or after the race`
            : `'${L}' is learned in a branch: return a step from before or after the choice`
          : ResultLabel<L, Shared[L]>
        : `'${L}' is not known to everyone: return the label of a step that everyone knows`
  : `the session still expects the step '${Rest["label"]}'`;

/** What a choreography without a result returns. */
export type Nothing = "nothing";

/** Labels that role `Role` knows. */
export type KnownTo<Facts extends AnyFacts, Role extends string> = keyof Facts[Role] & string;

/** Any string, in a form that keeps an editor's completion of the labels beside it. */
export type AnyLabel = string & Record<never, never>;

/** What an editor offers between two quotes: what all know and agree on. */
export type Offered<Facts extends AnyFacts, Views extends string> =
  | Exclude<KnownTo<Facts, Everyone>, Views>
  | Nothing;
