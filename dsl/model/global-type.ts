/**
 * Type level: the global type of a choreography, as its chain builds it: the head, what each role
 * knows, the steps, and what each label stands for.
 */
import type { ActionContext, CommonContext } from "./action.ts";
import type { AmountFunction, AnyAmount, NumberParam } from "./amount.ts";
import type { AbortEvent } from "./event.ts";
import type { GlobalType } from "./global.ts";
import type { Everyone, Participants } from "./role.ts";
import type { SenderType } from "./sendable.ts";
import type { Duration } from "./duration.ts";
import type { ADurationSuchAs, NotGenerated } from "./hints.ts";

/** Names a type where a value is asked for; see `type`. */
export interface TypeWitness<T> {
  readonly witness?: (value: T) => T;
}

/** A snoc list: its last element is at hand, so that appending costs the same at any length. */
export interface Snoc<Init, Last> {
  readonly init: Init;
  readonly last: Last;
}

/**
 * A list of steps with what the types of passed actions need of its last one: the options that it was given, or its
 * callee. That is kept beside the step, because projection compares the steps of branches.
 */
export interface StepAfter<Init, Last, Beside> extends Snoc<Init, Last> {
  readonly beside: Beside;
}

/** The empty list; not an object, so that the compiler sees at once that no other list is one. */
export type Nil = "nil";

/** Facts, by the role that knows them; under `everyone` stands what all know. */
export type AnyFacts = { readonly [role: string]: unknown };

/**
 * Type level: the head of a choreography. It holds names and types of the author's, worked out once:
 * every step of the chain reads them.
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
  /** Who can write one event, by the options that say so: with `only`, one of a family. */
  readonly writers: Writers<string, string>;
  /** What a span or a count can be. */
  readonly amount: AnyAmount;
  /** The option of every step that others wait for. */
  readonly span: unknown;
  /** What the options of a step meet of its needs. */
  readonly supplies: Supplied<string>;
  /** What every action is given beside facts; `common` is what is the same on every device. */
  readonly own: unknown;
  readonly common: unknown;
  readonly abort: AbortEvent;
}

/** Advice among the roles that `by` takes. As a pattern, it is not offered as a completion. */
type NeedsOnly<Families> = [Families] extends [never]
  ? never
  : `a family needs the option only${string}`;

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
 * The needs that each option of a step meets. Every step has `by`, so that stands for the head's `Defaults` too.
 * Each written option is a need that it meets itself, except `payload`, which needs a type.
 */
