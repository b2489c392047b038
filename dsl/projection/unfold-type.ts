/**
 * Loop unfolding for type-level projection. If a role learns of a choice only in a later iteration,
 * the loop's `again` is replaced by one copy of its body. The role then waits for either the next
 * iteration's first event or the event that signals the exit. `unfold.ts` and `choice.ts` do the
 * same for values.
 *
 * Projection computes one role's instructions. For a choice that another role decides, it must
 * merge the branches into one behaviour. Take `rec X { Item . { More . X | Stop . Done } }`, and a
 * role that receives only `Item` and `Done`, both from one sender. Its branches are "jump to X" and
 * "wait for Done", which do not merge. After unfolding, they are "wait for Item" and "wait for
 * Done", which do.
 *
 * `Next` is the continuation: the projected instructions that follow. `Env` holds the enclosing
 * loops, and `Staying`, the labels of the choices for which a loop is being unfolded.
 */
import type { Snoc } from "../model/global-type.ts";
import type {
  AnyConflictType,
  Done,
  FallThrough,
  LocalAgain,
  LocalLoop,
  LocalOffer,
  LocalSelect,
  Mentions,
  Then,
} from "./local-type.ts";
import type { MergeBranches, WaitsAfter } from "./merge-type.ts";
import type { EnvType, Outside, ProjectSteps } from "./project-type.ts";

/**
 * A loop that encloses the current position, with its label `L`, bound `Most`, body `Steps`,
 * continuation `Next` and outer `Env`. `Complete` is true if the steps being projected extend to
 * the end of its body. `Unfolded` is `"no"`, `"under way"`, or the projected copy of its body.
 */
interface EnclosingLoop<
  L extends string,
  Most,
  Steps,
  Next,
  Env,
  Complete extends boolean,
  Unfolded,
> {
  readonly label: L;
  readonly most: Most;
  readonly steps: Steps;
  readonly next: Next;
  readonly env: Env;
  readonly complete: Complete;
  readonly unfolded: Unfolded;
}

/** `Env` with the loop `L` pushed as the innermost enclosing loop. */
export type EnterLoop<L extends string, Most, Steps, Next, Env> =
  Env extends EnvType<infer Loops, infer Staying>
    ? EnvType<Snoc<Loops, EnclosingLoop<L, Most, Steps, Next, Env, true, "no">>, Staying>
    : never;

/**
 * The environment for projecting steps without the instructions `Next` that follow them. Unless
 * `Next` is empty, those steps stop short of the end of each enclosing loop's body, so the loops
 * are marked incomplete and cannot be unfolded.
 */
export type Truncated<Env, Next> = Next extends FallThrough
  ? Env
  : Env extends EnvType<infer Loops, infer Staying>
    ? Env extends Outside
      ? Env
      : EnvType<Incomplete<Loops>, Exclude<Staying, WaitsAfter>>
    : never;

type Incomplete<Loops> =
  Loops extends Snoc<
    infer Outer,
    EnclosingLoop<infer L, infer M, infer S, infer N, infer E, boolean, infer U>
  >
    ? Snoc<Incomplete<Outer>, EnclosingLoop<L, M, S, N, E, false, U>>
    : Loops;

/** The projection of `again L`: a jump, or the copy of the loop's body if it is unfolded. */
export type ProjectAgain<L extends string, Env> =
  Env extends EnvType<infer Loops, string> ? ProjectAgainIn<L, Loops> : never;

type ProjectAgainIn<L extends string, Loops> =
  Loops extends Snoc<
    infer Outer,
    EnclosingLoop<infer X, unknown, unknown, unknown, unknown, infer Complete, infer Unfolded>
  >
    ? L extends X
      ? Complete extends true
        ? Unfolded extends "no" | "under way"
          ? Then<LocalAgain<L>, Done>
          : Unfolded
        : Then<LocalAgain<L>, Done>
      : ProjectAgainIn<L, Outer>
    : Then<LocalAgain<L>, Done>;

