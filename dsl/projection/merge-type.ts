/**
 * Type level: full merge. A role that is not told of a choice at once does what is common to all
 * branches, until a message of one sender tells them apart (Honda, Yoshida, Carbone, POPL 2008;
 * "full" merge: Scalas, Yoshida, "Less is more", POPL 2019, §3). `merge` does the same by value.
 */
import type { ChoiceStep, HeadType, Known, Nil, Snoc, StepsPart } from "../model/global-type.ts";
import type { Everyone } from "../model/role.ts";
import type { Ended, SessionRest } from "../session/expect-type.ts";
import type {
  AnyConflictType,
  Append,
  ConflictType,
  Done,
  FallThrough,
  LocalAgain,
  LocalAwait,
  LocalAwaitAbort,
  LocalFork,
  LocalGather,
  LocalLoop,
  LocalOffer,
  LocalRace,
  LocalSelect,
  Then,
} from "./local-type.ts";
import type { ConflictOf, Outside, ProjectSteps } from "./project-type.ts";

/**
 * Merges the branches, first to last. `Back` is what going back to this very choice is called: to
 * come back to it without having done anything adds nothing to it.
 */
export type MergeBranches<Branches, Role extends string, Next, Env, Back extends string> =
  MergeFrom<Branches, Role, Next, Env, Back> extends infer Body
    ? Body extends Nowhere
      ? FallThrough
      : Body
    : never;

/** No branch yet. */
interface Nowhere {
  readonly next: "nowhere";
}

type MergeFrom<Branches, Role extends string, Next, Env, Back extends string> =
  Branches extends Snoc<infer Init, StepsPart<infer L, infer Steps>>
    ? MergeNext<
        MergeFrom<Init, Role, Next, Env, Back>,
        ProjectSteps<Steps, Role, Next, Env>,
        L,
        Then<LocalAgain<Back>, Done>,
        Env
      >
    : Nowhere;

type MergeNext<Before, Body, L extends string, Jump, Env> = Before extends AnyConflictType
  ? Before
  : Body extends AnyConflictType
    ? Body
    : Body extends Jump
      ? Before
      : Before extends Nowhere
        ? Body
        : Merge<Before, Body, L, Env>;

/** One body that does what `A` and `B` do; or why there is none. `L` names the branch of `B`. */
type Merge<A, B, L extends string, Env> = A extends OnlyAwaitsAbort
  ? WaitsNext<B, Env> extends true
    ? B
    : Unlike<A, B, L>
  : B extends OnlyAwaitsAbort
    ? WaitsNext<A, Env> extends true
      ? A
      : Unlike<A, B, L>
    : [A, B] extends [B, A]
      ? A
      : A extends Then<infer NodeA, infer NextA>
        ? B extends Then<infer NodeB, infer NextB>
          ? [NodeA, NodeB] extends [NodeB, NodeA]
            ? After<NodeA, Merge<NextA, NextB, L, Env>>
            : NodeA extends Deciding
              ? MergeDecisions<NodeA, NextA, NodeB, NextB, L, Env> extends infer Decided
                ? [Decided] extends [never]
                  ? Unite<A, B, L, Env>
                  : Decided
                : never
              : Unite<A, B, L, Env>
          : Unlike<A, B, L>
        : Unlike<A, B, L>;

/** Most branches begin with no decision of the role's own, which is seen at once. */
interface Deciding {
  readonly at: "own" | "same";
}

/** One and the same decision in both: what follows it is merged branch by branch. Else `never`. */
type MergeDecisions<NodeA, NextA, NodeB, NextB, L extends string, Env> =
  NodeA extends LocalSelect<infer Choice, infer At, infer BranchesA>
    ? NodeB extends LocalSelect<Choice, At, infer BranchesB>
      ? {
          readonly [K in keyof BranchesA]: Merge<
            Append<BranchesA[K], NextA>,
            Append<BranchesB[K & keyof BranchesB], NextB>,
            L,
            Env
          >;
        } extends infer Merged
        ? [Extract<Merged[keyof Merged], AnyConflictType>] extends [never]
          ? Then<LocalSelect<Choice, At, Merged>, FallThrough>
          : Extract<Merged[keyof Merged], AnyConflictType>
        : never
      : never
    : never;

type OnlyAwaitsAbort = Then<LocalAwaitAbort<string>, Done>;

/** Marks a place in a parallel block after whose end the role only waits. No choice has this label. */
export type WaitsAfter = "~waits";

