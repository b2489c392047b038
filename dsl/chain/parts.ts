/**
 * Type level: branches, blocks and bodies, each a chain of its own, put together again: what they
 * made known, what they declare, and what is wrong with them.
 */
import type { Collected } from "../model/action.ts";
import type { AnyEvent, PayloadOf } from "../model/event.ts";
import type {
  AbortStep,
  AgainStep,
  ChoiceStep,
  FactsInside,
  HeadType,
  Nil,
  RaceStep,
  RecStep,
  SimpleStep,
  Snoc,
  StepsPart,
} from "../model/global-type.ts";
import type { MergeFault } from "../projection/merge-type.ts";
import type { PartEnded, SessionRest } from "../session/expect-type.ts";
import type { ItemsPart } from "../session/tree-type.ts";
import type { BlockLocksFault, BranchLocksFault, OpenAfterBlocks, OpenAfterEnd } from "./locks.ts";

/**
 * Where the chain `C` stands: looked up, and not inferred, for the compiler walks what it infers
 * each time that it hands it on.
 */
type StateOf<C> = C extends AnyChain ? NonNullable<C["~chain"]> : never;

/** Any chain; what a part must give back. */
interface AnyChain {
  readonly "~chain"?: AnyChainState;
}

/** Type level: where a chain stands; `Chain` carries it. */
export interface ChainState<Rest, Facts, Views, Steps, Declared, Open> {
  readonly rest: Rest;
  readonly facts: Facts;
  readonly views: Views;
  readonly steps: Steps;
  readonly declared: Declared;
  readonly open: Open;
}

interface AnyChainState {
  readonly rest: unknown;
  readonly facts: unknown;
  readonly views: unknown;
  readonly steps: unknown;
  readonly declared: unknown;
  readonly open: unknown;
}

/** Where the chain of a part came to. */
export type FactsIn<C> = StateOf<C>["facts"];

export type ViewsIn<C> = StateOf<C>["views"] & string;

export type StepsIn<C> = StateOf<C>["steps"];

export type DeclaredIn<C> = StateOf<C>["declared"];

export type OpenIn<C> = StateOf<C>["open"] & string;

/** The names of the parts that the session expects. */
export type PartLabels<Parts> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>> ? L | PartLabels<Init> : never;

/**
 * What is known after a choice: of a branch that was not taken, nothing. Where only one branch goes
 * on, that is the one that was taken.
 */
export type ChoiceFacts<Parts, B> =
  IsSingle<GoingOn<Parts, B>> extends true
    ? FactsIn<B[GoingOn<Parts, B> & keyof B]>
    : JoinedFacts<OptionalFacts<Parts, B>, B[GoingOn<Parts, B> & keyof B]>;

/** A label that a role knows at all of `Ends` is not optional: `keyof` a union gives the shared keys. */
type JoinedFacts<Maybe, Ends> = keyof DeclaredIn<Ends> extends `~${string}`
  ? Maybe
  : SharedFacts<Maybe, FactsIn<Ends>, keyof DeclaredIn<Ends>>;

type SharedFacts<Maybe, Each, Labels> = {
  readonly [R in keyof Maybe & keyof Each]: Omit<Maybe[R], Labels & keyof Each[R]> &
    Pick<Each[R], Labels & keyof Each[R]>;
};

type IsSingle<K, All = K> = [K] extends [never]
  ? false
  : K extends unknown
    ? [All] extends [K]
      ? true
      : false
    : never;

/** The branches that do not end in a jump or in an abort. */
type GoingOn<Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? (EndsInJump<StepsIn<B[L & keyof B]>> extends true ? never : L) | GoingOn<Init, B>
    : never;

/** The facts of each branch that goes on, as an intersection of what is optional. */
type OptionalFacts<Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? OptionalFacts<Init, B> &
        (EndsInJump<StepsIn<B[L & keyof B]>> extends true
          ? unknown
          : Optional<FactsIn<B[L & keyof B]>>)
    : unknown;

/** Does the part end in a jump or in an abort? What follows the choice then follows another. */
type EndsInJump<Steps> =
  Steps extends Snoc<infer _Init, infer Last>
    ? Last extends SimpleStep
      ? false
      : IsJump<Last>
    : false;

type IsJump<Step> =
  Step extends ChoiceStep<string, string, infer Branches>
    ? AllEndInJump<Branches>
    : Step extends RecStep<string, unknown, infer Body>
      ? EndsInJump<Body>
      : Step extends AgainStep<string> | AbortStep<string>
        ? true
        : Step extends RaceStep<string, infer Blocks, string>
          ? AllEndInJump<Blocks>
          : false;

type AllEndInJump<Parts> =
  Parts extends Snoc<infer Init, StepsPart<string, infer Steps>>
    ? EndsInJump<Steps> extends true
      ? AllEndInJump<Init>
      : false
    : true;

type Optional<Facts> = { readonly [R in keyof Facts]: Partial<Facts[R]> };

/** What is known after blocks side by side: all of it. */
export type ParallelFacts<Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? FactsIn<B[L & keyof B]> & ParallelFacts<Init, B>
    : unknown;

/** The steps of all parts, in the order of the session. */
export type PartSteps<Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? PartSteps<Init, B> extends infer Before
      ? StepsIn<B[L & keyof B]> extends infer Steps
        ? Snoc<Before, StepsPart<L, Steps>>
        : never
      : never
    : Nil;

export type PartDeclared<Parts, B, Step extends string = never> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? DeclaredIn<B[L & keyof B]> &
        FactsInside<FactsIn<B[L & keyof B]>, `${Step}: ${L}`> &
        PartDeclared<Init, B, Step>
    : unknown;

