/**
 * Compile-time checks of `acquire` and `release`. They use two type parameters of `Chain`. `Open`
 * is a union of strings for unfinished obligations, such as `"lock money"` for a held lock.
 * `Declared` is a record that callers can also see, with keys for the locks used and their order,
 * such as `"~locks a < b"`. Most chains have no locks, so the checks test for that first.
 *
 * The rules are that a lock is released on every path by the role that holds it, is not acquired
 * while it is held or by two parallel blocks, and that any two locks are acquired in one order. A
 * check reports a violation as a string literal type, which the compiler prints as the error. The
 * types named `…Fault` are that message, or `never`.
 */
import type { DeclaredAround, HeadType, Snoc } from "../model/global-type.ts";
import type { DeferredChoice } from "../projection/merge-type.ts";
import type { ConflictOf } from "../projection/project-type.ts";
import type { ItemsPart } from "../session/tree-type.ts";
import type { WithRaceAbort } from "./race.ts";

/** The entry in `Open` for a lock that is held. @tier internal */
export type HeldLock<Lock extends string> = `lock ${Lock}`;

/** The entry in `Open` that records which role holds a lock. @tier internal */
export type LockHolder<Lock extends string, Role extends string> = `holder ${Role} of ${Lock}`;

type HeldIn<Open> = Extract<Open, HeldLock<string>>;

type LockNames<Open> = Open extends HeldLock<infer Lock> ? `'${Lock}'` : never;

/**
 * The entry in `Open` for a lock that is held at the start of each iteration of the loop `Label`.
 */
type HeldAtLoopStart<Label extends string, Lock extends string> = `rec ${Label} with lock ${Lock}`;

/**
 * `Open` at the start of the body of the loop `Label`. It records the locks held on entry, which
 * `again` compares with.
 * @tier internal
 */
export type OpenInTurn<Open, Label extends string> =
  | Open
  | (Open extends HeldLock<infer Lock> ? HeldAtLoopStart<Label, Lock> : never);

/**
 * `Open` after the loop `Label`, without the entries that `OpenInTurn` added.
 * @tier internal
 */
export type OpenAfterTurns<Open, Label extends string> = Exclude<
  Open,
  HeldAtLoopStart<Label, string>
>;

/** `Open` without its lock entries, for a branch that ends in `again` or `abort`. @tier internal */
export type OpenAfterEnd<Open> = Exclude<Open, HeldLock<string> | LockHolder<string, string>>;

/**
 * The label argument of `abort`: the label `Expected`, or an error message if a lock is still held.
 * Here and below, `L & null` matches no string, and only infers the written label as `L`.
 * @tier internal
 */
export type LabelOfAbort<Expected extends string, Open extends string, L> = [HeldIn<Open>] extends [
  never,
]
  ? Expected | (L & null)
  : `the session aborts while the lock ${LockNames<Open>} is held: release it before abort`;

/**
 * The label argument of `again`: `Expected`, or an error message if the locks held differ from
 * those at the start of the iteration.
 * @tier internal
 */
export type LabelOfAgain<Expected extends string, Open extends string, L> = [Open] extends [never]
  ? Expected | (L & null)
  : [Exclude<HeldIn<Open>, HeldAtStart<Open, Expected>>] extends [never]
    ? [Exclude<HeldAtStart<Open, Expected>, Open>] extends [never]
      ? Expected | (L & null)
      : `the loop repeats without the lock ${LockNames<Exclude<HeldAtStart<Open, Expected>, Open>>}, which was held when the iteration began: acquire it before again`
    : `the loop repeats while the lock ${LockNames<Exclude<HeldIn<Open>, HeldAtStart<Open, Expected>>>} is held: release it before again`;

/** The locks that were held when the current iteration of the loop `Label` began. */
type HeldAtStart<Open, Label extends string> =
  Open extends HeldAtLoopStart<Label, infer Lock> ? HeldLock<Lock> : never;