/**
 * Retries the merge of the choice `L` with the innermost loop unfolded, then the innermost two, and
 * so on. `Untried` lists the loops not yet tried, and `Names` those already chosen. It gives the
 * original conflict `Failed` if no attempt succeeds.
 */
export type MergeByUnfolding<
  L extends string,
  Branches,
  Role extends string,
  Next,
  Env,
  Untried,
  Names extends string,
  Failed,
> =
  Untried extends Snoc<infer Outer, infer Loop1>
    ? Loop1 extends EnclosingLoop<infer X, infer Most, unknown, unknown, unknown, true, "no">
      ? MergeUnfolded<L, Branches, Role, Next, Env, Names | X> extends infer Body
        ? Body extends AnyConflictType
          ? MergeByUnfolding<L, Branches, Role, Next, Env, Outer, Names | X, Failed>
          : Mentions<Body, FirstLabelOf<L>> extends true
            ? Then<LocalLoop<FirstLabelOf<L>, Most, Body>, FallThrough>
            : Body
        : never
      : MergeByUnfolding<L, Branches, Role, Next, Env, Outer, Names, Failed>
    : Failed;

type FirstLabelOf<L extends string> = L extends `${infer Name} | ${string}` ? Name : L;

/** One attempt of `MergeByUnfolding`: the merge of `Branches` with the loops `Names` unfolded. */
type MergeUnfolded<
  L extends string,
  Branches,
  Role extends string,
  Next,
  Env,
  Names extends string,
> =
  Env extends EnvType<infer Loops, infer Staying>
    ? UnfoldLoops<Loops, Names, L, Role> extends infer Unfolded
      ? Unfolded extends AnyConflictType
        ? Unfolded
        : MergeBranches<
            Branches,
            Role,
            UnfoldLast<Next, Unfolded>,
            EnvType<Unfolded, Staying>,
            FirstLabelOf<L>
          >
      : never
    : never;

/**
 * Unfolds the loops `Names` by projecting each body once more. In those copies, the choice `L`
 * becomes a jump back to itself.
 */
type UnfoldLoops<Loops, Names extends string, L extends string, Role extends string> =
  Loops extends Snoc<infer Outer, infer Loop1>
    ? UnfoldLoops<Outer, Names, L, Role> extends infer Before
      ? Before extends AnyConflictType
        ? Before
        : Loop1 extends EnclosingLoop<
              infer X,
              infer Most,
              infer Steps,
              infer Next,
              EnvType<infer Around, infer Staying>,
              infer Complete,
              "no"
            >
          ? X extends Names
            ? ProjectSteps<
                Steps,
                Role,
                Next,
                EnvType<
                  Snoc<
                    Around,
                    EnclosingLoop<
                      X,
                      Most,
                      Steps,
                      Next,
                      EnvType<Around, Staying | L>,
                      true,
                      "under way"
                    >
                  >,
                  Staying | L
                >
              > extends infer Body
              ? Body extends AnyConflictType
                ? Body
                : Snoc<
                    Before,
                    EnclosingLoop<X, Most, Steps, Next, EnvType<Around, Staying>, Complete, Body>
                  >
              : never
            : Snoc<Before, Loop1>
          : Snoc<Before, Loop1>
      : never
    : Loops;

/**
 * Replaces the final jump of `Body`, or of the branches of its final choice, by the unfolded body
 * of the target loop.
 */
type UnfoldLast<Body, Loops> =
  Body extends Then<infer Node, infer Next>
    ? Next extends Done
      ? Node extends LocalAgain<infer X>
        ? ProjectAgainIn<X, Loops>
        : Body
      : Next extends FallThrough
        ? Node extends LocalOffer<infer From, infer Branches>
          ? Then<LocalOffer<From, UnfoldBranches<Branches, Loops>>, FallThrough>
          : Node extends LocalSelect<infer L, infer At, infer Branches>
            ? Then<LocalSelect<L, At, UnfoldBranches<Branches, Loops>>, FallThrough>
            : Body
        : Then<Node, UnfoldLast<Next, Loops>>
    : Body;

type UnfoldBranches<Branches, Loops> = {
  readonly [K in keyof Branches]: UnfoldLast<Branches[K], Loops>;
};
