/**
 * The full merge of local types, at the type level. A role that does not learn of a choice at once
 * performs what all branches have in common, until a message from one sender distinguishes them.
 * For example, "wait for A from p" and "wait for B from p" merge into "wait for A or B from p",
 * while "send A" and "send B" give a `ConflictType`.
 *
 * `merge.ts` lists the rules, and applies them to values. See Honda, Yoshida and Carbone (POPL
 * 2008), and for the full merge Scalas and Yoshida, "Less is more" (POPL 2019), §3. `Next` holds
 * the instructions after the choice, and `Env` is the `EnvType` of `project-type.ts`.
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
 * Projects the branches onto `Role` and merges them, first to last. `Back` is the label of a jump
 * to this same choice. A branch that consists only of that jump adds no behaviour, and is skipped.
 */
export type MergeBranches<Branches, Role extends string, Next, Env, Back extends string> =
  MergeFrom<Branches, Role, Next, Env, Back> extends infer Body
    ? Body extends NoBranchYet
      ? FallThrough
      : Body
    : never;

/** The initial accumulator of `MergeFrom`, before any branch. */
interface NoBranchYet {
  readonly next: "nowhere";
}

/** The fold behind `MergeBranches`. It gives `NoBranchYet` if every branch is skipped. */
type MergeFrom<Branches, Role extends string, Next, Env, Back extends string> =
  Branches extends Snoc<infer Init, StepsPart<infer L, infer Steps>>
    ? MergeNext<
        MergeFrom<Init, Role, Next, Env, Back>,
        ProjectSteps<Steps, Role, Next, Env>,
        L,
        Then<LocalAgain<Back>, Done>,
        Env
      >
    : NoBranchYet;

/**
 * Merges the `Body` of one more branch into the result so far, `Before`. It passes on a conflict in
 * either, and skips a body that is only `Jump`.
 */
type MergeNext<Before, Body, L extends string, Jump, Env> = Before extends AnyConflictType
  ? Before
  : Body extends AnyConflictType
    ? Body
    : Body extends Jump
      ? Before
      : Before extends NoBranchYet
        ? Body
        : Merge<Before, Body, L, Env>;

/**
 * The merge of the bodies `A` and `B`, or a `ConflictType`. `L` is the label of `B`'s branch, for
 * error messages.
 */
type Merge<A, B, L extends string, Env> = A extends OnlyAwaitsAbort
  ? WaitsNext<B, Env> extends true
    ? B
    : Mismatch<A, B, L>
  : B extends OnlyAwaitsAbort
    ? WaitsNext<A, Env> extends true
      ? A
      : Mismatch<A, B, L>
    : [A, B] extends [B, A]
      ? A
      : A extends Then<infer NodeA, infer NextA>
        ? B extends Then<infer NodeB, infer NextB>
          ? [NodeA, NodeB] extends [NodeB, NodeA]
            ? Prepend<NodeA, Merge<NextA, NextB, L, Env>>
            : NodeA extends InternalChoice
              ? MergeDecisions<NodeA, NextA, NodeB, NextB, L, Env> extends infer Decided
                ? [Decided] extends [never]
                  ? MergeWaits<A, B, L, Env>
                  : Decided
                : never
              : MergeWaits<A, B, L, Env>
          : Mismatch<A, B, L>
        : Mismatch<A, B, L>;

/** Matches an internal choice. It is a cheap test that lets most merges skip `MergeDecisions`. */
interface InternalChoice {
  readonly at: "own" | "same";
}

/**
 * Merges two bodies that start with the same internal choice, branch by branch. It is `never` if
 * they do not.
 */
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

/**
 * Matches the body of a role that only waits for another role's abort. It merges with any body that
 * starts with a wait, since the abort interrupts that wait.
 */
type OnlyAwaitsAbort = Then<LocalAwaitAbort<string>, Done>;

/**
 * A marker in `Env["staying"]`. It says that the steps being projected are in a parallel block, and
 * that the role's next action after the blocks is a wait. It cannot collide with a choice's label.
 */
export type WaitsAfter = "~waits";

/** `true` if the role's next action is a wait, in `Body` or, if that is empty, after it. */
export type WaitsNext<Body, Env> = Body extends FallThrough
  ? WaitsAfter extends Env["staying" & keyof Env]
    ? true
    : false
  : BeginsWaiting<Body>;

