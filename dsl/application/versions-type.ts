/**
 * The types of `withVersions`, which serves several versions of a protocol as one, so that old
 * sessions can finish after an upgrade. They check that each earlier version is compatible with the
 * current one, and compute one `device` type and one `actions` type that fit all versions. `device`
 * is a device's private inputs, and `actions` holds the application's function for each step. For
 * example, if only the earlier version has a step `Quote`, `actions` still needs a function for it,
 * and a later action that both versions have sees the value `Quote` as optional.
 *
 * A "contract" is a version whose roles pass actions at run time; any other has its code inline. A
 * contract's `actions` has a table for each role, with an "entry" for each step's label. The type
 * of an entry is an action (a function or `{ run }`), `{ accept }` for a received message, a nested
 * table for a call, or an error message if the role may pass nothing there. An action's "answer" is
 * its return value, and an "empty" message has no payload.
 *
 * `Now` belongs to the current version, and `Then` to an earlier one. `All` is a union with one
 * member per version. A type with the parameter `One` distributes over such a union, and so handles
 * one member at a time.
 */
import type { Awaitable, Verdict } from "../model/action.ts";
import type { BeforeEmpty, Undone } from "../projection/actions-type.ts";
import type { OfRoles } from "../model/actions-option.ts";
import type { Protocol } from "./protocol.ts";
import type { Retry } from "../model/retry.ts";
import type { Participants } from "../model/role.ts";

export type AnyVersion = Protocol<unknown, Participants, unknown, unknown>;

/**
 * The type parameters of a `Protocol`, as a record. `Who` is its participants by role, `Device` its
 * private inputs, and `Input` its params before parsing.
 */
interface Types<Params, Who, Device, Result, Input, Actions> {
  readonly params: Params;
  readonly who: Who;
  readonly device: Device;
  readonly result: Result;
  readonly input: Input;
  readonly actions: Actions;
}

type TypesOf<Version> =
  Version extends Protocol<
    infer Params,
    infer Who,
    infer Device,
    infer Result,
    infer Input,
    infer Actions
  >
    ? Types<Params, Who, Device, Result, Input, Actions>
    : never;

/** `Earlier`, or an error message if that version cannot be served together with `Current`. */
export type EarlierVersion<Current, Earlier> = [Fault<TypesOf<Current>, TypesOf<Earlier>>] extends [
  never,
]
  ? Earlier
  : `${Fault<TypesOf<Current>, TypesOf<Earlier>>}: serve this version with a handler of its own`;

/**
 * `true` if `A` is assignable to `B`. The operands are wrapped, because the compiler defers a
 * comparison of bare type parameters.
 */
type Fits<A, B> = { readonly is: A } extends { readonly is: B } ? true : false;

/**
 * The first reason why the version `Then` cannot be served with `Now`, as an error message, or
 * `never`. It compares params, roles, result, private inputs and actions, in that order.
 */
type Fault<Now, Then> =
  Now extends Types<infer Params, infer Who, infer Device, infer Result, infer Input, infer Actions>
    ? Then extends Types<
        infer EarlierParams,
        infer Played,
        infer EarlierDevice,
        infer EarlierResult,
        infer EarlierInput,
        infer EarlierActions
      >
      ? TakesParams<
          Params,
          Input,
          EarlierParams,
          unknown extends EarlierInput ? EarlierParams : EarlierInput
        > extends false
        ? "a later version may only add optional or defaulted params"
        : Fits<Played, Who> extends false
          ? "this version's roles differ from the current version's"
          : Fits<EarlierResult, Result> extends false
            ? "the result of this version does not fit the current one"
            : SharesInputs<Device, EarlierDevice> extends false
              ? "a private input has a different type in this version"
              : `the action of '${ConflictingLabels<Actions, EarlierActions>}' returns a different type in this version`
      : never
    : never;

/**
 * `true` if the current version (`Params` as parsed, `Input` as sent) accepts an earlier version's
 * params. A missing field is allowed if the current schema has a default for it.
 */