/** Whether the role first waits in `Body` or, if that is empty, after it. */
export type WaitsNext<Body, Env> = Body extends FallThrough
  ? WaitsAfter extends Env["staying" & keyof Env]
    ? true
    : false
  : BeginsWaiting<Body>;

/** Whether an abort wakes the role before it does anything: a wait that can end without its event does not count. */
type BeginsWaiting<Body> =
  Body extends Then<infer Node, unknown>
    ? Node extends LocalAwait<infer Step> | LocalGather<infer Step>
      ? Step extends { readonly given: infer Given }
        ? [Given & ("onTimeout" | "toOnly")] extends [never]
          ? true
          : false
        : false
      : Node extends LocalAwaitAbort<string> | LocalOffer<string, unknown>
        ? true
        : Node extends LocalLoop<string, unknown, infer Inner>
          ? BeginsWaiting<Inner>
          : Node extends LocalFork<string, infer Blocks>
            ? { readonly [K in keyof Blocks]: BeginsWaiting<Blocks[K]> }[keyof Blocks]
            : false
    : false;

type After<Node, Next> = Next extends AnyConflictType ? Next : Then<Node, Next>;

/** External choices of one sender are one choice of all their alternatives. */
type Unite<A, B, L extends string, Env> =
  Heads<A> extends LocalOffer<infer From, infer BranchesA>
    ? Heads<B> extends LocalOffer<infer FromB, infer BranchesB>
      ? [From, FromB] extends [FromB, From]
        ? United<From, Alternatives<BranchesA, BranchesB, L, Env>>
        : ConflictType<
            true,
            `it waits for ${LabelsOf<BranchesA>} from ${From}, and in the branch '${L}' for ${LabelsOf<BranchesB>} from ${FromB}`
          >
      : Unlike<A, B, L>
    : Unlike<A, B, L>;

type United<From extends string, Branches> = [
  Extract<Branches[keyof Branches], AnyConflictType>,
] extends [never]
  ? Then<LocalOffer<From, Branches>, FallThrough>
  : Extract<Branches[keyof Branches], AnyConflictType>;

type Alternatives<A, B, L extends string, Env> = {
  readonly [K in keyof A | keyof B]: K extends keyof A
    ? K extends keyof B
      ? Same<A[K], B[K], L, Env>
      : A[K]
    : K extends keyof B
      ? B[K]
      : never;
};

/** Both wait for one label: it is the same wait, or a role could not tell which it reads. */
type Same<A, B, L extends string, Env> =
  A extends Then<infer NodeA, infer NextA>
    ? B extends Then<infer NodeB, infer NextB>
      ? [NodeA, NodeB] extends [NodeB, NodeA]
        ? NodeA extends LocalAwait<unknown>
          ? After<NodeA, Merge<NextA, NextB, L, Env>>
          : Collision<NodeA, L>
        : Collision<NodeA, L>
      : never
    : never;

type Collision<Node, L extends string> = ConflictType<
  true,
  `it waits for ${NameOf<Node>} in two ways, one of them in the branch '${L}'`
>;

/** What a body waits for first, as an external choice; `NoHead` where it does something else. */
type Heads<Body> = Body extends Then<infer Node, infer Next> ? HeadsOf<Node, Next, Body> : NoHead;

type HeadsOf<Node, Next, Body> =
  Node extends LocalAwait<infer Step>
    ? AwaitedHead<Step, Body>
    : Node extends LocalOffer<infer From, infer Branches>
      ? OfferOf<From, Appended<Branches, Next>>
      : Node extends LocalLoop<string, unknown, infer Inner>
        ? LoopHeads<Heads<Inner>, Body>
        : NoHead;

type AwaitedHead<Step, Body> =
  Step extends Announcing<infer L, infer From> ? OfferOf<From, Known<L, Body>> : NoHead;

type LoopHeads<Inner, Body> =
  Inner extends LocalOffer<infer From, infer Branches>
    ? LocalOffer<From, { readonly [K in keyof Branches]: Body }>
    : NoHead;

/** Nothing that is waited for. */
interface NoHead {
  readonly head: "none";
}

type OfferOf<From extends string, Branches> = Branches extends infer B
  ? LocalOffer<From, B>
  : never;

/** What a step with one author announces, who is known, and who is waited for. */
interface Announcing<L extends string, By extends string> {
  readonly label: L;
  readonly by: By;
  readonly given: "accept" | "sealed" | "pins";
}

