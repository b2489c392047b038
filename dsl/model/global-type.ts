/**
 * The type-level form of a global type, which `Chain` builds up: the header, the list of steps, and
 * the "facts", the values that each role knows. `global.ts` has the same structure as values.
 *
 * In the type parameters, `L` is a step's label, and `By`, `To` and `At` are its roles. `Declared`
 * maps each label to its event or the type of its value. Keys that start with `~` exist only in
 * types.
 */
import type { ActionContext, CommonContext } from "./action.ts";
import type { AmountFunction, AmountFunctionWithKeys, AnyAmount, NumberParam } from "./amount.ts";
import type { AbortEvent } from "./event.ts";
import type { GlobalType } from "./global.ts";
import type { HeldKeys, SharedKeys } from "./keys.ts";
import type { Everyone, Participants } from "./role.ts";
import type { SenderType } from "./sendable.ts";
import type { Duration } from "./duration.ts";
import type { ADurationSuchAs, NeedsOnly, NotGenerated } from "./hints.ts";

/** A value that only carries the type `T`. `type<T>()` returns one. @tier internal */
export interface TypeWitness<T> {
  readonly witness?: (value: T) => T;
}

/**
 * A type-level list that grows at its end, so that appending takes constant time: `[A, B]` is
 * `Snoc<Snoc<Nil, A>, B>`.
 * @tier internal
 */
export interface Snoc<Init, Last> {
  readonly init: Init;
  readonly last: Last;
}

/**
 * A list of steps (`Snoc`) whose last step has extra data, `beside`, from which the types of
 * `actions` are computed. The data is kept outside the step because projection compares the steps
 * of branches, and must ignore it.
 * @tier internal
 */
export interface StepAfter<Init, Last, Beside> extends Snoc<Init, Last> {
  /**
   * Extra data about the last step, which depends on its verb:
   * - a call: the callee's type if a role passes actions to it, and otherwise `unknown`
   * - any other step: the names of the options that the author wrote, such as `"by" | "schema"`
   */
  readonly beside: Beside;
}

/**
 * The empty type-level list. It is a string so that the compiler can tell it from a `Snoc` without
 * a structural comparison.
 * @tier internal
 */
export type Nil = "nil";

/**
 * Maps each role to the values that it knows. The key `everyone` has the values that all roles
 * know.
 * @tier internal
 */
export type AnyFacts = { readonly [role: string]: unknown };

/**
 * The type-level header of a choreography. Its members are computed once, because every step of the
 * chain reads them.
 * @tier internal
 */
export interface HeadType {
  readonly name: string;
  /** Names of the roles that one device plays. */
  readonly ones: string;
  /** Names of the role families. */
  readonly families: string;
  /** Names of all roles. */
  readonly roles: string;
  /** Names of all roles, and `everyone`. */
  readonly all: string;
  readonly params: unknown;
  /** The params as a caller gives them, before their schema has parsed them. */
  readonly input: unknown;
  /**
   * Maps each option name to the roles that can send a message with that option. A family can send
   * only with `only`.
   */
  readonly writers: Writers<string, string>;
  /** The type of a timeout or a count in this choreography. */
  readonly amount: AnyAmount;
  /**
   * An object type with the single option `within`, the deadline. Each message verb adds it to its
   * options.
   */
  readonly span: unknown;
  /**
   * Maps each option name to the required options that it provides. For example, `until` provides
   * `within`.
   */
  readonly supplies: Supplied<string>;
  /** The standard context of a role's action (`ActionContext`), without step values. */
  readonly own: unknown;
  /** The part of an action's standard context (`own`) that is the same on every device. */
  readonly common: unknown;
  readonly abort: AbortEvent;
  /** `"rerun"` if the header has `rerun: true`, and otherwise `never`. */
  readonly reruns: string;
  /** True if the header has `sealed: true`. */
  readonly sealed: boolean;
  /** True if the header has `sealed: false`. */
  readonly isReadable: boolean;
  /** The options that oblige a `send` or `distribute` to give `sealed`: `schema` and `event` if it has a bystander. */
  readonly exposing: string;
}