/** Is one of the parts a chain that was refused? Then that is the one message, and `true` is among this. */
export type AnyHalted<B, Halted> = {
  readonly [K in keyof B]: unknown extends B[K] ? true : B[K] extends Halted ? true : false;
}[keyof B];

/**
 * What is wrong with the branches of a choice, as a sentence; `never` where nothing is. One question
 * an alias: in a conditional within a conditional the compiler asks the outer ones again.
 */
export type BranchesFault<
  H extends HeadType,
  Rest extends SessionRest,
  Parts,
  By extends string,
  B,
> = FaultOfEnded<EndFault<Parts, B, "branch">, H, Rest, Parts, By, B>;

type FaultOfEnded<
  Unended,
  H extends HeadType,
  Rest extends SessionRest,
  Parts,
  By extends string,
  B,
> = [Unended] extends [never]
  ? FaultOfLocked<LocksFault<Parts, B>, H, Rest, Parts, By, B>
  : Unended;

type FaultOfLocked<
  Locked,
  H extends HeadType,
  Rest extends SessionRest,
  Parts,
  By extends string,
  B,
> = [Locked] extends [never]
  ? SharedFault<Parts, B, unknown, never> extends infer Shared
    ? [Shared] extends [never]
      ? MergeFault<H, PartSteps<Parts, B>, By, Rest>
      : Shared
    : never
  : Locked;

/** Each part is there and comes to the end that the session says. */
type EndFault<Parts, B, Kind extends string> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? PartEndFault<EndFault<Init, B, Kind>, L, B, Kind>
    : never;

type PartEndFault<Earlier, L extends string, B, Kind extends string> = [Earlier] extends [never]
  ? L extends keyof B
    ? UnendedFault<StateOf<B[L]>, `the ${Kind} '${L}'`>
    : `there is no ${Kind} '${L}': add it`
  : Earlier;

/** Is the chain of a part at its end? */
type UnendedFault<S extends AnyChainState, Name extends string> = [S] extends [never]
  ? `${Name} does not give back its chain of steps: write (b) => b.send(…)`
  : S["rest"] extends PartEnded
    ? never
    : S["rest"] extends SessionRest
      ? S["rest"]["form"] extends "again"
        ? `${Name} still goes back to 'rec ${S["rest"]["label"]}': end it with again`
        : `${Name} still expects the step '${S["rest"]["label"]}'`
      : never;

/** The fault of a recursion's body. */
export type BodyFault<C, Name extends string> = UnendedFault<StateOf<C>, `'rec ${Name}'`>;

/** The fault of what a recursion's next turn reads, where the body does not make it known. */
export type LastFault<Declared, Name extends string, Last> = {
  readonly [K in keyof Last & string]: K extends keyof Declared
    ? [ValueOf<Declared[K]>] extends [Last[K]]
      ? never
      : `last has another type for '${K}' than the step of 'rec ${Name}' that makes it known`
    : `last names '${K}', which no step of 'rec ${Name}' makes known`;
}[keyof Last & string];

/** What a step makes known, by what is declared under its label. */
type ValueOf<T> = T extends AnyEvent
  ? "~gathered" extends keyof T
    ? Collected<PayloadOf<T>>
    : PayloadOf<T>
  : T;

/** What is open at the end of each branch that goes on. */
type OpenEnds<Parts, B> = { readonly [L in GoingOn<Parts, B> & keyof B]: OpenIn<B[L]> };

/** What is open after a choice: what the branches that go on leave open, and what is to be judged. */
export type OpenAfterChoice<Parts, B> = [OpenIn<B[keyof B]>] extends [never]
  ? never
  : OpenAfterEnd<OpenIn<B[keyof B]>> | OpenIn<B[GoingOn<Parts, B> & keyof B]>;

/** Most choices hold no lock anywhere, which is seen at once. */
type LocksFault<Parts, B> = [OpenIn<B[keyof B]>] extends [never]
  ? never
  : BranchLocksFault<OpenEnds<Parts, B>>;

/** What is open after blocks side by side, where `Open` was before. */
export type OpenAfterParallel<Open, B> = [OpenIn<B[keyof B]>] extends [never]
  ? never
  : OpenAfterBlocks<Open, { readonly [L in keyof B]: OpenIn<B[L]> }>;

/** What is wrong with blocks side by side, as a sentence; `never` where nothing is. */
export type BlocksFault<Parts, B, L> =
  EndFault<Parts, B, "block"> extends infer Unended
    ? [Unended] extends [never]
      ? BlockLocksFault<Parts, { readonly [K in keyof B]: DeclaredIn<B[K]> }, L, never>
      : Unended
    : never;

/** A label that occurs in two branches is the same event in both. */
type SharedFault<Parts, B, Declared, Seen extends string> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? DifferentLabel<
        Declared,
        DeclaredIn<B[L & keyof B]>,
        keyof Declared & keyof DeclaredIn<B[L & keyof B]> & string
      > extends infer Label extends string
      ? [Label] extends [never]
        ? SharedFault<Init, B, Declared & DeclaredIn<B[L & keyof B]>, Seen | L>
        : `'${Label}' is one event in the branch '${L}' and another in the branch '${Seen}': name one of them differently`
      : never
    : never;

type DifferentLabel<A, D, L extends string> = L extends keyof A & keyof D
  ? L extends `~${string}`
    ? never
    : [A[L], D[L]] extends [D[L], A[L]]
      ? never
      : L
  : never;