/**
 * An error message unless all branches that continue past a choice hold the same locks. `Ends` maps
 * each branch's label to its final `Open`.
 * @tier internal
 */
export type BranchLocksFault<Ends> = [HeldIn<Ends[keyof Ends]>] extends [never]
  ? never
  : {
      readonly [L in keyof Ends]: LackFault<Exclude<HeldIn<Ends[keyof Ends]>, Ends[L]>, L & string>;
    }[keyof Ends];

/**
 * An error message that the branch `L` ends without the locks `Lacking`, or `never` if there are
 * none.
 */
type LackFault<Lacking, L extends string> = [Lacking] extends [never]
  ? never
  : `the lock ${LockNames<Lacking>} is held after another branch, but not after '${L}': release it in every branch, or once after the choice`;

/**
 * `Open` after parallel blocks: the union of the blocks' final `Open` (`Ends`), without the locks
 * that any block released.
 * @tier internal
 */
export type OpenAfterBlocks<Open, Ends> = Exclude<
  Ends[keyof Ends],
  { readonly [L in keyof Ends]: Exclude<Open, Ends[L]> }[keyof Ends]
>;

/** The key in `Declared` which records that the choreography uses a lock. @tier internal */
export type UsedLock<Lock extends string> = `~lock ${Lock}`;

/** The key in `Declared` which records that `Upper` is acquired while `Lower` is held. */
type LockOrder<Lower extends string, Upper extends string> = `~locks ${Lower} < ${Upper}`;

type LockFacts = UsedLock<string> | LockOrder<string, string>;

/**
 * The keys that using `Lock` adds to `Declared`: the use itself, and its order after each lock held
 * in `Open`.
 * @tier internal
 */
export type LockUse<Open, Lock extends string> = {
  readonly [K in UsedLock<Lock> | Above<Open, Lock>]: true;
};

/**
 * The `LockOrder` keys which record that `Lock` is acquired after each other lock held in `Open`.
 */
type Above<Open, Lock extends string> =
  Open extends HeldLock<infer Lower>
    ? Lower extends Lock
      ? never
      : LockOrder<Lower, Lock>
    : never;

/**
 * The keys that a call adds to `Declared`: the lock keys of the callee's `Declared` (`Called`), and
 * their order after each lock held in `Open`.
 * @tier internal
 */
export type LocksCalled<Open, Called> = {
  readonly [K in CalledFacts<Open, Extract<keyof Called, LockFacts>>]: true;
};

/**
 * A callee's lock keys `Used`, and the order of each of its locks after those that the caller holds
 * in `Open`.
 */
type CalledFacts<Open, Used> =
  | Used
  | (Used extends UsedLock<infer Lock> ? Above<Open, Lock> : never);

/**
 * An error message if the callee acquires a lock that the caller holds, or reverses a lock order,
 * and otherwise `never`.
 * @tier internal
 */
export type CalledLocksFault<Open, Declared, Called, Name extends string> = [
  Extract<keyof Called, LockFacts>,
] extends [never]
  ? never
  : [HeldTwice<Open, keyof Called>] extends [never]
    ? OrderFault<Declared, CalledFacts<Open, Extract<keyof Called, LockFacts>>>
    : `${Name} takes the lock ${LockNames<HeldTwice<Open, keyof Called>>}, which is held here: take it once, or release it before the call, which lets others in`;

/** The locks held in `Open` that the callee, with the keys `Used`, acquires again. */
type HeldTwice<Open, Used> =
  Open extends HeldLock<infer Lock> ? (UsedLock<Lock> extends Used ? Open : never) : never;

/**
 * The `lock` option of `acquire`: `Lock`, or an error message if it is already held or would
 * reverse a lock order.
 * @tier internal
 */