/** The names of the threshold keys in the header `H`. @tier internal */
export type KeysOf<H extends HeadType> = H["common"] extends { readonly keys: infer Keys }
  ? keyof Keys & string
  : never;

/**
 * `H["own"]` without the keys' shares: the context of `accept`, and of an action with `unblinds`. It is
 * not a member of `HeadType`, or the compiler would compute it for each header to check that constraint.
 * @tier internal
 */
export type UnsharedIn<H> = H["unshared" & keyof H];

/**
 * Maps each option of a message to the roles that `by` can name with it: the single-device roles
 * `Ones`, or `Families`. A verb indexes it by all the options that the author wrote, so `by`
 * accepts a family only if one of them is `only` or unknown.
 */
interface Writers<Ones, Families> {
  readonly [unknownOption: string]: Ones | Families | NeedsOnly<Families>;
  readonly by: Ones | NeedsOnly<Families>;
  readonly event: Ones;
  readonly schema: Ones;
  readonly payload: Ones;
  readonly accept: Ones;
  readonly within: Ones;
  readonly until: Ones;
  readonly interrupts: Ones;
  readonly onTimeout: Ones;
  readonly to: Ones;
  readonly sealed: Ones;
  readonly once: Ones;
  readonly undo: Ones;
  readonly commits: Ones;
  readonly retry: Ones;
  readonly only: Families;
  readonly toOnly: Ones;
  readonly failover: Ones;
  readonly pins: Ones;
}

/**
 * The table with which a message verb finds missing options. It maps each option to the options
 * that it provides: normally just itself, but `until` also provides `within`. `Defaults`, the
 * options that the header provides, are listed under `by` because every step has that.
 *
 * A step is complete if its options provide all that it requires, and also all that it has written.
 * The second rule catches a `payload` without a type: only `event`, `schema` and `pins` provide
 * `payload`.
 */
interface Supplied<Defaults extends string> {
  /**
   * An unknown option provides everything, since it may be the missing one misspelt, and is
   * reported separately.
   */
  readonly [unknownOption: string]: string;
  readonly by: "by" | Defaults;
  readonly to: "to";
  readonly atLeast: "atLeast";
  readonly within: "within";
  readonly until: "until" | "within";
  readonly interrupts: "interrupts" | "within";
  readonly onTimeout: "onTimeout";
  readonly event: "event" | "payload";
  readonly schema: "schema" | "payload";
  readonly payload: never;
  readonly accept: "accept";
  readonly only: "only";
  readonly toOnly: "toOnly";
  readonly failover: "failover";
  readonly once: "once";
  readonly undo: "undo";
  readonly commits: "commits";
  readonly retry: "retry";
  readonly pins: "pins" | "payload";
  readonly sealed: "sealed";
}

/**
 * The header of one choreography. `Ones` and `Families` are its role names by kind, `Device` its
 * private inputs, and `Input` its params before parsing. `Defaults` has `"within"` if it has a
 * default deadline, `"rerun"` for `rerun: true`, `"seals"` for `sealed: true`, and `"readable"` for `sealed: false`.
 * `in out` declares their variance, so that the compiler need not compute it.
 * @tier internal
 */
export interface Head<
  in out Name extends string,
  in out Ones extends string,
  in out Families extends string,
  in out Params,
  in out Device,
  in out Abort extends AbortEvent,
  in out Input = unknown,
  in out Defaults extends string = never,
> extends HeadType {
  readonly name: Name;
  readonly ones: Ones;
  readonly families: Families;
  readonly roles: Ones | Families;
  readonly all: Ones | Families | Everyone;
  readonly params: Params;
  readonly input: SenderType<Input, Params>;
  readonly writers: Writers<Ones, Families>;
  // Written inline, not as an alias, so that errors list the names of the parameters.
  readonly amount:
    | number
    | NumberParam<Params>
    | AmountFunction<Params, Participants<Ones, Families>>;
  // A type literal for speed: with an interface, the compiler would resolve the member again at
  // each step.
  readonly span: {
    /**
     * How long receivers wait after reaching this step: a duration such as `"30s"`, or a number of
     * epochs. The name of a numeric parameter or a function of the parameters also gives epochs.
     * Defaults to the header's `within`.
     */
    readonly within?:
      | ADurationSuchAs
      | number
      | Duration
      | NumberParam<Params>
      | AmountFunction<Params, Participants<Ones, Families>>;
  };
  readonly supplies: Supplied<Defaults>;
  readonly own: ActionContext<Params, Device, Participants<Ones, Families>>;
  readonly unshared: ActionContext<Params, Device, Participants<Ones, Families>>;
  readonly common: CommonContext<Params, Participants<Ones, Families>>;
  readonly abort: Abort;
  readonly reruns: Defaults & "rerun";
  readonly sealed: "seals" extends Defaults ? true : false;
  readonly isReadable: "readable" extends Defaults ? true : false;
  readonly exposing: [Defaults & ("seals" | "readable")] extends [never]
    ? [Families | Third<Ones>] extends [never]
      ? never
      : "schema" | "event"
    : never;
}

