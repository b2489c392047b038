/**
 * Types that compute the values which a step adds to each role's context ("facts"), and whether
 * each value is `Agreed` (equal on all devices) or only a `View`. The context is the argument of a
 * role's actions. After `.send("Order", { by: "buyer", to: "shop", … })`, the actions of `buyer`
 * and `shop` can read `Order`, and it is a compile error for a third role. A view is, for example,
 * the first two of three votes, which may be a different two on each device. Code that every device
 * runs may not read one.
 *
 * A *family* is a role that many devices play. The type parameters are:
 *
 * - `H`: the choreography's header. `Rest`: the remainder of its session type.
 * - `Facts`: each role's values, by label. `Views`: the labels of the views among them.
 * - `Declared`: each label's event or value type. `Given`: the names of the step's options.
 * - `Absence`: `undefined` for an optional step, and otherwise `never`.
 * - `IsView`: the step's label if its value is a view, and otherwise `never`.
 */
import type { Agreed, Collected, View } from "../model/action.ts";
import type { AnyEvent, EventType, NoPayload, PayloadOf, PayloadSchema } from "../model/event.ts";
import type {
  AnyFacts,
  DeclaredAround,
  Fact,
  HeadType,
  OfPin,
  UnsharedIn,
} from "../model/global-type.ts";
import type { OuterBuilderHint, ViewSentence } from "../model/hints.ts";
import type { Everyone } from "../model/role.ts";
import type { ResultLabel } from "../model/secret.ts";
import type { Ended, SessionRest } from "../session/expect-type.ts";
import type { MessageVerb, OptionNames, OwnContext } from "./options.ts";

/** The roles that compute a `local` step placed at `At`. @tier internal */
export type PlacedAt<H extends HeadType, At extends string> = At extends Everyone ? H["all"] : At;

/**
 * The keys of `Facts` under which a value known to the roles `Told` is stored: those roles, plus
 * `everyone` if they are all the roles.
 * @tier internal
 */
export type Audience<H extends HeadType, Told extends string> = [H["roles"]] extends [Told]
  ? H["all"]
  : Told;

/**
 * `L` if `At` is a family, and otherwise `never`. Each member computes its own value of a `local`
 * step, so that value is a view.
 * @tier internal
 */
export type OwnValueLabel<H extends HeadType, At extends string, L> = At extends H["families"]
  ? L
  : never;

/**
 * `unknown` if the options `Given` say what to do without the step's value, and otherwise `never`.
 * A step with `?` but without that option counts as required, so that its readers do not repeat
 * the error.
 * @tier internal
 */
export type IfOptional<Given> = [Given & ("onTimeout" | "onAbort")] extends [never]
  ? never
  : unknown;

/**
 * `Agreed<T>` if `IsView` is `never`, and otherwise `View<T>`.
 * @tier internal
 */
export type AgreedOrView<T, IsView> = [IsView] extends [never] ? Agreed<T> : View<T>;

/**
 * The fact that the roles `To` know the payload of event `E` under label `L`. The payload's type is
 * evaluated lazily, where an action uses it.
 * @tier internal
 */
export type EventFact<To extends string, L extends string, E extends AnyEvent, Absence> = {
  readonly [R in To]: { readonly [K in L]: AwaitedValue<PayloadOf<E>, Absence> };
};

/**
 * The fact added by a broadcast from one family member (`only`). With `failover`, devices also
 * agree on whether the event is absent.
 * @tier internal
 */
export type MemberFact<
  To extends string,
  L extends string,
  E extends AnyEvent,
  Absence,
  Given,
> = "failover" extends Given
  ? Fact<To, L, Agreed<PayloadOf<E>> | Absence>
  : EventFact<To, L, E, Absence>;

/**
 * The labels that a broadcast with `only` adds to `Views`. `Missing` is the step's label if the
 * step is optional, and otherwise `never`.
 * @tier internal
 */
export type MemberViews<Missing extends string, Given> = "failover" extends Given
  ? never
  : Missing extends unknown
    ? Missing | LacksFailover
    : never;

/**
 * A marker in `Views` that selects the error message which suggests `failover`. It cannot collide
 * with a label.
 */
type LacksFailover = "~failover";

/**
 * The type to add to a receiver's value after a `send` to a family. It is `undefined` if some
 * members get no message (with `toOnly`, or if the sender is in that family), and otherwise
 * `never`.
 * @tier internal
 */
export type Unaddressed<By, To, Given> = "toOnly" extends Given
  ? undefined
  : By extends To
    ? undefined
    : never;

/**
 * The fact that the sender of a `send` with `toOnly` knows its own payload, unless the sender is a
 * family. A send to a whole family has many payloads, so it adds no fact.
 * @tier internal
 */
export type SenderFact<H extends HeadType, By, L extends string, T, Given> = "toOnly" extends Given
  ? Fact<Exclude<By & string, H["families"]>, L, T>
  : unknown;

/**
 * The event of a broadcast with `pins`, which fixes for everyone the contributions to the collect
 * `Of` that count. Its payload is typed as those contributions, which actions read, although only
 * their hashes are sent.
 * @tier internal
 */
export interface PinnedEvent<Name extends string, Facts extends AnyFacts, Of>
  extends EventType<Name, PinnedValue<Facts[Everyone], Of>>, OfPin<Of> {}

/**
 * The event implied by a step without `event`: named after the step, with the payload of schema
 * `S`, or empty. If the step has an unknown option, which may be a misspelt `schema`, the payload
 * is `unknown`.
 * @tier internal
 */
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