type TakesParams<Params, Input, EarlierParams, EarlierInput> =
  Fits<EarlierParams, Params> extends true
    ? true
    : unknown extends Input
      ? false
      : Fits<[EarlierInput, EarlierParams], [Input, DeepOptional<Params>]>;

/**
 * `T` with all fields optional, at any depth. The `object` disables the compiler's weak type check,
 * which rejects a value that has none of the fields.
 */
type DeepOptional<T> = T extends readonly (infer Item)[]
  ? readonly DeepOptional<Item>[]
  : T extends object
    ? object & { readonly [K in keyof T]?: DeepOptional<T[K]> }
    : T;

/**
 * `true` if one `device` value can serve both versions: one type extends the other, or their common
 * fields are compatible.
 */
type SharesInputs<Now, Then> =
  Fits<Then, Now> extends true
    ? true
    : Fits<Now, Then> extends true
      ? true
      : [Now, Then] extends [object, object]
        ? Fits<Pick<Now, keyof (Now | Then)>, Pick<Then, keyof (Now | Then)>>
        : false;

type Run = (context: never) => unknown;

/**
 * The labels, including those inside calls, at which the `actions` types `Now` and `Then` conflict:
 * both have an action but the return types differ, or one has an action and the other a nested
 * table.
 */
type ConflictingLabels<Now, Then> = {
  [L in keyof (Now | Then) & string]: [AnswerOf<Now[L]>] extends [never]
    ? [Nested<Now[L]>, Nested<Then[L]>] extends [infer A, infer B]
      ? [A] extends [never]
        ? never
        : [B] extends [never]
          ? [AnswerOf<Then[L]>] extends [never]
            ? never
            : L
          : ConflictingLabels<A, B>
      : never
    : [AnswerOf<Then[L]>] extends [never]
      ? [Nested<Then[L]>] extends [never]
        ? never
        : L
      : [AnswerOf<Now[L]>, AnswerOf<Then[L]>] extends [AnswerOf<Then[L]>, AnswerOf<Now[L]>]
        ? never
        : L;
}[keyof (Now | Then) & string];

/**
 * The awaited return type of the action `One`. It is `never` if `One` is not a function, or is the
 * optional action of an empty message.
 */
type AnswerOf<One> = One extends (context: never) => infer Answer
  ? "~empty" extends keyof One
    ? never
    : Awaited<Answer>
  : never;

/**
 * `One` if it is a nested table of actions (for a role or a call), and `never` if it is a single
 * action.
 */
type Nested<One> = One extends string | undefined | Run
  ? never
  : "accept" extends keyof One
    ? never
    : One;

/**
 * The private inputs that the earlier `Versions` (a tuple or an array) add to the current
 * version's, as an intersection. `CurrentDevice` is the current version's `device` type, or `never`
 * if that version is a contract.
 */
export type DeviceOfAll<Versions, CurrentDevice> = Versions extends readonly [
  infer First,
  ...infer Others,
]
  ? AddedInputs<TypesOf<First>["device"], CurrentDevice> & DeviceOfAll<Others, CurrentDevice>
  : Versions extends readonly []
    ? unknown
    : AddedInputs<TypesOf<Versions[number & keyof Versions]>["device"], CurrentDevice>;

/**
 * The private inputs that an earlier version's `device` type (`Earlier`) adds. Normally that is all
 * of `Earlier`, and always so if the current version is a contract (`CurrentDevice` is `never`).
 * There are two exceptions:
 *
 * - If the two types are equivalent, or the current version declares no inputs, nothing is added.
 * - If the current version has only dropped inputs, those are optional, since a new session does
 *   not read them.
 */
type AddedInputs<Earlier, CurrentDevice> =
  Fits<Earlier, CurrentDevice> extends false
    ? Earlier
    : Fits<CurrentDevice, Earlier> extends true
      ? unknown
      : unknown extends CurrentDevice
        ? unknown
        : Partial<Earlier>;

/**
 * The type of an `actions` option that serves the union `Versions`, or `unknown` if none is a
 * contract. Here and below, `Given` is the `{ params, device }` that every action receives in any
 * version.
 */