/**
 * `true` if `Body` starts with a wait that an abort would interrupt before the role acts. A wait
 * that can end without its event does not count.
 */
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

/** Prepends `Node` to the body `Next`, or passes `Next` on if it is a conflict. */
type Prepend<Node, Next> = Next extends AnyConflictType ? Next : Then<Node, Next>;

/**
 * Merges two bodies that start by waiting for the same sender into one external choice with all
 * their alternatives.
 */
type MergeWaits<A, B, L extends string, Env> =
  FirstWaits<A> extends LocalOffer<infer From, infer BranchesA>
    ? FirstWaits<B> extends LocalOffer<infer FromB, infer BranchesB>
      ? [From, FromB] extends [FromB, From]
        ? OfferOrConflict<From, MergeAlternatives<BranchesA, BranchesB, L, Env>>
        : ConflictType<
            true,
            `it waits for ${LabelsOf<BranchesA>} from ${From}, and in the branch '${L}' for ${LabelsOf<BranchesB>} from ${FromB}`
          >
      : Mismatch<A, B, L>
    : Mismatch<A, B, L>;

/**
 * The body that is an external choice of `Branches` from the role `From`, or the conflict in one of
 * them.
 */
type OfferOrConflict<From extends string, Branches> = [
  Extract<Branches[keyof Branches], AnyConflictType>,
] extends [never]
  ? Then<LocalOffer<From, Branches>, FallThrough>
  : Extract<Branches[keyof Branches], AnyConflictType>;

/**
 * The union of two tables of bodies by first label. A label that is in both has its bodies merged.
 */
type MergeAlternatives<A, B, L extends string, Env> = {
  readonly [K in keyof A | keyof B]: K extends keyof A
    ? K extends keyof B
      ? MergeAlternative<A[K], B[K], L, Env>
      : A[K]
    : K extends keyof B
      ? B[K]
      : never;
};

/**
 * Merges two alternatives with the same first label. Their first waits must be identical, since the
 * role does not yet know the branch.
 */
type MergeAlternative<A, B, L extends string, Env> =
  A extends Then<infer NodeA, infer NextA>
    ? B extends Then<infer NodeB, infer NextB>
      ? [NodeA, NodeB] extends [NodeB, NodeA]
        ? NodeA extends LocalAwait<unknown>
          ? Prepend<NodeA, Merge<NextA, NextB, L, Env>>
          : Collision<NodeA, L>
        : Collision<NodeA, L>
      : never
    : never;

/** The conflict between two waits that have the same label but cannot be merged. */
type Collision<Node, L extends string> = ConflictType<
  true,
  `it waits for ${NameOf<Node>} in two ways, one of them in the branch '${L}'`
>;

/**
 * The first waits of `Body`, as an external choice, or `NoFirstWait` if it starts with anything
 * else.
 */
type FirstWaits<Body> =
  Body extends Then<infer Node, infer Next> ? FirstWaitsOf<Node, Next, Body> : NoFirstWait;

type FirstWaitsOf<Node, Next, Body> =
  Node extends LocalAwait<infer Step>
    ? OfferOfAwait<Step, Body>
    : Node extends LocalOffer<infer From, infer Branches>
      ? OfferOf<From, Appended<Branches, Next>>
      : Node extends LocalLoop<string, unknown, infer Inner>
        ? OfferOfLoop<FirstWaits<Inner>, Body>
        : NoFirstWait;

type OfferOfAwait<Step, Body> =
  Step extends RevealingMessage<infer L, infer From> ? OfferOf<From, Known<L, Body>> : NoFirstWait;

/**
 * The first waits of a `Body` that starts with a loop. They have the labels of `Inner`, the first
 * waits inside the loop, and each leads to the whole `Body`.
 */
type OfferOfLoop<Inner, Body> =
  Inner extends LocalOffer<infer From, infer Branches>
    ? LocalOffer<From, { readonly [K in keyof Branches]: Body }>
    : NoFirstWait;

/** The result of `FirstWaits` for a body that does not start with a required wait. */
interface NoFirstWait {
  readonly head: "none";
}