/**
 * The contributions to the collect `Of`, looked up in the values that everyone knows (`Shared`).
 */
type PinnedValue<Shared, Of> = Of extends keyof Shared
  ? Shared[Of] extends Collected<infer Payload>
    ? Collected<Payload>
    : unknown
  : unknown;

/**
 * The fact that the roles `To` know the contributions to the collect `L`, whose event is `E`.
 * @tier internal
 */
export type CollectFact<To extends string, L extends string, E extends AnyEvent, IsView> = {
  readonly [R in To]: { readonly [K in L]: AgreedOrView<Collected<PayloadOf<E>>, IsView> };
};

/**
 * `Agreed<T>` for a required message, and `View<T> | undefined` for an optional one, since one
 * device may time out while another receives it.
 */
type AwaitedValue<T, Absence> = [Absence] extends [never] ? Agreed<T> : View<T> | Absence;

/**
 * The context of a function whose result must be the same on every device: the common fields and
 * the values known to all of `Who`, without views. Indexing `Facts` by a union of roles leaves only
 * the labels that they share.
 * @tier internal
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
 * A copy of `T` that carries an error message. The compiler prints `_Sentence` when code reads a
 * missing property, and its length truncates `T` out of the message.
 * @tier internal
 */
export type NoView<_Sentence extends string, T> = { readonly [K in keyof T]: T[K] };

type FailoverSentence =
  "this label is misspelt, private or a View, and only Agreed values are here. Give an optional broadcast with only failover: true, so that a majority decides. For combines and pins, run aura check";

/**
 * The context of a `local` step's action. At `everyone` it holds only agreed values, plus the
 * collect named in `combines`. With `unblinds: true` it also has the device's private fields.
 * @tier internal
 */
export type LocalContext<
  H extends HeadType,
  Facts extends AnyFacts,
  Views extends string,
  At extends string,
  Combines,
  Unblinds,
> = At extends Everyone
  ? true extends Unblinds
    ? AgreedContext<H, Facts, Exclude<Views, Combines>> & UnsharedIn<H>
    : AgreedContext<H, Facts, Exclude<Views, Combines>>
  : OwnContext<H, Facts, At>;

/**
 * The label of a `collect` if devices may receive different sets (it is M-of-N or optional), and
 * otherwise `never`.
 * @tier internal
 */
export type IncompleteLabel<Rest extends SessionRest, Count, Given> = Count extends "all"
  ? Rest["missing"] & IfOptional<Given>
  : Rest["label"];

/**
 * The labels that `check` accepts as `of`: earlier steps with an event, including those outside the
 * current branch or loop. A step of a race, which has a `~raced` key, gives an error message
 * instead.
 * @tier internal
 */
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

/**
 * The value of a `check` of the step `Of`: the contributions so far if a whole family sends it (its
 * event has the key `~gathered`), and otherwise the payload or `undefined`.
 * @tier internal
 */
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
 * The label argument of a `local` at `everyone`: `Expected`, or an error message if the action's
 * result `T` is `void`. A `T` of `unknown` or `never` is accepted, because it is reported elsewhere
 * or is not an error. `L & null` matches no string, and only infers the written label as `L`.
 * @tier internal
 */
export type LabelOfValue<Expected extends string, L, T> =
  | (L & null)
  | ValueLabels<Expected>[[T] extends [void]
      ? unknown extends T | ([T] extends [never] ? unknown : T)
        ? string
        : "nothing"
      : string];

/**
 * The lookup table of `LabelOfValue`: the key `nothing` gives the error message, and any other key
 * gives `Expected`. If `T` is a type parameter, the key falls back to `string`, so a generic
 * function that builds a choreography can compute a value of that type.
 */
type ValueLabels<Expected extends string> = Readonly<Record<string, Expected>> & {
  readonly nothing: `'${Exclude<Expected, OuterBuilderHint>}' computes nothing: return a value, or move a side effect from everyone to a role`;
};

/**
 * The argument of `returns`: `L` if the session type has ended and `L` is an agreed value that
 * everyone has on every path, and otherwise an error message. `Shared` holds the values that
 * everyone knows. The tuples stop the compiler from distributing over all known labels.
 * @tier internal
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
      ? `'${L}' is a View, which can differ between devices: let each keep its own with returns({ role: '${L}' }), which is not compared. Only a collect can take combines or pins instead`
      : [L] extends [keyof Shared]
        ? Partial<Pick<Shared, L>> extends Pick<Shared, L>
          ? `~raced ${L}` extends keyof Declared
            ? `'${L}' is undefined if its block loses: return a step from before or after the race`
            : `'${L}' exists in only some branches: return a step from before or after the choice`
          : ResultLabel<L, Shared[L]>
        : `'${L}' is not known to everyone: let a role keep it with returns({ role: '${L}' }), or return a step that everyone knows`
  : `the session still expects the step '${Rest["label"]}'`;

/** The argument of `returns` for a choreography without a result. @tier internal */
export type Nothing = "nothing";

/** Labels that role `Role` knows. @tier internal */
export type KnownTo<Facts extends AnyFacts, Role extends string> = keyof Facts[Role] & string;

/** Any string, in a form that keeps an editor's completion of the labels beside it. @tier internal */
export type AnyLabel = string & Record<never, never>;

/**
 * The completions that an editor offers in `returns("")`: the agreed labels that everyone knows,
 * and `"nothing"`.
 * @tier internal
 */
export type Offered<Facts extends AnyFacts, Views extends string> =
  | Exclude<KnownTo<Facts, Everyone>, Views>
  | Nothing;
