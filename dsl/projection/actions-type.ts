/**
 * Type level: the actions that each role of a contract passes at run time, each with what the role knows at its step.
 *
 * A step's context is not kept while the chain grows, since a declaration file would then repeat all earlier facts at
 * every step. It is cut from the facts at the end of the step's own chain, by the labels that came before.
 */
import type { Accept, Addressee, Awaitable } from "../action.ts";
import type { EachIn, PassingInputs, WithMember } from "../call-marks.ts";
import type { AnyEvent, ByGroup, InputOf, PayloadOf } from "../event.ts";
import type {
  ChoreographyType,
  HeadType,
  Known,
  Nil,
  Snoc,
  StepAfter,
  StepsPart,
} from "../global-type.ts";
import type { Retry } from "../retry.ts";
import type { Everyone } from "../role.ts";

/** What `undo` learns of the call that it compensates. */
export interface Undone {
  /** The key that the action received. */
  readonly idempotencyKey: string;
  /** The session that has no result with the action's answer. */
  readonly session: { readonly id: string };
  /** The step's label. */
  readonly step: string;
}

/**
 * By role, the actions of choreography `G`; `unknown` if it has all its code inline. `Uncounted` names the loops whose
 * iterations a role cannot count, as `"PROTOCOL ROLE LOOP"`: only the generator can work them out.
 */
export type ActionsIn<G, Uncounted> =
  G extends ChoreographyType<infer H, unknown, infer Steps, unknown, string>
    ? ByRole<G, H["roles"], PassingRoles<Steps, never>, Uncounted>
    : unknown;

type ByRole<G, Roles extends string, Passing, Uncounted> = [Passing] extends [never]
  ? unknown
  : ActionsByRole<
      "actions lists, under the name of each role that is played here, the functions that the contract leaves out of that role's steps, and it has nothing for other roles",
      { readonly [R in Roles & Passing]: ActionsFor<G, R, Uncounted> } & {
        readonly [R in Exclude<Roles, Passing>]?: ActionsFor<G, R, Uncounted>;
      }
    >;

/** `T`. The compiler prints the sentence in its place, as it does for `NoView`. */
export type ActionsByRole<_Sentence extends string, T> = { readonly [R in keyof T]: T[R] };

/** Whether a step leaves its function out, by the options that it was given. */
type IsOpen<Given> = [Given & ("payload" | "action" | "pins" | "decide")] extends [never]
  ? [Given & ("event" | "schema" | "result" | "branches")] extends [never]
    ? false
    : true
  : false;

interface AnySteps {
  readonly init: unknown;
  readonly last: { readonly verb: string };
  readonly beside?: unknown;
}

/** The commonest steps have their function, and are told apart at the least cost. */
type PassingRoles<Steps, Found> = Steps extends AnySteps
  ? PassingRoles<
      Steps["init"],
      Steps["last"]["verb"] extends "broadcast" | "send" | "collect" | "distribute" | "local"
        ? "payload" extends Steps["beside"]
          ? Found
          : Found | OwnerIfOpen<Steps["last"], Steps["beside"]>
        : Found | PassingInside<Steps["last"], Steps["beside"]>
    >
  : Found;

type OwnerIfOpen<Step, Given> =
  IsOpen<Given> extends true
    ? Step["by" & keyof Step]
    : IsEmpty<Given> extends true
      ? MayPass
      : never;

/** Whether a step is a message without a payload, by the options that it was given. */
type IsEmpty<Given> = [Given & ("event" | "schema" | "pins" | "at" | "branches")] extends [never]
  ? true
  : false;

/** Among the roles that must pass an action, it marks that one may: for an empty message. No role looks like it. */
type MayPass = "~optional";

type PassingInside<Step, Beside> = Step extends { readonly branches: infer Parts }
  ? OwnerIfOpen<Step, Beside> | PassingInParts<Parts>
  : Step extends { readonly blocks: infer Parts }
    ? PassingInParts<Parts>
    : Step extends { readonly steps: infer Body }
      ? PassingRoles<Body, never>
      : Step extends { readonly roles: infer Players }
        ?
            | Players[PassingIn<Beside> & keyof Players]
            | (PassingIn<Beside> & MayPass)
            | PassingInputs<At<Step, "given">>
        : never;