/** The members of the union `All` if it has at least three, and otherwise `never`. */
type Third<All, First = All> = First extends unknown ? Second<Exclude<All, First>> : never;

type Second<All, First = All> = First extends unknown ? Exclude<All, First> : never;

/**
 * The header `H` with the threshold keys `Keys`, which every context then has. It wraps `Head`, so
 * that a choreography without keys does not pay for them.
 * @tier internal
 */
export interface HeadWithKeys<H extends HeadType, Keys extends string> extends HeadType {
  readonly name: H["name"];
  readonly ones: H["ones"];
  readonly families: H["families"];
  readonly roles: H["roles"];
  readonly all: H["all"];
  readonly params: H["params"];
  readonly input: H["input"];
  readonly writers: H["writers"];
  readonly amount:
    | number
    | NumberParam<H["params"]>
    | AmountFunctionWithKeys<H["params"], Participants<H["ones"], H["families"]>, Keys>;
  readonly span: {
    /**
     * How long receivers wait after reaching this step: a duration such as `"30s"`, or a number of
     * epochs. The name of a numeric parameter or a function of the parameters also gives epochs.
     * Defaults to the header's `within`.
     */
    readonly within?:
      | ADurationSuchAs
      | number
      | Duration
      | NumberParam<H["params"]>
      | AmountFunctionWithKeys<H["params"], Participants<H["ones"], H["families"]>, Keys>;
  };
  readonly supplies: H["supplies"];
  readonly own: H["own"] & HeldKeys<Keys>;
  readonly unshared: UnsharedIn<H> & SharedKeys<Keys>;
  readonly common: H["common"] & SharedKeys<Keys>;
  readonly abort: H["abort"];
  readonly reruns: H["reruns"];
  readonly sealed: H["sealed"];
  readonly isReadable: H["isReadable"];
  readonly exposing: H["exposing"];
}

/**
 * The header as seen inside a loop: the contexts of actions also have `Turn` (the fields `turn` and
 * `last`).
 * @tier internal
 */
export interface HeadInTurn<H extends HeadType, Turn> extends HeadType {
  readonly name: H["name"];
  readonly ones: H["ones"];
  readonly families: H["families"];
  readonly roles: H["roles"];
  readonly all: H["all"];
  readonly params: H["params"];
  readonly input: H["input"];
  readonly writers: H["writers"];
  readonly amount: H["amount"];
  readonly span: H["span"];
  readonly supplies: H["supplies"];
  readonly own: H["own"] & Turn;
  readonly unshared: UnsharedIn<H> & Turn;
  readonly common: H["common"] & Turn;
  readonly abort: H["abort"];
  readonly reruns: H["reruns"];
  readonly sealed: H["sealed"];
  readonly isReadable: H["isReadable"];
  readonly exposing: H["exposing"];
}

/**
 * Carries the final type parameters of a finished choreography's chain in a phantom property.
 * `Declared` maps each label to its event or the type of its value, and `Result` is the label in
 * `returns`.
 * @tier internal
 */
export interface ChoreographyType<
  H extends HeadType,
  Facts,
  Steps,
  Declared,
  Result extends string,
> {
  readonly "~type"?: {
    readonly head: H;
    readonly facts: Facts;
    readonly steps: Steps;
    readonly declared: Declared;
    readonly result: Result;
  };
}

