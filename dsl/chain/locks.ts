/**
 * Type level: operation locks. What a chain holds stands among what is to be closed (`Open`); what it
 * uses, and in which order, among what it declares (`Declared`), where its callers find it. Most
 * chains have no lock, which is seen at once.
 */
import type { DeclaredAround, HeadType, Snoc } from "../model/global-type.ts";
import type { DeferredChoice } from "../projection/merge-type.ts";
import type { ConflictOf } from "../projection/project-type.ts";
import type { ItemsPart } from "../session/tree-type.ts";

/** A lock that is held, among what is still open. */
export type HeldLock<Lock extends string> = `lock ${Lock}`;

/** Who holds a lock, among what is still open. */
export type LockHolder<Lock extends string, Role extends string> = `holder ${Role} of ${Lock}`;

type HeldIn<Open> = Extract<Open, HeldLock<string>>;

type LockNames<Open> = Open extends HeldLock<infer Lock> ? `'${Lock}'` : never;

/** A lock that the recursion `Label` begins each turn with, among what is open in it. */
type HeldAtTurn<Label extends string, Lock extends string> = `rec ${Label} with lock ${Lock}`;

/** What is open in the body of the recursion `Label`. */
export type OpenInTurn<Open, Label extends string> =
  | Open
  | (Open extends HeldLock<infer Lock> ? HeldAtTurn<Label, Lock> : never);

/** What is open after it. */
export type OpenAfterTurns<Open, Label extends string> = Exclude<Open, HeldAtTurn<Label, string>>;

/** What is open after an end that nothing follows. */
export type OpenAfterEnd<Open> = Exclude<Open, HeldLock<string> | LockHolder<string, string>>;

/** The label `L`, where no lock is held; otherwise what to do. */
export type LabelOfAbort<Expected extends string, Open extends string, L> = [HeldIn<Open>] extends [
  never,
]
  ? Expected | (L & null)
  : `the session aborts while the lock ${LockNames<Open>} is held: release it before`;

/** The label `L`, where the locks that a turn began with are held; otherwise what to do. */
export type LabelOfAgain<Expected extends string, Open extends string, L> = [Open] extends [never]
  ? Expected | (L & null)
  : [Exclude<HeldIn<Open>, HeldAtStart<Open, Expected>>] extends [never]
    ? [Exclude<HeldAtStart<Open, Expected>, Open>] extends [never]
      ? Expected | (L & null)
      : `the session goes again without the lock ${LockNames<Exclude<HeldAtStart<Open, Expected>, Open>>} that it began the turn with: acquire it again before`
    : `the session goes again while the lock ${LockNames<Exclude<HeldIn<Open>, HeldAtStart<Open, Expected>>>} is held: release it before`;

type HeldAtStart<Open, Label extends string> =
  Open extends HeldAtTurn<Label, infer Lock> ? HeldLock<Lock> : never;

/** All branches that go on, `Ends`, hold the same locks: what is open at the end of each, by label. */
export type BranchLocksFault<Ends> = [HeldIn<Ends[keyof Ends]>] extends [never]
  ? never
  : {
      readonly [L in keyof Ends]: LackFault<Exclude<HeldIn<Ends[keyof Ends]>, Ends[L]>, L & string>;
    }[keyof Ends];

type LackFault<Lacking, L extends string> = [Lacking] extends [never]
  ? never
  : `the lock ${LockNames<Lacking>} is not held after '${L}', and after another branch it is: release it in every branch, or in none and after the choice`;

/** What is open after blocks side by side: what one of them gave back is not. */
export type OpenAfterBlocks<Open, Ends> = Exclude<
  Ends[keyof Ends],
  { readonly [L in keyof Ends]: Exclude<Open, Ends[L]> }[keyof Ends]
>;

/** A lock that is used, among what is declared. */
export type UsedLock<Lock extends string> = `~lock ${Lock}`;

/** `Upper` is taken while `Lower` is held. */
type LockOrder<Lower extends string, Upper extends string> = `~locks ${Lower} < ${Upper}`;

type LockFacts = UsedLock<string> | LockOrder<string, string>;

/** What is declared by using `Lock` while `Open` are held. */
export type LockUse<Open, Lock extends string> = {
  readonly [K in UsedLock<Lock> | Above<Open, Lock>]: true;
};