interface Supplied<Defaults extends string> {
  /** It may be the missing one, misspelt, and it has its own error. */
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

export interface Head<
  Name extends string,
  Ones extends string,
  Families extends string,
  Params,
  Device,
  Abort extends AbortEvent,
  Input = unknown,
  Defaults extends string = never,
> extends HeadType {
  readonly name: Name;
  readonly ones: Ones;
  readonly families: Families;
  readonly roles: Ones | Families;
  readonly all: Ones | Families | Everyone;
  readonly params: Params;
  readonly input: SenderType<Input, Params>;
  readonly writers: Writers<Ones, Families>;
  // Without a name of its own, so that the compiler tells the names of the parameters.
  readonly amount:
    | number
    | NumberParam<Params>
    | AmountFunction<Params, Participants<Ones, Families>>;
  // A literal: of an interface, the compiler would look up the member again at each step.
  readonly span: {
    /**
     * How long receivers wait after reaching this step: a duration such as `"30s"`, or a number of epochs. The name of
     * a numeric parameter or a function of the parameters also gives epochs. Defaults to the head's `within`.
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
  readonly common: CommonContext<Params, Participants<Ones, Families>>;
  readonly abort: Abort;
}

/** The head inside a recursion, whose actions are given `Turn` beside. */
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
  readonly common: H["common"] & Turn;
  readonly abort: H["abort"];
}

/** Type level: a finished choreography. */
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

/** A finished choreography: its global type as data, its session type in `ChoreographyType`. */
export interface Choreography<H extends HeadType, Facts, Steps, Declared, Result extends string>
  extends GlobalType<unknown>, ChoreographyType<H, Facts, Steps, Declared, Result> {
  // Never there: what the compiler says to whoever starts a choreography in place of its protocol.
  readonly scripts?: NoProtocol<NotGenerated>;
  readonly digest?: NoProtocol<NotGenerated>;
}

interface NoProtocol<Todo extends string> {
  readonly "~todo": Todo;
}

/** The value `T` under the label `L`. */
export type Known<L extends string, T> = { readonly [K in L]: T };

/**
 * A fact: the roles of `Audience` know `T` under the label `L`. The facts of a choreography are
 * the intersection of these, and `Facts[R]` is everything that role `R` knows: adding a fact costs
 * the same at the hundredth step as at the first.
 */
export type Fact<Audience extends string, L extends string, T> = {
  readonly [R in Audience]: Known<L, T>;
};

/**
 * Facts of parts, as they are known inside: a script's actions are given them without the doubt
 * whether their branch was taken.
 */
export interface FactsInside<Facts, Part extends string = never> {
  readonly "~inner": Facts;
  /** The same by part, for passed actions: a loop by its label, a branch or a block by its step's label and its own. */
  readonly "~facts": Known<Part, Facts>;
}

/** What the actions of recursions are given of the turn before. */
export interface TurnInside<Turn, Loop extends string = never> {
  readonly "~turn": Turn;
  readonly "~turns": Known<Loop, Turn>;
}

/** What is declared around a part: its steps may look for those events. */
export interface DeclaredAround<Declared> {
  readonly "~outer": Declared;
}

/** Marks the event of a step that every member of a family takes. */
export interface OfEachMember {
  readonly "~gathered"?: true;
}

/** Marks the event of a step that pins `Of`; no value has it. */
export interface OfPin<Of> {
  readonly "~pins"?: Of;
}

/** A step without steps of its own: `by` is who takes it. */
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

export interface BroadcastStep<L extends string, By extends string, Given> {
  readonly verb: "broadcast";
  readonly label: L;
  readonly by: By;
  readonly given: Given;
}

/** `Each` says whether every member of the family `To` gets an event of its own. */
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

export interface CollectStep<L extends string, By extends string, Count, Given> {
  readonly verb: "collect";
  readonly label: L;
  readonly by: By;
  readonly atLeast: Count;
  readonly given: Given;
}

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

export interface LocalStep<L extends string, At extends string, Unblinds> {
  readonly verb: "local";
  readonly label: L;
  readonly by: At;
  readonly unblinds: Unblinds;
}

export interface WaitStep<L extends string, At extends string, Span, By, Count> {
  readonly verb: "wait";
  readonly label: L;
  readonly by: At;
  readonly epochs: Span;
  readonly vetoedBy: By;
  readonly atLeast: Count;
}

export interface CheckStep<L extends string, At extends string, Of extends string> {
  readonly verb: "check";
  readonly label: L;
  readonly by: At;
  readonly of: Of;
}

/** Steps with steps of their own, and those that nothing follows. */
interface CompositeStep {
  readonly composite: true;
}

/** `Branches` is a snoc list of `StepsPart`. */
export interface ChoiceStep<L extends string, By extends string, Branches> extends CompositeStep {
  readonly verb: "choice";
  readonly label: L;
  readonly by: By;
  readonly branches: Branches;
}

/** A choice that one member of the family `By` makes. */
export interface MemberChoiceStep<L extends string, By extends string, Branches> extends ChoiceStep<
  L,
  By,
  Branches
> {
  readonly only: true;
}

export interface StepsPart<L extends string, Steps> {
  readonly label: L;
  readonly steps: Steps;
}

export interface RecStep<L extends string, Most, Steps> extends CompositeStep {
  readonly verb: "rec";
  readonly label: L;
  readonly atMost: Most;
  readonly steps: Steps;
}

export interface AgainStep<L extends string> extends CompositeStep {
  readonly verb: "again";
  readonly label: L;
}

/** `Blocks` is a snoc list of `StepsPart`. */
export interface ParallelStep<L extends string, Blocks> extends CompositeStep {
  readonly verb: "parallel";
  readonly label: L;
  readonly blocks: Blocks;
}

/** Blocks of which the role `First` records the first to end. */
export interface RaceStep<L extends string, Blocks, First extends string> extends ParallelStep<
  L,
  Blocks
> {
  readonly first: First;
}

/** A call, or a taking or giving back of a lock, which is one too. `Callee` is the other's head. */
export interface CallStep<L extends string, Callee, Players, Given> {
  readonly verb: "call";
  readonly label: L;
  readonly by: unknown;
  readonly callee: Callee;
  /** Role of the callee → role here. */
  readonly roles: Players;
  readonly given: Given;
}

export interface AbortStep<By extends string> extends CompositeStep {
  readonly verb: "abort";
  readonly by: By;
}
