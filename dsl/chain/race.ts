/** Type level: the rules of races, which `check/races.ts` applies by value. */
import type { SimpleStep, Snoc } from "../global-type.ts";
import type { ActsIn } from "../projection/project-type.ts";
import type { SessionRest } from "../session/expect-type.ts";
import type { BodiesOf, CommitLabels } from "./commits.ts";
import type { UsedLock } from "./locks.ts";
import type { DeclaredIn, StepsIn } from "./parts.ts";

export interface RaceOptions<First> {
  /** The arbiter: a single-device role that sees the last step of every block, and records which has ended first. */
  readonly first: First;
}

/** The label of parallel blocks, or what is wrong with them as a race. */
export type RaceLabel<
  Rest extends SessionRest,
  B,
  L extends string,
  First extends string,
> = Rest["form"] extends "race"
  ? [First] extends [never]
    ? `the race '${L}' has no arbiter: pass { first: ROLE } after the blocks`
    : FaultOr<
        Unseen<B, First>,
        FaultOr<Committing<StepsIn<B[keyof B]>> | Locking<DeclaredIn<B[keyof B]>>, L>
      >
  : [First] extends [never]
    ? L
    : `'${L}' is not a race in the session: write 'first' before its '('`;

/** Marks the labels of a race that is over, whose events no later `check` may read. */
export type RacedLabels<Declared> = {
  readonly [L in keyof Declared & string as `~raced ${L}`]: true;
};

type FaultOr<Fault, Else> = [Fault] extends [never] ? Else : Fault;

/** `First` is `string` if the option names no single-device role, and so has its own message. */
type Unseen<B, First extends string> = string extends First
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

type LastSteps<Steps> =
  Steps extends Snoc<unknown, infer Last>
    ? Last extends SimpleStep
      ? Last
      : LastSteps<BodiesOf<Last>>
    : never;

type Locking<Declared> = Declared extends unknown ? LockFault<keyof Declared> : never;

type LockFault<Name> =
  Name extends UsedLock<infer Lock>
    ? `a block that can lose its race uses the lock '${Lock}': take it before or after the race`
    : never;

type Committing<Steps> =
  `'${CommitLabels<Steps>}' commits in a block that can lose its race: move it before or after the race`;
