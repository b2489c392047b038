/**
 * Type level: one protocol for several versions of it. A comparison is between objects, as in `{ is: A } extends
 * { is: B }`, because the compiler defers one between type parameters.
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

/** `Earlier`, or the sentence that says why it cannot be served together with `Current`. */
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
          ? "this version has other roles than the current one"
          : Fits<Gave, Result> extends false
            ? "the result of this version does not fit the current one"
            : SharesInputs<Device, Took> extends false
              ? "a private input has another type in this version"
              : `the action of '${Clash<Actions, Passed>}' returns another type in this version`
      : never
    : never;

/** A field that the earlier params lack gets the current schema's default. */
type TakesParams<Params, Input, Had, Sent> =
  Fits<Had, Params> extends true
    ? true
    : unknown extends Input
      ? false
      : Fits<[Sent, Had], [Input, Lacking<Params>]>;

/** The `object` turns off the compiler's refusal of a value that has none of the fields. */
type Lacking<T> = T extends readonly (infer Item)[]
  ? readonly Lacking<Item>[]
  : T extends object
    ? object & { readonly [K in keyof T]?: Lacking<T[K]> }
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

/** The labels at which no function can give what both versions take, in calls too. */
type Clash<Now, Then> = {
  [L in keyof (Now | Then) & string]: [AnswerOf<Now[L]>] extends [never]
    ? [Nested<Now[L]>, Nested<Then[L]>] extends [infer A, infer B]
      ? [A] extends [never]
        ? never
        : [B] extends [never]
          ? [AnswerOf<Then[L]>] extends [never]
            ? never
            : L
          : Clash<A, B>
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

/** The entries of a role, or of a call. */
type Nested<One> = One extends string | undefined | Run
  ? never
  : "accept" extends keyof One
    ? never
    : One;

/** The private inputs of all versions together. `Inline` are the current version's, unless it is a contract. */
export type DeviceOfAll<Versions, Inline> = Versions extends readonly [infer First, ...infer Others]
  ? AddedInputs<TypesOf<First>["device"], Inline> & DeviceOfAll<Others, Inline>
  : Versions extends readonly []
    ? unknown
    : AddedInputs<TypesOf<Versions[number & keyof Versions]>["device"], Inline>;

/** An input that an inline version has dropped is optional, since programs for release 0.2 start sessions without it. */
type AddedInputs<Earlier, Inline> =
  Fits<Earlier, Inline> extends false
    ? Earlier
    : Fits<Inline, Earlier> extends true
      ? unknown
      : unknown extends Inline
        ? unknown
        : Partial<Earlier>;

/** The actions that serve all versions. `Given` is what every action gets in any of them, as `{ params, device }`. */
export type ActionsOfAll<Versions, Given> = [Contracts<Versions>] extends [never]
  ? unknown
  : ByRole<Contracts<Versions>, Given, unknown extends TypesOf<Versions>["actions"] ? true : false>;

/** The protocol of one role takes only that role's actions, even if an earlier version has all roles. */
export type OfOwn<Actions, Own> = string extends Own ? Actions : OfRoles<Actions, Own>;

/** It matches `actions` alone, so that the compiler also resolves it for a protocol whose other types are generic. */
type Contracts<Version> = Version extends {
  readonly "~types"?: { readonly actions?: infer Actions };
}
  ? unknown extends Actions
    ? never
    : Actions
  : never;

/** Below, `All` is a union with one member for each version. */
type KeysIn<All> = All extends unknown ? keyof All : never;

type NeededIn<All> = All extends unknown
  ? { [K in keyof All]-?: object extends Pick<All, K> ? never : K }[keyof All]
  : never;

type At<All, K> = All extends unknown ? All[K & keyof All] : never;

/** `T`. Versions have no short name, so the compiler prints the sentence in its place, as it does for `NoView`. @tier internal */
export type ActionsByRole<_Sentence extends string, T> = { readonly [R in keyof T]: T[R] };

/** The same for one role's actions. @tier internal */
export type OneActionPerStep<_Sentence extends string, T> = { readonly [L in keyof T]: T[L] };

/** The same for an action's context. @tier internal */
export type KnownAtStep<_Sentence extends string, T> = { readonly [K in keyof T]: T[K] };

/** `HasInline`: a version has all its code, so its type does not say what a role knows at a step. */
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

/** The condition keeps this alias's name out of messages. */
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

/** A function, or the sentence that refuses one. */
type AcceptIn<One> = One extends string ? never : At<One, "accept">;

type ChecksIn<One> = Extract<AcceptIn<One>, (payload: never, context: never) => unknown>;

type Check<All, Given, HasInline> = (
  // An inline version's type does not say what its payload is.
  payload: HasInline extends true ? unknown : ArgumentsOf<All>[0],
  context: Known<
    ArgumentsOf<All>[1] | (HasInline extends true ? Untold<ArgumentsOf<All>[1]> : never),
    Given
  >,
) => Awaitable<Verdict>;

type ArgumentsOf<Accept> = Accept extends (
  payload: infer Payload,
  context: infer Context,
) => unknown
  ? [Payload, Context]
  : never;

type Untold<Context> = Omit<Context, Capitalize<string> | "turn" | "last">;

/** What only some versions know is optional. */
type Known<All, Given> = KnownAtStep<
  "the values that the role knows here in some version: the earlier steps that it sent, received or computed, and turn and last if it sees every iteration",
  { readonly [K in keyof All & string]: K extends keyof Given ? All[K] & Given[K] : All[K] } & {
    readonly [K in Exclude<KeysIn<All>, keyof All>]?: At<All, K>;
  }
>;
