/**
 * Compile-time checks of races, written `first ( A || B )`. The blocks run concurrently, and one
 * role, the arbiter (`First`), records which ended first. `B` maps each block's label to its chain.
 * `check/races.ts` applies the same rules to values.
 */
import type { DeadlineFaultOr } from "../check/required-options.ts";
import type { Nil, SimpleStep, Snoc } from "../model/global-type.ts";
import type { ActsIn, Outside, ProjectSteps } from "../projection/project-type.ts";
import type { FallThrough, Then } from "../projection/local-type.ts";
import type { AbortOnlyRace, WaitsForRace } from "../projection/merge-type.ts";
import type { SessionRest } from "../session/expect-type.ts";
import type { BodiesOf, CommitLabels } from "./commits.ts";
import type { UsedLock } from "./locks.ts";
import type { DeclaredIn, StepsIn } from "./parts.ts";

export interface RaceOptions<First> {
  /** The arbiter: a single-device role that sees the last step of every block, and records which has ended first. */
  readonly first: First;
}

/**
 * The label argument of `parallel`: `L`, or an error message if the blocks `B` and the arbiter
 * `First` break a rule of races.
 */
export type RaceLabel<
  Rest extends SessionRest,
  B,
  L extends string,
  First extends string,
> = Rest["form"] extends "race"
  ? [First] extends [never]
    ? `the race '${L}' has no arbiter: pass { first: ROLE } after the blocks`
    : FaultOr<
        UnseenEndFault<B, First> | InterruptFault<B, L, First>,
        FaultOr<CommitInRaceFault<StepsIn<B[keyof B]>> | LockInRaceFault<DeclaredIn<B[keyof B]>>, L>
      >
  : [First] extends [never]
    ? L
    : `'${L}' is not a race in the session: write 'first' before its '('`;

/**
 * Adds a `~raced` key for each label declared in a race, so that a later `check` of that step is
 * rejected.
 * @tier internal
 */
export type RacedLabels<Declared> = {
  readonly [L in keyof Declared & string as `~raced ${L}`]: true;
};

/**
 * Marks a session type whose next step opens a block of a race, the only place where `interrupts`
 * is allowed.
 */
export interface BlockStart {
  readonly isBlockStart: true;
}

/** The type of the option `interrupts`: `true`, or an error message if the step cannot have it. */
export type Interrupts<Rest, Given> = Rest extends BlockStart
  ? DeadlineFaultOr<"interrupts", Given, true>
  : "only the first message of a race's block can interrupt: move interrupts there, or leave it out";

/**
 * An error message if every block starts with an interrupt (a message with `interrupts: true`,
 * which has no deadline), or if an interrupt is invalid. Otherwise `never`.
 */
type InterruptFault<B, L extends string, First extends string> = false extends {
  readonly [K in keyof B]: [Interrupting<Openings<StepsIn<B[K]>>>] extends [never] ? false : true;
}[keyof B]
  ? { readonly [K in keyof B]: BlockFault<Openings<StepsIn<B[K]>>, First> }[keyof B]
  : `every block of '${L}' interrupts, so nothing keeps the race open: give one of them a deadline in place of interrupts`;

/**
 * A block's first step, as a one-element list, because the list and not the step records the option
 * names. If the block opens with a choice, the union of these lists for its branches.
 */
type Openings<Steps> =
  Steps extends Snoc<infer Init, infer Step>
    ? Init extends Nil
      ? Step extends { readonly verb: "choice" }
        ? Openings<BodiesOf<Step>>
        : Steps
      : Openings<Init>
    : never;

/**
 * The members of the union `Opening` whose step has the option `interrupts`. Each is a one-step
 * list, whose field `beside` holds the names of the step's options.
 */
type Interrupting<Opening> = Opening extends { readonly beside: infer Given }
  ? "interrupts" extends Given
    ? Opening
    : never
  : never;

/**
 * An error message if a block interrupts incorrectly. `All` are the block's possible first steps,
 * one per branch if it opens with a choice. If one of them interrupts, all must, and the arbiter
 * must see each.
 */
type BlockFault<All, First extends string> = [Interrupting<All>] extends [never]
  ? never
  : OpeningFault<All, First>;

