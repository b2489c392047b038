/**
 * The types of `withVersions`, which serves several versions of a protocol as one. Comparisons wrap
 * their operands, as in `{ is: A } extends { is: B }`, because the compiler defers a comparison of
 * bare type parameters.
 */
import type { Awaitable, Verdict } from "../model/action.ts";
import type { BeforeEmpty, Undone } from "../projection/actions-type.ts";
import type { OfRoles } from "../model/actions-option.ts";
import type { Protocol } from "./protocol.ts";
import type { Retry } from "../model/retry.ts";
import type { Participants } from "../model/role.ts";

export type AnyVersion = Protocol<unknown, Participants, unknown, unknown>;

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

type Fits<A, B> = { readonly is: A } extends { readonly is: B } ? true : false;

type Fault<Now, Then> =
  Now extends Types<infer Params, infer Who, infer Device, infer Result, infer Input, infer Actions>
    ? Then extends Types<infer Had, infer Played, infer Took, infer Gave, infer Sent, infer Passed>
      ? TakesParams<Params, Input, Had, unknown extends Sent ? Had : Sent> extends false
        ? "a later version may only add optional or defaulted params"
        : Fits<Played, Who> extends false
          ? "this version's roles differ from the current version's"
          : Fits<Gave, Result> extends false
            ? "the result of this version does not fit the current one"
            : SharesInputs<Device, Took> extends false
              ? "a private input has a different type in this version"
              : `the action of '${ConflictingLabels<Actions, Passed>}' returns a different type in this version`
      : never
    : never;

/**
 * `true` if the current version accepts an earlier version's params (`Had` as parsed, `Sent` as
 * sent). A missing field is allowed if the current schema has a default for it.
 */
type TakesParams<Params, Input, Had, Sent> =
  Fits<Had, Params> extends true
    ? true
    : unknown extends Input
      ? false
      : Fits<[Sent, Had], [Input, DeepOptional<Params>]>;

/**
 * `T` with all fields optional, at any depth. The `object` disables the compiler's weak type check,
 * which rejects a value that has none of the fields.
 */
type DeepOptional<T> = T extends readonly (infer Item)[]
  ? readonly DeepOptional<Item>[]
  : T extends object
    ? object & { readonly [K in keyof T]?: DeepOptional<T[K]> }
    : T;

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
 * The labels, including those inside calls, whose actions must return different types in the
 * versions `Now` and `Then`.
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
 * The intersection of the private inputs of all `Versions`. `Inline` is the current version's
 * `device` type, unless that version is a contract.
 */
export type DeviceOfAll<Versions, Inline> = Versions extends readonly [infer First, ...infer Others]
  ? AddedInputs<TypesOf<First>["device"], Inline> & DeviceOfAll<Others, Inline>
  : Versions extends readonly []
    ? unknown
    : AddedInputs<TypesOf<Versions[number & keyof Versions]>["device"], Inline>;

/**
 * The private inputs that an earlier version adds. An input that an inline current version has
 * dropped is optional, since programs for release 0.2 start sessions without it.
 */
type AddedInputs<Earlier, Inline> =
  Fits<Earlier, Inline> extends false
    ? Earlier
    : Fits<Inline, Earlier> extends true
      ? unknown
      : unknown extends Inline
        ? unknown
        : Partial<Earlier>;

/**
 * The type of an `actions` option that serves all `Versions`. `Given` is the `{ params, device }`
 * that every action receives in any version.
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
 * The keys that any member of `All` has. Here and below, `All` is a union with one member per
 * version.
 */
type KeysIn<All> = All extends unknown ? keyof All : never;

type NeededIn<All> = All extends unknown
  ? { [K in keyof All]-?: object extends Pick<All, K> ? never : K }[keyof All]
  : never;

type At<All, K> = All extends unknown ? All[K & keyof All] : never;

/**
 * A copy of `T` that carries an explanation. The merged types have no short name, so errors print
 * `_Sentence` instead, as with `NoView`.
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
 * Merges one role's actions across versions. The condition only keeps this alias's name out of
 * error messages.
 */
type Entries<All, Given, HasInline> = HasInline extends unknown
  ? OneActionPerStep<
      "a role passes one action for each of its steps that has no payload, action or decide in one of the versions, under the label of that step, and passes no action for any other step",
      { readonly [L in NeededIn<All>]: Entry<At<All, L>, Given, HasInline> } & {
        readonly [L in Exclude<KeysIn<All>, NeededIn<All>>]?: Entry<At<All, L>, Given, HasInline>;
      }
    >
  : never;

type Entry<All, Given, HasInline> = [AnswerOf<All>] extends [never]
  ? [ContextOf<All> | ChecksIn<All>] extends [never]
    ? [Nested<All>] extends [never]
      ? Exclude<All, undefined>
      : Entries<Nested<All>, Omit<Given, "params">, HasInline>
    : EmptyEntry<All, Given, HasInline> | CheckEntry<All, Given, HasInline>
  : Action<
      Known<ContextOf<WithAnswer<All>>, Given>,
      AnswerOf<All>,
      AcceptOf<All, Given, HasInline>
    >;

type WithAnswer<One> = One extends unknown ? ("~empty" extends keyof One ? never : One) : never;

type EmptyEntry<All, Given, HasInline> = [ContextOf<All>] extends [never]
  ? never
  :
      | BeforeEmpty<Known<ContextOf<All>, Given>>
      | ActionParts<Known<ContextOf<All>, Given>, unknown, AcceptOf<All, Given, HasInline>>;

type CheckEntry<All, Given, HasInline> = [ChecksIn<All>] extends [never]
  ? never
  : {
      readonly accept: Check<ChecksIn<All>, Given, HasInline>;
      readonly run?: never;
      readonly undo?: never;
      readonly retry?: never;
    };

type AcceptOf<All, Given, HasInline> = [ChecksIn<All>] extends [never]
  ? Extract<AcceptIn<All>, string>
  : Check<ChecksIn<All>, Given, HasInline>;

type Action<Context, Answer, Accept> =
  | ((context: Context) => Awaitable<Answer>)
  | ActionParts<Context, Answer, Accept>;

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

type ChecksIn<One> = Extract<AcceptIn<One>, (payload: never, context: never) => unknown>;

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

type WithoutStepValues<Context> = Omit<Context, Capitalize<string> | "turn" | "last">;

/**
 * Merges an action's contexts across versions. A value that only some versions have is optional.
 */
type Known<All, Given> = KnownAtStep<
  "the values that the role knows here in some version: the earlier steps that it sent, received or computed, turn if it sees every iteration, and last if the rec also declares it",
  { readonly [K in keyof All & string]: K extends keyof Given ? All[K] & Given[K] : All[K] } & {
    readonly [K in Exclude<KeysIn<All>, keyof All>]?: At<All, K>;
  }
>;