type PassingInParts<Parts> =
  Parts extends Snoc<infer Init, { readonly steps: infer Steps }>
    ? PassingRoles<Steps, never> | PassingInParts<Init>
    : never;

/** The roles of `G` that pass an action. */
type PassingIn<G> =
  G extends ChoreographyType<HeadType, unknown, infer Steps, unknown, string>
    ? PassingRoles<Steps, never>
    : never;

/** What a call keeps of its callee: nothing, unless a role passes actions to it. */
export type IfContract<G> = [PassingIn<G>] extends [never] ? unknown : G;

/** A chain as its steps see it: its key in `"~facts"`, and the innermost loop around it with what the loops give. */
interface Scope<Part, Turn, Loop> {
  readonly part: Part;
  readonly turn: Turn;
  readonly loop: Loop;
}

type AnyScope = Scope<unknown, unknown, unknown>;

/**
 * One place at which a step is written; `Before` are the labels of the steps that precede it. It holds no facts: the
 * compiler would walk them all each time that it tests a site.
 */
interface Site<Step, Beside, In, Before> {
  readonly step: Step;
  readonly beside: Beside;
  readonly scope: In;
  readonly before: Before;
}

interface AnyStep {
  readonly verb: string;
  readonly label: string;
  readonly by: unknown;
}

type AnySite = Site<AnyStep, unknown, AnyScope, unknown>;

type Reversed<Steps, Out> = Steps extends AnySteps
  ? Reversed<Steps["init"], StepAfter<Out, Steps["last"], Steps["beside"]>>
  : Out;

type SitesIn<Steps, In extends AnyScope, Before, Turns> = Walk<
  Reversed<Steps, Nil>,
  In,
  Before,
  Turns,
  never
>;

/** `List` has the first step last. `Turns` has what each loop gives its actions. */
type Walk<List, In extends AnyScope, Before, Turns, Found> = List extends AnySteps
  ? List["last"] extends { readonly composite: true }
    ? Past<
        List["init"],
        In,
        Before,
        Turns,
        Found,
        SitesInside<List["last"], List["beside"], In, Before, Turns>
      >
    : Walk<
        List["init"],
        In,
        Before | At<List["last"], "label">,
        Turns,
        Found | Site<List["last"], List["beside"], In, Before>
      >
  : Found;

type Past<List, In extends AnyScope, Before, Turns, Found, Inner> = Walk<
  List,
  In,
  Before | LabelAt<Inner>,
  Turns,
  Found | Inner
>;

type LabelAt<S> = S extends AnySite ? S["step"]["label"] : never;

type SitesInside<Step, Beside, In extends AnyScope, Before, Turns> = Step extends {
  readonly branches: infer Parts;
  readonly label: infer L extends string;
}
  ? Site<Step, Beside, In, Before> | SitesInParts<Parts, L, In, Before, Turns>
  : Step extends { readonly blocks: infer Parts; readonly label: infer L extends string }
    ? SitesInParts<Parts, L, In, Before, Turns>
    : Step extends { readonly steps: infer Body; readonly label: infer L }
      ? SitesIn<Body, Scope<L, In["turn"] & At<Turns, L>, L>, Before, Turns>
      : never;

type SitesInParts<Parts, Step extends string, In extends AnyScope, Before, Turns> =
  Parts extends Snoc<infer Init, StepsPart<infer L, infer Steps>>
    ?
        | SitesIn<Steps, Scope<`${Step}: ${L}`, In["turn"], In["loop"]>, Before, Turns>
        | SitesInParts<Init, Step, In, Before, Turns>
    : never;

type At<T, Key> = T[Key & keyof T];

/**
 * What is the same for all entries of one role. The compiler walks these arguments again for each action, so the
 * generator passes an interface for `G`, which it does not look into.
 */