/** A finished choreography: its global type as data, and as types in `ChoreographyType`. @tier internal */
export interface Choreography<H extends HeadType, Facts, Steps, Declared, Result extends string>
  extends GlobalType<unknown>, ChoreographyType<H, Facts, Steps, Declared, Result> {
  // These properties never exist. They make the compiler print a hint if a choreography is passed
  // where its generated protocol is expected.
  readonly scripts?: NoProtocol<NotGenerated>;
  readonly digest?: NoProtocol<NotGenerated>;
}

interface NoProtocol<Todo extends string> {
  readonly "~todo": Todo;
}

/** The value `T` under the label `L`. @tier internal */
export type Known<L extends string, T> = { readonly [K in L]: T };

/**
 * Records that the roles `Audience` know a `T` under the label `L`: `Fact<"a", "Ask", T>` is
 * `{ a: { Ask: T } }`. A chain's `Facts` is the intersection of these, so adding a fact takes
 * constant time and `Facts[R]` is everything that role `R` knows.
 * @tier internal
 */
export type Fact<Audience extends string, L extends string, T> = {
  readonly [R in Audience]: Known<L, T>;
};

/** The values of `Role` in the `Facts` that a part adds, which may have none for it. @tier internal */
export type FactsOf<Facts, Role> = Role extends keyof Facts ? Facts[Role] : unknown;

/**
 * Stores the facts that a branch, block or loop body adds, as seen from inside it, where they are not
 * optional. The actions in a script are typed with them.
 * @tier internal
 */
export interface FactsInside<Facts, Part extends string = never> {
  readonly "~inner": Facts;
  /**
   * The values that each role learns inside a branch, block or loop body, for typing the actions
   * that are passed in `actions`. The key is a loop's label, or `"STEP: PART"` for a branch or a
   * block.
   */
  readonly "~facts": Known<Part, Facts>;
}

/**
 * Stores the extra context (`turn`, `last`) of a loop's actions, also keyed by the loop's label.
 * @tier internal
 */
export interface TurnInside<Turn, Loop extends string = never> {
  readonly "~turn": Turn;
  readonly "~turns": Known<Loop, Turn>;
}

/**
 * The facts with which a branch, block or loop body starts. As a single member of its intersection,
 * they can be taken out again, which leaves the facts that the part has added.
 * @tier internal
 */
export type FactsAround<Facts> = { readonly [R in keyof Facts]: Facts[R] };

/**
 * Links the `Declared` of a branch, block or loop body to that of the enclosing chain, so that
 * `check` can refer to events outside it.
 * @tier internal
 */
export interface DeclaredAround<Declared> {
  readonly "~outer": Declared;
}

/** Marks the event of a step that every member of a family takes. @tier internal */
export interface OfEachMember {
  readonly "~gathered"?: true;
}

/**
 * A phantom marker on the event of a broadcast with `pins`, which fixes the contributions to the
 * collect `Of` that count.
 * @tier internal
 */
export interface OfPin<Of> {
  readonly "~pins"?: Of;
}

/**
 * Matches any type-level step that has no nested steps and is not a jump. `by` is the role that
 * performs it.
 * @tier internal
 */
export interface SimpleStep {
  readonly verb:
    | "broadcast"
    | "send"
    | "collect"
    | "distribute"
    | "local"
    | "wait"
    | "check"
    | "call";
  readonly by: unknown;
  readonly to?: unknown;
}

/**
 * A `broadcast` with the label `L` by the role `By`. Here and below, `Given` is the union of the
 * step's written options that its scripts must also have, such as `"accept"`.
 * @tier internal
 */
export interface BroadcastStep<L extends string, By extends string, Given> {
  readonly verb: "broadcast";
  readonly label: L;
  readonly by: By;
  readonly given: Given;
}

/**
 * A `send` from `By` to `To`. `Each` is true if `To` is a family, whose members each get an event
 * of their own.
 * @tier internal
 */
export interface SendStep<
  L extends string,
  By extends string,
  To extends string,
  Each extends boolean,
  Given,
> {
  readonly verb: "send";
  readonly label: L;
  readonly by: By;
  readonly to: To;
  readonly each: Each;
  readonly given: Given;
}