type OfferOf<From extends string, Branches> = Branches extends infer B
  ? LocalOffer<From, B>
  : never;

/**
 * Matches a message that can reveal which branch was taken. It must not be optional and must have
 * one fixed sender, so its only options are `accept`, `sealed` and `pins`.
 */
interface RevealingMessage<L extends string, By extends string> {
  readonly label: L;
  readonly by: By;
  readonly given: "accept" | "sealed" | "pins";
}

/** Appends `Next` to every body in `Branches`. */
type Appended<Branches, Next> = Next extends FallThrough
  ? Branches
  : { readonly [K in keyof Branches]: Append<Branches[K], Next> };

/**
 * The conflict between two bodies that start differently. It is not definite if one of them is
 * empty or only jumps, since what follows may still distinguish them.
 */
type Mismatch<A, B, L extends string> = ConflictType<
  A extends FallThrough | Then<LocalAgain<string>, Done>
    ? false
    : B extends FallThrough | Then<LocalAgain<string>, Done>
      ? false
      : true,
  `${DescribeBody<A>}, and in the branch '${L}' ${DescribeBody<B>}`
>;

/** Describes the first instruction of `Body` for an error message, such as `"it sends 'Ask'"`. */
type DescribeBody<Body> =
  Body extends Then<infer Node, unknown> ? DescribeNode<Node> : "it has nothing more to do";

type DescribeNode<Node> = Node extends {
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

/** The description of an `AbortOnlyRace` in an error message. */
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

/**
 * The roles for which the branches cannot be merged without a continuation. For most choices it is
 * `never`. `H` is the choreography's header, and `By` the decider. No role merges if `By` is
 * `everyone` or a family, because every role then computes the decision or its sender.
 */
type UnmergedRoles<H extends HeadType, Branches, By extends string> = By extends
  | Everyone
  | H["families"]
  ? never
  : UnmergedAmong<Branches, Exclude<H["roles"], By>>;

type UnmergedAmong<Branches, Role extends string> = Role extends string
  ? MergeFrom<Branches, Role, FallThrough, Outside, never> extends AnyConflictType
    ? Role
    : never
  : never;

/**
 * The error message if some role cannot tell the `Branches` of a choice by `By` apart, and
 * otherwise `never`. `Rest` is the remaining session type, starting at this choice. A conflict that
 * later steps could resolve is reported only if the session type ends after the choice.
 */
export type MergeFault<
  H extends HeadType,
  Branches,
  By extends string,
  Rest extends SessionRest,
> = [UnmergedRoles<H, Branches, By>] extends [never]
  ? never
  : [DefiniteFault<Branches, UnmergedRoles<H, Branches, By>>] extends [never]
    ? Rest["next"] extends Ended
      ? ConflictOf<
          Snoc<Nil, ChoiceStep<Rest["label"], By, Branches>>,
          UnmergedRoles<H, Branches, By>
        >
      : never
    : DefiniteFault<Branches, UnmergedRoles<H, Branches, By>>;

/** The error message for each `Role` that has a definite conflict in `Branches`. */
type DefiniteFault<Branches, Role extends string> = Role extends string
  ? MergeFrom<Branches, Role, FallThrough, Outside, never> extends ConflictType<true, infer Why>
    ? MergeError<Role, Why>
    : never
  : never;

/** The error message for a role that cannot tell the branches of a choice apart. */
export type MergeError<
  Role extends string,
  Why extends string,
> = `'${Role}' cannot distinguish the branches: ${Why}. Let the decider send '${Role}' a message first in each branch, which can be empty`;

/**
 * A reminder that the merge of the choice `L` depends on later steps. The builder chain keeps it
 * among its unfinished checks (`Open`), and its final `returns` checks the merge.
 */
export type DeferredChoice<L extends string> = `choice ${L}`;

/**
 * The `DeferredChoice` for the choice that `Rest` expects, if its merge depends on later steps, and
 * otherwise `never`.
 */
export type DeferredChoiceOf<
  H extends HeadType,
  Branches,
  By extends string,
  Rest extends SessionRest,
> = [UnmergedRoles<H, Branches, By>] extends [never]
  ? never
  : Rest["next"] extends Ended
    ? never
    : DeferredChoice<Rest["label"]>;