type Appended<Branches, Next> = Next extends FallThrough
  ? Branches
  : { readonly [K in keyof Branches]: Append<Branches[K], Next> };

/** What follows may still tell the two apart, where one of them has nothing more to do here. */
type Unlike<A, B, L extends string> = ConflictType<
  A extends FallThrough | Then<LocalAgain<string>, Done>
    ? false
    : B extends FallThrough | Then<LocalAgain<string>, Done>
      ? false
      : true,
  `${Doing<A>}, and in the branch '${L}' ${Doing<B>}`
>;

type Doing<Body> =
  Body extends Then<infer Node, unknown> ? DoingNode<Node> : "it has nothing more to do";

type DoingNode<Node> = Node extends {
  readonly instruction: "AwaitEvent" | "AwaitThreshold";
  readonly step: { readonly by: infer From extends string };
}
  ? `it waits for ${NameOf<Node>} from ${From}`
  : Node extends { readonly instruction: "WriteToLedger" }
    ? `it sends ${NameOf<Node>}`
    : Node extends LocalOffer<infer From, infer Branches>
      ? `it waits for ${LabelsOf<Branches>} from ${From}`
      : Node extends { readonly instruction: "Return" }
        ? "it is done"
        : Node extends LocalAgain<infer X>
          ? `it repeats 'rec ${X}'`
          : Node extends LocalAwaitAbort<infer From>
            ? `it waits for ${From} to abort`
            : [AbortOnlyRace<Node>] extends [never]
              ? `it takes the step ${NameOf<Node>}`
              : WaitsForRace<AbortOnlyRace<Node>>;

/** The label of `Node`, if it is a race in which the role has no step, and takes part only because a block can abort. */
export type AbortOnlyRace<Node> =
  Node extends LocalRace<infer L, infer Blocks, string>
    ? Blocks[keyof Blocks] extends OnlyAwaitsAbort
      ? L
      : never
    : never;

export type WaitsForRace<L extends string> =
  `it waits for the race '${L}', whose abort involves every role`;

type NameOf<Node> = Node extends { readonly step: { readonly label: infer L extends string } }
  ? `'${L}'`
  : Node extends { readonly label: infer L extends string }
    ? `'${L}'`
    : "";

type LabelsOf<Branches> = keyof Branches extends infer K
  ? K extends string
    ? `'${K}'`
    : never
  : never;

/** The roles that cannot follow a choice by its branches alone; most choices have none. */
type Lost<H extends HeadType, Branches, By extends string> = By extends Everyone | H["families"]
  ? never
  : LostOf<Branches, Exclude<H["roles"], By>>;

type LostOf<Branches, Role extends string> = Role extends string
  ? MergeFrom<Branches, Role, FallThrough, Outside, never> extends AnyConflictType
    ? Role
    : never
  : never;

/**
 * Why a role cannot follow the choice that `Rest` expects, as far as that is known where it stands;
 * `never` where each can, or may. What cannot be mended by what follows is told first.
 */
export type MergeFault<
  H extends HeadType,
  Branches,
  By extends string,
  Rest extends SessionRest,
> = [Lost<H, Branches, By>] extends [never]
  ? never
  : [FaultHere<Branches, Lost<H, Branches, By>>] extends [never]
    ? Rest["next"] extends Ended
      ? ConflictOf<Snoc<Nil, ChoiceStep<Rest["label"], By, Branches>>, Lost<H, Branches, By>>
      : never
    : FaultHere<Branches, Lost<H, Branches, By>>;

type FaultHere<Branches, Role extends string> = Role extends string
  ? MergeFrom<Branches, Role, FallThrough, Outside, never> extends ConflictType<true, infer Why>
    ? Untold<Role, Why>
    : never
  : never;

/** The words for a role that cannot follow. */
export type Untold<
  Role extends string,
  Why extends string,
> = `'${Role}' cannot distinguish the branches: ${Why}. Let the decider send '${Role}' a message first in each branch`;

/** A choice that a role may follow by what comes after it, among what is still open: judged at the end. */
export type DeferredChoice<L extends string> = `choice ${L}`;

/** The choice that `Rest` expects, where it is such a one. */
export type IsDeferred<
  H extends HeadType,
  Branches,
  By extends string,
  Rest extends SessionRest,
> = [Lost<H, Branches, By>] extends [never]
  ? never
  : Rest["next"] extends Ended
    ? never
    : DeferredChoice<Rest["label"]>;