type OpeningFault<Opening, First extends string> = Opening extends {
  readonly last: infer Step extends { readonly label: string };
}
  ? [Interrupting<Opening>] extends [never]
    ? `'${Step["label"]}' does not interrupt, although another branch of its choice does: give it interrupts: true too`
    : UnseenInterrupt<Step, First>
  : never;

/** An error message if the arbiter `First` neither sends nor receives the interrupt `Step`. */
type UnseenInterrupt<Step, First extends string> = string extends First
  ? never
  : Step extends { readonly label: infer L extends string }
    ? ActsIn<Step, First, never> extends true
      ? never
      : `'${First}' cannot see '${L}', which interrupts its race: move interrupts to a new first message to '${First}', or broadcast this one, which every role then reads`
    : never;

/** The error message `Fault`, or `Else` if there is none. */
type FaultOr<Fault, Else> = [Fault] extends [never] ? Else : Fault;

/**
 * An error message if the arbiter `First` does not see the last step of some block. An invalid
 * `first` makes `First` `string`, and is reported elsewhere.
 */
type UnseenEndFault<B, First extends string> = string extends First
  ? never
  : { readonly [K in keyof B & string]: UnseenStep<LastSteps<StepsIn<B[K]>>, First, K> }[keyof B &
      string];

type UnseenStep<Step, First extends string, Block extends string> = Step extends {
  readonly label: infer L extends string;
}
  ? ActsIn<Step, First, never> extends true
    ? never
    : `'${First}' cannot see '${L}', which ends the block '${Block}': end the block with a message to '${First}'`
  : never;

/**
 * The union of the steps that can come last in `Steps`, looking inside choices, loops and blocks.
 */
type LastSteps<Steps> =
  Steps extends Snoc<unknown, infer Last>
    ? Last extends SimpleStep
      ? Last
      : LastSteps<BodiesOf<Last>>
    : never;

/** An error message if a block, given by its `Declared`, uses a lock, and otherwise `never`. */
type LockInRaceFault<Declared> = Declared extends unknown ? LockFault<keyof Declared> : never;

type LockFault<Name> =
  Name extends UsedLock<infer Lock>
    ? `a block that can lose its race uses the lock '${Lock}': take it before or after the race`
    : never;

/**
 * An error message if `Steps` have a commit point. Otherwise `CommitLabels` is `never`, which makes
 * the whole string type `never`.
 */
type CommitInRaceFault<Steps> =
  `'${CommitLabels<Steps>}' commits in a block that can lose its race: move commits to a message before or after the race`;

/**
 * The error message `Conflict`, which says that a role cannot follow a choice, with a sentence
 * added in one confusing case. An abort involves every role. So a role with no step in a loop still
 * takes part in it if a race inside can abort, and the added sentence names that race.
 */
export type WithRaceAbort<Conflict, Steps> =
  Conflict extends `'${infer Role}' ${string}it repeats 'rec ${infer Loop}'${string}`
    ? AbortOnlyRaces<LoopBody<Steps, Loop>, Role> extends infer Race extends string
      ? [Race] extends [never]
        ? Conflict
        : `${Conflict}. In the loop, ${WaitsForRace<Race>}`
      : never
    : Conflict;

/** The union of `Found` and all steps in `Steps` that have parts, at any depth. */
type Composites<Steps, Found = never> =
  Steps extends Snoc<infer Init, infer Step>
    ? Composites<Init, Step extends SimpleStep ? Found : Found | Step | Composites<BodiesOf<Step>>>
    : Found;

type LoopBody<Steps, Loop> = BodiesOf<
  Extract<Composites<Steps>, { readonly verb: "rec"; readonly label: Loop }>
>;

/**
 * The labels of the races in `Steps` in which `Role` has no step, and takes part only because a
 * block can abort.
 */
type AbortOnlyRaces<Steps, Role extends string> = AbortOnlyLabel<Composites<Steps>, Role>;

type AbortOnlyLabel<Step, Role extends string> = Step extends { readonly first: string }
  ? ProjectSteps<Snoc<Nil, Step>, Role, FallThrough, Outside> extends Then<infer Node, unknown>
    ? AbortOnlyRace<Node>
    : never
  : never;
