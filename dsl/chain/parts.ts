/**
 * A choreography is written as a chain of builder calls, whose type accumulates what is known about
 * its steps. Each branch, parallel block and loop body (a "part") is a nested chain, as in
 * `(b) => b.send(…)`. These types join the parts back into their parent: the steps and declarations
 * that they add, their errors, and their "facts", the values that each role knows.
 *
 * `Parts` is the list of parts that the session type expects, and `B` maps each part's label to the
 * chain that its callback returned. `Declared` maps each label to its event or the type of its
 * value. `Open` is the union of the obligations that remain: held locks, and choices that can be
 * checked only once later steps are known. A `…Fault` type is an error message for the compiler to
 * print, or `never`. `chain.ts` describes all of a chain's type parameters.
 */
import type { Collected, TurnContext } from "../model/action.ts";
import type { AnyEvent, PayloadOf } from "../model/event.ts";
import type {
  AbortStep,
  AgainStep,
  ChoiceStep,
  DeclaredAround,
  FactsAround,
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
 * The type parameters of the chain `C`. They are read by index, not with `infer`, because the
 * compiler walks an inferred type again each time that it is passed on.
 */
type StateOf<C> = C extends AnyChain ? NonNullable<C["~chain"]> : never;

/** Matches any chain. A part's callback must return one. */
interface AnyChain {
  readonly "~chain"?: AnyChainState;
}

/** The type parameters of a `Chain`, as a record that its phantom `~chain` property exposes. @tier internal */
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

/** The `Facts` at the end of the chain `C`. The next four types read its other parameters. */
type FactsIn<C> = StateOf<C>["facts"];

/** @tier internal */
export type ViewsIn<C> = StateOf<C>["views"] & string;

/** @tier internal */
export type StepsIn<C> = StateOf<C>["steps"];

/** @tier internal */
export type DeclaredIn<C> = StateOf<C>["declared"];

/** @tier internal */
export type OpenIn<C> = StateOf<C>["open"] & string;

/**
 * The intersection `All` without its member `Start`: the compiler infers `Added` from the members
 * that remain. A part must hand its parent only what it has added. If it also returned what it
 * started with, each part would contain all earlier ones, and the compiler, which compares and
 * prints such a type as a tree, would take exponential time.
 */
type AddedTo<Start, All> = All extends Start & (infer Added) ? Added : never;

/** The facts that the chain `C` of a part has added to the `Facts` of its parent. @tier internal */
export type FactsAdded<Facts, C> = AddedTo<FactsAround<Facts>, FactsIn<C>>;

/** The declarations that the chain `C` of a part has added to the `Declared` of its parent. @tier internal */
export type DeclaredAdded<Declared, C> = AddedTo<DeclaredAround<Declared>, DeclaredIn<C>>;

/** The union of the first labels of the parts that the session type expects. @tier internal */
export type PartLabels<Parts> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>> ? L | PartLabels<Init> : never;

/**
 * The facts that a choice adds. Values defined in a branch become optional, unless every continuing
 * branch defines them or only one branch continues.
 * @tier internal
 */
export type ChoiceFacts<Facts, Parts, B> =
  IsSingle<ContinuingBranches<Parts, B>> extends true
    ? FactsAdded<Facts, B[ContinuingBranches<Parts, B> & keyof B]>
    : JoinedFacts<Facts, OptionalFacts<Facts, Parts, B>, B[ContinuingBranches<Parts, B> & keyof B]>;

/**
 * The values that each role learns in a choice with several continuing branches. `Maybe` has
 * every branch's values as optional, and `Ends` is the union of those branches' chains. A value
 * that a role knows at the end of every branch becomes required again. If the branches share only
 * internal (`~`) keys, there is no such value.
 */
type JoinedFacts<Facts, Maybe, Ends> = keyof DeclaredIn<Ends> extends `~${string}`
  ? Maybe
  : SharedFacts<Maybe, FactsAdded<Facts, Ends>, keyof DeclaredIn<Ends>>;

/**
 * The facts `Maybe`, in which each of `Labels` is required for a role that knows it in every
 * branch. `Each` is the union of the branches' facts.
 */
type SharedFacts<Maybe, Each, Labels> = {
  readonly [R in keyof Maybe]: R extends keyof Each
    ? Omit<Maybe[R], Labels & keyof Each[R]> & Pick<Each[R], Labels & keyof Each[R]>
    : Maybe[R];
};

/** `true` if the union `K` has exactly one member. */
type IsSingle<K, All = K> = [K] extends [never]
  ? false
  : K extends unknown
    ? [All] extends [K]
      ? true
      : false
    : never;

/**
 * The labels of the branches that continue past the choice, because they do not end in `again` or
 * `abort`.
 */
type ContinuingBranches<Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? (EndsInJump<StepsIn<B[L & keyof B]>> extends true ? never : L) | ContinuingBranches<Init, B>
    : never;

/** The intersection of the facts of all continuing branches, with every value optional. */
type OptionalFacts<Facts, Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? OptionalFacts<Facts, Init, B> &
        (EndsInJump<StepsIn<B[L & keyof B]>> extends true
          ? unknown
          : Optional<FactsAdded<Facts, B[L & keyof B]>>)
    : unknown;

/**
 * `true` if every path through `Steps` ends in `again` or `abort`, so that no later step is
 * reached.
 */
type EndsInJump<Steps> =
  Steps extends Snoc<infer _Init, infer Last>
    ? Last extends SimpleStep
      ? false
      : IsJump<Last>
    : false;

/** `true` if every path through the single `Step` ends in `again` or `abort`. */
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

/**
 * The facts that parallel blocks add: those of all blocks.
 * @tier internal
 */
export type ParallelFacts<Facts, Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? FactsAdded<Facts, B[L & keyof B]> & ParallelFacts<Facts, Init, B>
    : unknown;

/** The list of each part's label and steps, in the order of the session type. @tier internal */
export type PartSteps<Parts, B> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? PartSteps<Init, B> extends infer Before
      ? StepsIn<B[L & keyof B]> extends infer Steps
        ? Snoc<Before, StepsPart<L, Steps>>
        : never
      : never
    : Nil;

/**
 * The `Declared` that the parts of the step `Step` add: each part's labels, and its new facts under the
 * key `"STEP: PART"`. Those are bound with `infer`, or the compiler would keep `FactsInside`
 * unresolved, with all of `B` in it.
 * @tier internal
 */
export type PartDeclared<Facts, Declared, Parts, B, Step extends string = never> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? FactsAdded<Facts, B[L & keyof B]> extends infer Added
      ? DeclaredAdded<Declared, B[L & keyof B]> &
          FactsInside<Added, `${Step}: ${L}`> &
          PartDeclared<Facts, Declared, Init, B, Step>
      : never
    : unknown;

/**
 * Includes `true` if any chain in `B` is `Halted` or not inferred. Callers then skip their checks,
 * so that only the first error is shown.
 * @tier internal
 */
export type AnyHalted<B, Halted> = {
  readonly [K in keyof B]: unknown extends B[K] ? true : B[K] extends Halted ? true : false;
}[keyof B];

/**
 * The first error message for the branches of a choice, or `never`. It checks completeness, locks,
 * shared labels, and whether every role can tell which branch was taken, in that order. Each check
 * has its own alias, because the compiler evaluates the outer conditions of nested conditional
 * types repeatedly.
 * @tier internal
 */
export type BranchesFault<
  H extends HeadType,
  Rest extends SessionRest,
  Parts,
  By extends string,
  B,
> = FaultAfterEndCheck<EndFault<Parts, B, "branch">, H, Rest, Parts, By, B>;

/**
 * The second stage of `BranchesFault`: the message `Unended` if there is one, and otherwise the
 * remaining checks.
 */
type FaultAfterEndCheck<
  Unended,
  H extends HeadType,
  Rest extends SessionRest,
  Parts,
  By extends string,
  B,
> = [Unended] extends [never]
  ? FaultAfterLockCheck<LocksFault<Parts, B>, H, Rest, Parts, By, B>
  : Unended;

/**
 * The last stage of `BranchesFault`: the message `Locked` if there is one, and otherwise the checks
 * of shared labels and projection.
 */
type FaultAfterLockCheck<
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

/**
 * An error message if a part is missing or stops before the end of its session type, and otherwise
 * `never`.
 */
type EndFault<Parts, B, Kind extends string> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? PartEndFault<EndFault<Init, B, Kind>, L, B, Kind>
    : never;

type PartEndFault<Earlier, L extends string, B, Kind extends string> = [Earlier] extends [never]
  ? L extends keyof B
    ? UnendedFault<StateOf<B[L]>, `the ${Kind} '${L}'`>
    : `there is no ${Kind} '${L}': add it`
  : Earlier;

/**
 * An error message if the chain state `S` still expects a step, or if the callback did not return
 * its chain.
 */
type UnendedFault<S extends AnyChainState, Name extends string> = [S] extends [never]
  ? `${Name} does not return its chain of steps: write (b) => b.send(…)`
  : S["rest"] extends PartEnded
    ? never
    : S["rest"] extends SessionRest
      ? S["rest"]["form"] extends "again"
        ? `${Name} must repeat 'rec ${S["rest"]["label"]}': end it with again`
        : `${Name} still expects the step '${S["rest"]["label"]}'`
      : never;

/** An error message if a loop's body stops before the end of its session type. @tier internal */
export type BodyFault<C, Name extends string> = UnendedFault<StateOf<C>, `'rec ${Name}'`>;

/**
 * An error message if a loop's `last` names a label that the body does not define, or gives it
 * another type.
 * @tier internal
 */
export type LastFault<Declared, Name extends string, Last> = {
  readonly [K in keyof Last & string]: K extends keyof Declared
    ? [ValueOf<Declared[K]>] extends [Last[K]]
      ? never
      : `the type of '${K}' in last differs from that step's value in 'rec ${Name}'`
    : `last names '${K}', which is not a step with a value in 'rec ${Name}'`;
}[keyof Last & string];

/**
 * The type of a step's value, from its entry `T` in `Declared`: an event's payload, a collect's
 * contributions, or `T` itself.
 */
type ValueOf<T> = T extends AnyEvent
  ? "~gathered" extends keyof T
    ? Collected<PayloadOf<T>>
    : PayloadOf<T>
  : T;

/** Maps each continuing branch to the `Open` at its end. */
type OpenEnds<Parts, B> = { readonly [L in ContinuingBranches<Parts, B> & keyof B]: OpenIn<B[L]> };

/**
 * `Open` after a choice: the locks held by the continuing branches, and any choices inside the
 * branches whose check must wait for later steps.
 * @tier internal
 */
export type OpenAfterChoice<Parts, B> = [OpenIn<B[keyof B]>] extends [never]
  ? never
  : OpenAfterEnd<OpenIn<B[keyof B]>> | OpenIn<B[ContinuingBranches<Parts, B> & keyof B]>;

/** `BranchLocksFault`, with a fast path for the usual case in which no branch has anything open. */
type LocksFault<Parts, B> = [OpenIn<B[keyof B]>] extends [never]
  ? never
  : BranchLocksFault<OpenEnds<Parts, B>>;

/** `Open` after the parallel blocks `B`, given its value before them. @tier internal */
export type OpenAfterParallel<Open, B> = [OpenIn<B[keyof B]>] extends [never]
  ? never
  : OpenAfterBlocks<Open, { readonly [L in keyof B]: OpenIn<B[L]> }>;

/**
 * An error message if a parallel block is missing or incomplete, or if two blocks use the same
 * lock, and otherwise `never`.
 * @tier internal
 */
export type BlocksFault<Parts, B, L> =
  EndFault<Parts, B, "block"> extends infer Unended
    ? [Unended] extends [never]
      ? BlockLocksFault<Parts, { readonly [K in keyof B]: DeclaredIn<B[K]> }, L, never>
      : Unended
    : never;

/**
 * An error message if two branches use the same label for different events or value types.
 * `Declared` and `Seen` accumulate the declarations and the names of the branches already visited.
 */
type SharedFault<Parts, B, Declared, Seen extends string> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? DifferentLabel<
        Declared,
        DeclaredIn<B[L & keyof B]>,
        keyof Declared & keyof DeclaredIn<B[L & keyof B]> & string
      > extends infer Label extends string
      ? [Label] extends [never]
        ? SharedFault<Init, B, Declared & DeclaredIn<B[L & keyof B]>, Seen | L>
        : `'${Label}' has different events in the branches '${L}' and '${Seen}': rename one of the steps`
      : never
    : never;

/**
 * The labels among `L` that the declarations `A` and `D` give different types. Keys that start with
 * `~` are internal, and are skipped.
 */
type DifferentLabel<A, D, L extends string> = L extends keyof A & keyof D
  ? L extends `~${string}`
    ? never
    : [A[L], D[L]] extends [D[L], A[L]]
      ? never
      : L
  : never;

/**
 * The extra context of an action in a loop that does not declare `last`. The compiler prints the hint if an action reads
 * it.
 * @tier internal
 */
export interface TurnWithoutLast<
  _Hint = "to read last, declare it in rec: last: type<{ Label: T }>()",
> extends TurnContext {}