/**
 * A `collect` from the family `By`. `Count` is its `atLeast`.
 * @tier internal
 */
export interface CollectStep<L extends string, By extends string, Count, Given> {
  readonly verb: "collect";
  readonly label: L;
  readonly by: By;
  readonly atLeast: Count;
  readonly given: Given;
}

/**
 * A `distribute` from the family `By` to `To`. `Count` is its `atLeast`.
 * @tier internal
 */
export interface DistributeStep<
  L extends string,
  By extends string,
  To extends string,
  Count,
  Given,
> {
  readonly verb: "distribute";
  readonly label: L;
  readonly by: By;
  readonly to: To;
  readonly atLeast: Count;
  readonly given: Given;
}

/**
 * A `local` step at the role `At`. `Unblinds` is `true` if it has the option `unblinds`, which lets
 * an action at `everyone` read private inputs.
 * @tier internal
 */
export interface LocalStep<L extends string, At extends string, Unblinds> {
  readonly verb: "local";
  readonly label: L;
  readonly by: At;
  readonly unblinds: Unblinds;
}

/**
 * A `wait` at `At` that sleeps for `Span` epochs. `Count` members of the family `By` can veto it.
 * @tier internal
 */
export interface WaitStep<L extends string, At extends string, Span, By, Count> {
  readonly verb: "wait";
  readonly label: L;
  readonly by: At;
  readonly epochs: Span;
  readonly vetoedBy: By;
  readonly atLeast: Count;
}

/**
 * A `check` at the role `At`, which looks for the event of the earlier step `Of`.
 * @tier internal
 */
export interface CheckStep<L extends string, At extends string, Of extends string> {
  readonly verb: "check";
  readonly label: L;
  readonly by: At;
  readonly of: Of;
}

/** Marks a step that has nested steps, or that jumps (`again`, `abort`). */
interface CompositeStep {
  readonly composite: true;
}

/**
 * A choice that `By` decides. `Branches` is a `Snoc` list of `StepsPart`.
 * @tier internal
 */
export interface ChoiceStep<L extends string, By extends string, Branches> extends CompositeStep {
  readonly verb: "choice";
  readonly label: L;
  readonly by: By;
  readonly branches: Branches;
}

/** A choice that one member of the family `By` makes. @tier internal */
export interface MemberChoiceStep<L extends string, By extends string, Branches> extends ChoiceStep<
  L,
  By,
  Branches
> {
  readonly only: true;
}

/**
 * A branch or a block: its first label and its list of steps.
 * @tier internal
 */
export interface StepsPart<L extends string, Steps> {
  readonly label: L;
  readonly steps: Steps;
}

/**
 * A loop over `Steps`. `Most` is its `atMost`.
 * @tier internal
 */
export interface RecStep<L extends string, Most, Steps> extends CompositeStep {
  readonly verb: "rec";
  readonly label: L;
  readonly atMost: Most;
  readonly steps: Steps;
}

/** @tier internal */
export interface AgainStep<L extends string> extends CompositeStep {
  readonly verb: "again";
  readonly label: L;
}

/**
 * Blocks that run concurrently. `Blocks` is a `Snoc` list of `StepsPart`.
 * @tier internal
 */
export interface ParallelStep<L extends string, Blocks> extends CompositeStep {
  readonly verb: "parallel";
  readonly label: L;
  readonly blocks: Blocks;
}

/** A race: parallel blocks whose arbiter `First` records which block ends first. @tier internal */
export interface RaceStep<L extends string, Blocks, First extends string> extends ParallelStep<
  L,
  Blocks
> {
  readonly first: First;
}

/**
 * A `call`, `acquire` or `release` step. `Callee` is the header of the nested choreography. `Given`
 * holds its option names and the markers of `call-marks.ts`.
 * @tier internal
 */
export interface CallStep<L extends string, Callee, Players, Given> {
  readonly verb: "call";
  readonly label: L;
  readonly by: unknown;
  readonly callee: Callee;
  /** Maps each role of the callee to the caller's role that plays it. */
  readonly roles: Players;
  readonly given: Given;
}

/** @tier internal */
export interface AbortStep<By extends string> extends CompositeStep {
  readonly verb: "abort";
  readonly by: By;
}