interface Passer<G, Role extends string, Uncounted> {
  readonly name: At<Of<G, "head">, "name"> & string;
  readonly own: At<Of<G, "head">, "own">;
  /** The facts at the end of each chain. */
  readonly parts: Known<"", Of<G, "facts">> &
    ("~facts" extends keyof Of<G, "declared"> ? At<Of<G, "declared">, "~facts"> : unknown);
  readonly declared: Of<G, "declared">;
  readonly role: Role;
  readonly uncounted: Uncounted;
}

type Of<G, Key> = At<NonNullable<At<G, "~type">>, Key>;

interface AnyPasser {
  readonly name: string;
  readonly own: unknown;
  readonly parts: unknown;
  readonly declared: unknown;
  readonly role: string;
  readonly uncounted: unknown;
}

/** The actions of one role of `G`. */
type ActionsFor<G, Role extends string, Uncounted> = G extends unknown
  ? Entries<
      SitesIn<Of<G, "steps">, Scope<"", unknown, never>, never, At<Of<G, "declared">, "~turns">>,
      Passer<G, Role, Uncounted>
    >
  : never;

/** Where a label is in several branches, it has the union of its sites. */
type ByLabel<Sites> = { readonly [S in Sites as LabelAt<S>]: S extends AnySite ? S : never };

type Entries<Sites, P extends AnyPasser> = EntriesOf<
  ByLabel<Sites>,
  LabelAt<Sites>,
  LabelIfPassed<Sites, P["role"]>,
  P
>;

/**
 * Other roles' steps are listed too, because the compiler does not look for excess properties in what a function
 * returns. The condition keeps this alias's name out of messages.
 */
type EntriesOf<
  Sites extends { readonly [label: string]: AnySite },
  All extends string,
  Passed extends string,
  P extends AnyPasser,
> = P["role"] extends string
  ? OneActionPerStep<
      `${P["role"]} passes one action for each of its steps that has no payload, action or decide in the contract, under the label of that step, and passes no action for any other step`,
      { readonly [L in Passed]: PassedEntry<Sites[L], P> } & {
        readonly [L in Exclude<All, Passed>]?: OtherEntry<Sites[L], P>;
      }
    >
  : never;

/** `T`. The compiler prints the sentence in its place. */
export type OneActionPerStep<_Sentence extends string, T> = { readonly [L in keyof T]: T[L] };

type LabelIfPassed<S, Role> = S extends AnySite ? LabelIfOpen<S, Role> : never;

type LabelIfOpen<S extends AnySite, Role> = S["step"]["verb"] extends "call"
  ? Role extends PassingInside<S["step"], S["beside"]>
    ? S["step"]["label"]
    : never
  : Role extends S["step"]["by"]
    ? IsOpen<S["beside"]> extends true
      ? S["step"]["label"]
      : never
    : never;

type PassedEntry<S extends AnySite, P extends AnyPasser> = S["step"]["verb"] extends "call"
  ? CalleeEntry<S, P>
  : Action<
      `the action of '${S["step"]["label"]}' must be a function, or { run }, that takes what ${P["role"]} knows at this step and returns ${Returning[S["step"]["verb"] & keyof Returning]}`,
      ContextAt<S, P> & AddressedIn<S["step"]>,
      AnswerAt<S["step"], P["declared"]>,
      S,
      P
    >;

interface Returning {
  readonly broadcast: Returning["send"];
  readonly send: "a payload that the schema of this step accepts";
  readonly collect: Returning["send"];
  readonly distribute: Returning["send"];
  readonly local: "a value of the type that is the result of this step";
  readonly choice: "the first label of one of the branches of this choice";
}

/** A role's code for one step. */
export type Action<
  Sentence extends string,
  Context,
  Answer,
  S extends AnySite,
  P extends AnyPasser,
> = Run<Sentence, Context, Answer> | ActionParts<Context, Answer, S, P>;