type Above<Open, Lock extends string> =
  Open extends HeldLock<infer Lower>
    ? Lower extends Lock
      ? never
      : LockOrder<Lower, Lock>
    : never;

/** What is declared by calling a choreography that declares `Called`. */
export type LocksCalled<Open, Called> = {
  readonly [K in CalledFacts<Open, Extract<keyof Called, LockFacts>>]: true;
};

type CalledFacts<Open, Used> =
  | Used
  | (Used extends UsedLock<infer Lock> ? Above<Open, Lock> : never);

/** What is wrong with calling that, as a sentence; `never` where nothing is. */
export type CalledLocksFault<Open, Declared, Called, Name extends string> = [
  Extract<keyof Called, LockFacts>,
] extends [never]
  ? never
  : [HeldTwice<Open, keyof Called>] extends [never]
    ? OrderFault<Declared, CalledFacts<Open, Extract<keyof Called, LockFacts>>>
    : `${Name} takes the lock ${LockNames<HeldTwice<Open, keyof Called>>}, which is held here: release it before the call, or take it once`;

type HeldTwice<Open, Used> =
  Open extends HeldLock<infer Lock> ? (UsedLock<Lock> extends Used ? Open : never) : never;

/** The lock's name, where it is free; otherwise what to do. */
export type LockToAcquire<Open extends string, Declared, Lock extends string> =
  HeldLock<Lock> extends Open
    ? `the lock '${Lock}' is held already: release it first`
    : [HeldIn<Open>] extends [never]
      ? Lock
      : [OrderFault<Declared, Above<Open, Lock>>] extends [never]
        ? Lock
        : OrderFault<Declared, Above<Open, Lock>>;

/** The lock's name, where it is held; otherwise what to do. */
export type LockToRelease<Open extends string, Lock extends string> =
  HeldLock<Lock> extends Open ? Lock : `the lock '${Lock}' is not held here: acquire it first`;

/** The players `M` of a release, where `Releaser` holds the lock; otherwise what to do. */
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

/** Two sessions that take two locks in two orders can wait for each other. */
type OrderFault<Declared, Orders> =
  Orders extends LockOrder<infer Lower, infer Upper>
    ? LockOrder<Upper, Lower> extends DeclaredKeys<Declared>
      ? `the lock '${Upper}' is taken while '${Lower}' is held, and elsewhere the other way round: take the locks in one order everywhere`
      : never
    : never;

type DeclaredKeys<Declared> =
  | keyof Declared
  | (Declared extends DeclaredAround<infer Around> ? DeclaredKeys<Around> : never);

/** Blocks side by side use no lock together. `Used` are those of the blocks before. */
export type BlockLocksFault<Parts, Declared, Label, Used> =
  Parts extends Snoc<infer Init, ItemsPart<infer L, unknown>>
    ? Extract<keyof Declared[L & keyof Declared], UsedLock<string>> extends infer Own
      ? [Own & Used] extends [never]
        ? BlockLocksFault<Init, Declared, Label, Used | Own>
        : `two blocks of '${Label & string}' use the lock ${UsedNames<Own & Used>} side by side: take it around the parallel, or in one block only`
      : never
    : never;

type UsedNames<Used> = Used extends UsedLock<infer Lock> ? `'${Lock}'` : never;

/** The label of the result, where nothing is left open; otherwise what to do. */
export type LastLabel<Steps, H extends HeadType, Open extends string, L> = [Open] extends [never]
  ? L
  : LockNames<Open> extends infer Lock extends string
    ? [Lock] extends [never]
      ? ConflictOf<Steps, H["roles"]> extends infer Conflict
        ? [Conflict] extends [never]
          ? L
          : `in ${ChoiceOf<Open, Conflict>}, ${Conflict & string}`
        : never
      : `the lock ${Lock} is still held: release it before the end`
    : never;

/** The choice that the sentence `Conflict` is about, by the branch that it names. */
type ChoiceOf<Open, Conflict> = Conflict extends `${string}in the branch '${infer Branch}'${string}`
  ? Open extends DeferredChoice<infer Choice>
    ? ` | ${Choice} | ` extends `${string} | ${Branch} | ${string}`
      ? `'${Choice}'`
      : never
    : never
  : never;