export type LockToAcquire<Open extends string, Declared, Lock extends string> =
  HeldLock<Lock> extends Open
    ? `the lock '${Lock}' is held already: take it once, or release it first, which lets others in`
    : [HeldIn<Open>] extends [never]
      ? Lock
      : [OrderFault<Declared, Above<Open, Lock>>] extends [never]
        ? Lock
        : OrderFault<Declared, Above<Open, Lock>>;

/** The `lock` option of `release`: `Lock`, or an error message if it is not held. @tier internal */
export type LockToRelease<Open extends string, Lock extends string> =
  HeldLock<Lock> extends Open ? Lock : `the lock '${Lock}' is not held here: acquire it first`;

/**
 * The `roles` option of `release`: the role mapping `M`, or an error message if `Releaser` is not
 * the role that holds the lock.
 * @tier internal
 */
export type Releasers<Open, Lock extends string, Releaser extends string, M> = [
  HolderFault<Open, Lock, Releaser>,
] extends [never]
  ? M
  : HolderFault<Open, Lock, Releaser>;

type HolderFault<Open, Lock extends string, Releaser extends string> =
  Open extends LockHolder<Lock, infer Holder>
    ? Holder extends Releaser
      ? never
      : `'${Holder}' holds the lock '${Lock}', and '${Releaser}' releases it: pass the same holder to the acquire and the release`
    : never;

/**
 * An error message if `Declared` has the reverse of one of `Orders`. Two sessions that acquire two
 * locks in opposite orders can deadlock.
 */
type OrderFault<Declared, Orders> =
  Orders extends LockOrder<infer Lower, infer Upper>
    ? LockOrder<Upper, Lower> extends DeclaredKeys<Declared>
      ? `the lock '${Upper}' is taken while '${Lower}' is held, but in the opposite order elsewhere: take the locks in one order everywhere`
      : never
    : never;

/**
 * The keys of `Declared`, including those of the chains around the current branch, block or loop.
 */
type DeclaredKeys<Declared> =
  | keyof Declared
  | (Declared extends DeclaredAround<infer Around> ? DeclaredKeys<Around> : never);

/**
 * An error message if two parallel blocks use the same lock. `Used` accumulates the locks of the
 * blocks already visited.
 * @tier internal
 */
export type BlockLocksFault<Parts, Declared, Label, Used> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? Extract<keyof Declared[L & keyof Declared], UsedLock<string>> extends infer Own
      ? [Own & Used] extends [never]
        ? BlockLocksFault<Init, Declared, Label, Used | Own>
        : `two blocks of '${Label & string}' use the lock ${UsedNames<Own & Used>} concurrently: take it around the parallel, or in one block only`
      : never
    : never;

type UsedNames<Used> = Used extends UsedLock<infer Lock> ? `'${Lock}'` : never;

/**
 * The argument of `returns`: `L`, or an error message if a lock is still held or a role cannot tell
 * which branch of a choice was taken. Most choices are checked where they are written. One whose
 * check depends on the steps after it is "deferred": it is listed in `Open`, and checked here.
 * @tier internal
 */
export type LastLabel<Steps, H extends HeadType, Open extends string, L> = [Open] extends [never]
  ? L
  : LockNames<Open> extends infer Lock extends string
    ? [Lock] extends [never]
      ? ConflictOf<Steps, H["roles"]> extends infer Conflict
        ? [Conflict] extends [never]
          ? L
          : `in ${ChoiceOf<Open, Conflict>}, ${WithRaceAbort<Conflict, Steps> & string}`
        : never
      : `the lock ${Lock} is still held: release it before the end`
    : never;

/**
 * The quoted label of the deferred choice that contains the branch named in the error message
 * `Conflict`.
 */
type ChoiceOf<Open, Conflict> = Conflict extends `${string}in the branch '${infer Branch}'${string}`
  ? Open extends DeferredChoice<infer Choice>
    ? ` | ${Choice} | ` extends `${string} | ${Branch} | ${string}`
      ? `'${Choice}'`
      : never
    : never
  : never;