type Run<_Sentence extends string, Context, Answer> = (context: Context) => Awaitable<Answer>;

interface ActionParts<Context, Answer, S extends AnySite, P extends AnyPasser> {
  /** Computes the step's payload, value or branch. */
  readonly run: (context: Context) => Awaitable<Answer>;
  /** This role's private check of each event that it receives at this step. */
  readonly accept?: IsReceiver<S["step"], P["role"]> extends true
    ? CheckAt<S, P>
    : `${P["role"]} receives nothing at '${S["step"]["label"]}': leave accept out`;
  /** Compensates a `run` whose answer is in no result. It makes the step `once` for this role. */
  readonly undo?: (answer: Answer, call: Undone) => unknown;
  /** Calls `run` again if it throws. */
  readonly retry?: Retry;
}

type OtherEntry<S extends AnySite, P extends AnyPasser> = S["step"]["verb"] extends "call"
  ? CalleeEntry<S, P>
  : [P["role"], IsEmpty<S["beside"]>] extends [S["step"]["by"], true]
    ? EmptyEntry<ContextAt<S, P> & AddressedIn<S["step"]>, S, P>
    : IsReceiver<S["step"], P["role"]> extends true
      ? OnlyCheck<
          `${WhyNoAction<S["step"], P["role"]>}, so ${P["role"]} can only pass a private check of the events that it receives there: remove this action, or write { accept: (payload, context) => verdict }`,
          S,
          P
        >
      : `${WhyNoAction<S["step"], P["role"]>}: remove it from the actions of ${P["role"]}`;

type EmptyEntry<Context, S extends AnySite, P extends AnyPasser> =
  | BeforeEmpty<Context>
  | ActionParts<Context, unknown, S, P>
  | (IsReceiver<S["step"], P["role"]> extends true ? OnlyCheck<"", S, P> : never);

/** The optional action of an empty message, which is sent when the action returns. */
export interface BeforeEmpty<Context> {
  (context: Context): unknown;
  readonly "~empty"?: true;
}

type WhyNoAction<Step extends AnyStep, Role> = Step["by"] extends Role | Everyone
  ? `'${Step["label"]}' needs no action, for the contract has all its code`
  : `'${Step["label"]}' is a step of ${Step["by"] & string}`;

/** A role's entry for a step at which it only receives. */
export interface OnlyCheck<_Sentence extends string, S extends AnySite, P extends AnyPasser> {
  /** This role's private check of each event that it receives at this step. */
  readonly accept: CheckAt<S, P>;
  readonly run?: never;
  readonly undo?: never;
  readonly retry?: never;
}

type CheckAt<S extends AnySite, P extends AnyPasser> =
  At<P["declared"], S["step"]["label"]> extends infer E extends AnyEvent
    ? E extends ByGroup
      ? `the account signs '${S["step"]["label"]}', and its signers would not see a private check: move this accept into the contract`
      : Accept<PayloadOf<E>, ContextAt<S, P>>
    : never;

/** With `only`, the other members of the sender's family receive too. */
type IsReceiver<Step extends AnyStep, Role> = Step extends { readonly to: infer To }
  ? Role extends To
    ? true
    : false
  : Step["verb"] extends "collect"
    ? true
    : Step extends { readonly verb: "broadcast"; readonly given: infer Given }
      ? Role extends Step["by"]
        ? "only" extends Given
          ? true
          : false
        : true
      : false;

/** The actions of the callee's role that this role plays. */
type CalleeEntry<S extends AnySite, P extends AnyPasser> =
  P["role"] extends PassingInputs<At<S["step"], "given">>
    ? InputsEntry<S, P> & (unknown extends S["beside"] ? unknown : CalleeActions<S, P>)
    : CalleeActions<S, P>;

/** A role's entry for a call whose `inputs` it passes. */
interface InputsEntry<S extends AnySite, P extends AnyPasser> {
  /** Computes this role's `device` in the callee. */
  readonly inputs: (
    context: ContextAt<S, P> & WithMember<EachIn<At<S["step"], "given">>>,
  ) => Awaitable<At<At<At<S["step"], "callee">, "own">, "device">>;
}

