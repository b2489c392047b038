/**
 * Type level: recursions around a choice that a role learns of late. Where falling off the end of
 * what is projected is falling off the end of the recursion's steps, going back to it can be
 * unfolded once: the role then waits for the next turn's first event or for what tells it the end.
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

/** A recursion around a place; `Unfolded` is "no", "under way", or its steps once more. */
interface AroundLoop<L extends string, Most, Steps, Next, Env, Complete extends boolean, Unfolded> {
  readonly label: L;
  readonly most: Most;
  readonly steps: Steps;
  readonly next: Next;
  readonly env: Env;
  readonly complete: Complete;
  readonly unfolded: Unfolded;
}

/** Inside a recursion. */
export type EnterLoop<L extends string, Most, Steps, Next, Env> =
  Env extends EnvType<infer Loops, infer Staying>
    ? EnvType<Snoc<Loops, AroundLoop<L, Most, Steps, Next, Env, true, "no">>, Staying>
    : never;

/** Where something is projected without `Next`, which follows it: no recursion ends at its end. */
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
    AroundLoop<infer L, infer M, infer S, infer N, infer E, boolean, infer U>
  >
    ? Snoc<Incomplete<Outer>, AroundLoop<L, M, S, N, E, false, U>>
    : Loops;

/** Back to the recursion `L`; where it is unfolded, its steps once more. */
export type GoBack<L extends string, Env> =
  Env extends EnvType<infer Loops, string> ? GoBackIn<L, Loops> : never;

type GoBackIn<L extends string, Loops> =
  Loops extends Snoc<
    infer Outer,
    AroundLoop<infer X, unknown, unknown, unknown, unknown, infer Complete, infer Unfolded>
  >
    ? L extends X
      ? Complete extends true
        ? Unfolded extends "no" | "under way"
          ? Then<LocalAgain<L>, Done>
          : Unfolded
        : Then<LocalAgain<L>, Done>
      : GoBackIn<L, Outer>
    : Then<LocalAgain<L>, Done>;

/** With the innermost recursion unfolded, else with the innermost two, and so on; else `Failed`. */
export type FollowUnfolded<
  L extends string,
  Branches,
  Role extends string,
  Next,
  Env,
  Left,
  Names extends string,
  Failed,
> =
  Left extends Snoc<infer Outer, infer Loop1>
    ? Loop1 extends AroundLoop<infer X, infer Most, unknown, unknown, unknown, true, "no">
      ? Unrolled<L, Branches, Role, Next, Env, Names | X> extends infer Body
        ? Body extends AnyConflictType
          ? FollowUnfolded<L, Branches, Role, Next, Env, Outer, Names | X, Failed>
          : Mentions<Body, FirstLabelOf<L>> extends true
            ? Then<LocalLoop<FirstLabelOf<L>, Most, Body>, FallThrough>
            : Body
        : never
      : FollowUnfolded<L, Branches, Role, Next, Env, Outer, Names, Failed>
    : Failed;

type FirstLabelOf<L extends string> = L extends `${infer Name} | ${string}` ? Name : L;

type Unrolled<L extends string, Branches, Role extends string, Next, Env, Names extends string> =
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

/** The recursions `Names` with their steps once more, in which the choice `L` is a jump back to it. */
type UnfoldLoops<Loops, Names extends string, L extends string, Role extends string> =
  Loops extends Snoc<infer Outer, infer Loop1>
    ? UnfoldLoops<Outer, Names, L, Role> extends infer Before
      ? Before extends AnyConflictType
        ? Before
        : Loop1 extends AroundLoop<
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
                    AroundLoop<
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
                    AroundLoop<X, Most, Steps, Next, EnvType<Around, Staying>, Complete, Body>
                  >
              : never
            : Snoc<Before, Loop1>
          : Snoc<Before, Loop1>
      : never
    : Loops;

/** `Body` with its own last jump, or those of its last branches, replaced by what they go back to. */
type UnfoldLast<Body, Loops> =
  Body extends Then<infer Node, infer Next>
    ? Next extends Done
      ? Node extends LocalAgain<infer X>
        ? GoBackIn<X, Loops>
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