export type ActionsOfAll<Versions, Given> = [Contracts<Versions>] extends [never]
  ? unknown
  : ByRole<Contracts<Versions>, Given, unknown extends TypesOf<Versions>["actions"] ? true : false>;

/**
 * Restricts `Actions` to the role `Own`. A single-role protocol takes only that role's actions,
 * even if an earlier version has all roles.
 */
export type OfOwn<Actions, Own> = string extends Own ? Actions : OfRoles<Actions, Own>;

/**
 * The `actions` types of the versions that are contracts. It matches only `actions`, so that it
 * also resolves for a protocol whose other types are generic.
 */
type Contracts<Version> = Version extends {
  readonly "~types"?: { readonly actions?: infer Actions };
}
  ? unknown extends Actions
    ? never
    : Actions
  : never;

/**
 * The keys that any member of the union `All` has: `KeysIn<{ a: 1 } | { b: 2 }>` is `"a" | "b"`.
 */
type KeysIn<All> = All extends unknown ? keyof All : never;

/** The keys that at least one member of the union `All` requires. */
type NeededIn<All> = All extends unknown
  ? { [K in keyof All]-?: object extends Pick<All, K> ? never : K }[keyof All]
  : never;

/** The union of the property `K` over the members of `All` that have it. */
type At<All, K> = All extends unknown ? All[K & keyof All] : never;

/**
 * A copy of the `actions` type `T` that carries an explanation. The merged types have no short
 * name, so the compiler prints `_Sentence` in errors instead.
 * @tier internal
 */
export type ActionsByRole<_Sentence extends string, T> = { readonly [R in keyof T]: T[R] };

/**
 * One role's actions, with an explanation (`_Sentence`) that the compiler prints in errors.
 * @tier internal
 */
export type OneActionPerStep<_Sentence extends string, T> = { readonly [L in keyof T]: T[L] };

/**
 * An action's context, with an explanation (`_Sentence`) that the compiler prints in errors.
 * @tier internal
 */
export type KnownAtStep<_Sentence extends string, T> = { readonly [K in keyof T]: T[K] };

/**
 * Merges the `actions` types of all versions, role by role. `HasInline` is true if some version is
 * not a contract, so that its type does not say what a role knows at a step.
 */
type ByRole<All, Given, HasInline> = ActionsByRole<
  "actions lists, under the name of each role that is played here, the functions that any version leaves out of that role's steps, and it has nothing for other roles",
  { readonly [R in NeededIn<All>]: Entries<Nested<At<All, R>>, Given, HasInline> } & {
    readonly [R in Exclude<KeysIn<All>, NeededIn<All>>]?: Entries<
      Nested<At<All, R>>,
      Given,
      HasInline
    >;
  }
>;

/**
 * Merges one role's actions across versions, label by label. The condition is always true, and only
 * keeps this alias's name out of error messages.
 */
type Entries<All, Given, HasInline> = HasInline extends unknown
  ? OneActionPerStep<
      "a role passes one action for each of its steps that has no payload, action or decide in one of the versions, under the label of that step, and passes no action for any other step",
      { readonly [L in NeededIn<All>]: Entry<At<All, L>, Given, HasInline> } & {
        readonly [L in Exclude<KeysIn<All>, NeededIn<All>>]?: Entry<At<All, L>, Given, HasInline>;
      }
    >
  : never;

/**
 * Merges the entries that the versions have for one label. The first case that applies decides:
 *
 * - an action, if any version needs an answer
 * - an optional action or `{ accept }`, if any version allows one
 * - a nested table for a call, whose actions get the callee's `params` instead of the caller's
 * - the error message that forbids an entry
 */
type Entry<All, Given, HasInline> = [AnswerOf<All>] extends [never]
  ? [ContextOf<All> | AcceptFunctionsIn<All>] extends [never]
    ? [Nested<All>] extends [never]
      ? Exclude<All, undefined>
      : Entries<Nested<All>, Omit<Given, "params">, HasInline>
    : EmptyEntry<All, Given, HasInline> | AcceptOnlyEntry<All, Given, HasInline>
  : Action<
      Known<ContextOf<WithAnswer<All>>, Given>,
      AnswerOf<All>,
      AcceptOf<All, Given, HasInline>
    >;