type CalleeActions<S extends AnySite, P extends AnyPasser> = unknown extends S["beside"]
  ? `'${S["step"]["label"]}' calls a choreography that has all its code: remove it from the actions`
  : [PlayedBy<S["step"], P["role"]>] extends [never]
    ? `${P["role"]} takes no part in the call '${S["step"]["label"]}': remove it from its actions`
    : ActionsFor<S["beside"], PlayedBy<S["step"], P["role"]>, P["uncounted"]>;

type PlayedBy<Step, Role> = Step extends { readonly roles: infer Players }
  ? { [As in keyof Players]: Players[As] extends Role ? As : never }[keyof Players] & string
  : never;

type ContextAt<S extends AnySite, P extends AnyPasser> = KnownAtStep<
  `${P["role"]} does not know this value at '${S["step"]["label"]}': an action reads only the earlier steps that its role sent, received or computed, and turn and last if it sees every iteration`,
  P["own"] & TurnAt<S["scope"], P> & InAnyBranch<FactsAt<S, P>>
>;

/** `T`. The compiler prints the sentence in its place. */
export type KnownAtStep<_Sentence extends string, T> = { readonly [K in keyof T]: T[K] };

/** A label in several branches has one action. A value that only some of them know is `undefined` in the others. */
type InAnyBranch<Each, Labels extends PropertyKey = KeysIn<Each>> = Each extends unknown
  ? [Labels] extends [keyof Each]
    ? Each
    : Each & Absent<Exclude<Labels, keyof Each>>
  : never;

type Absent<Labels extends PropertyKey> = { readonly [L in Labels]?: undefined };

type KeysIn<All> = All extends unknown ? keyof All : never;

type FactsAt<S, P extends AnyPasser> = S extends AnySite
  ? KnownBefore<S["scope"]["part"], P, S["before"] & keyof KnownIn<S["scope"]["part"], P>>
  : never;

/** As `Pick`, without the facts themselves as an argument. */
type KnownBefore<Part, P extends AnyPasser, Labels extends keyof KnownIn<Part, P>> = {
  readonly [L in Labels]: KnownIn<Part, P>[L];
};

type KnownIn<Part, P extends AnyPasser> = At<At<P["parts"], Part>, P["role"]>;

/** From any entry of a role's actions, what the role knows at the end of each chain. */
export type KnownByEntry<Entry> = Entry extends
  | ActionParts<infer _Context, infer _Answer, infer _Site, infer P>
  | OnlyCheck<string, infer _Site, infer P>
  ? { [Part in keyof P["parts"]]: KnownIn<Part, P> }[keyof P["parts"]]
  : never;

type Earlier<Values, Before> = Pick<Values, Before & keyof Values>;

type TurnAt<In extends AnyScope, P extends AnyPasser> = [In["loop"]] extends [never]
  ? unknown
  : [`${P["name"]} ${P["role"]} ${In["loop"] & string}` & P["uncounted"]] extends [never]
    ? ToldOf<In["turn"], keyof At<At<P["declared"], "~inner">, P["role"]>>
    : unknown;

/** Of the previous iteration, a role has only the values that it was told. */
type ToldOf<Turn, Labels> = Turn extends { readonly last: infer Last }
  ? Omit<Turn, "last"> & { readonly last: Earlier<Last, Labels> }
  : Turn;

type AddressedIn<Step> = Step extends { readonly each: true } | { readonly verb: "distribute" }
  ? Addressee
  : unknown;

type AnswerAt<Step extends AnyStep, Declared> = Step extends {
  readonly branches: infer Parts;
}
  ? FirstLabels<Parts>
  : Step["verb"] extends "local"
    ? At<Declared, Step["label"]>
    : InputOf<At<Declared, Step["label"]>>;

type FirstLabels<Parts> =
  Parts extends Snoc<infer Init, { readonly label: infer L }> ? L | FirstLabels<Init> : never;