/**
 * The members of the union `One` that must return an answer. It drops the optional actions of
 * messages without a payload, which are marked `~empty`.
 */
type WithAnswer<One> = One extends unknown ? ("~empty" extends keyof One ? never : One) : never;

/**
 * The merged entry for an empty message that the role sends, whose action is optional and may
 * return anything.
 */
type EmptyEntry<All, Given, HasInline> = [ContextOf<All>] extends [never]
  ? never
  :
      | BeforeEmpty<Known<ContextOf<All>, Given>>
      | ActionParts<Known<ContextOf<All>, Given>, unknown, AcceptOf<All, Given, HasInline>>;

/** The merged entry `{ accept }` for a step at which the role only receives. */
type AcceptOnlyEntry<All, Given, HasInline> = [AcceptFunctionsIn<All>] extends [never]
  ? never
  : {
      readonly accept: Check<AcceptFunctionsIn<All>, Given, HasInline>;
      readonly run?: never;
      readonly undo?: never;
      readonly retry?: never;
    };

/**
 * The merged type of an entry's `accept`: a function if any version allows one, and otherwise the
 * error message that forbids it.
 */
type AcceptOf<All, Given, HasInline> = [AcceptFunctionsIn<All>] extends [never]
  ? Extract<AcceptIn<All>, string>
  : Check<AcceptFunctionsIn<All>, Given, HasInline>;

/** A merged action: a function from `Context` to `Answer`, or `{ run }` with options. */
type Action<Context, Answer, Accept> =
  | ((context: Context) => Awaitable<Answer>)
  | ActionParts<Context, Answer, Accept>;

/** The object form of a merged action. `Accept` is the type of its check of received messages. */
type ActionParts<Context, Answer, Accept> = {
  readonly run: (context: Context) => Awaitable<Answer>;
  readonly accept?: Accept;
  readonly undo?: (answer: Answer, call: Undone) => unknown;
  /** Calls `run` again if it throws. */
  readonly retry?: Retry;
};

type ContextOf<One> = One extends (context: infer Context) => unknown ? Context : never;

/** The `accept` member of an entry: a function type, or the error message that forbids one. */
type AcceptIn<One> = One extends string ? never : At<One, "accept">;

/** The `accept` function types of the entries in the union `One`. */
type AcceptFunctionsIn<One> = Extract<AcceptIn<One>, (payload: never, context: never) => unknown>;

/** One `accept` function that can take the place of every function in the union `All`. */
type Check<All, Given, HasInline> = (
  // The type of a version with inline code does not expose its payloads.
  payload: HasInline extends true ? unknown : ArgumentsOf<All>[0],
  context: Known<
    ArgumentsOf<All>[1] | (HasInline extends true ? WithoutStepValues<ArgumentsOf<All>[1]> : never),
    Given
  >,
) => Awaitable<Verdict>;

type ArgumentsOf<Accept> = Accept extends (
  payload: infer Payload,
  context: infer Context,
) => unknown
  ? [Payload, Context]
  : never;

/**
 * `Context` without the values of steps and loops, and the keys. An inline version's type does not
 * say which of them exist.
 */
type WithoutStepValues<Context> = Omit<Context, Capitalize<string> | "turn" | "last" | "keys">;

/**
 * Merges an action's contexts across versions. A value that only some versions have is optional:
 * `{ A: 1 } | { A: 1; B: 2 }` gives `{ A: 1; B?: 2 }`.
 */
type Known<All, Given> = KnownAtStep<
  "the values that the role knows here in some version: the earlier steps that it sent, received or computed, turn if it sees every iteration, and last if the rec also declares it",
  { readonly [K in keyof All & string]: K extends keyof Given ? All[K] & Given[K] : All[K] } & {
    readonly [K in Exclude<KeysIn<All>, keyof All>]?: At<All, K>;
  }
>;
