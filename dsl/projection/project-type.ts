/**
 * Projection at the type level: computes one role's instructions (its local type) from the steps of
 * a choreography, by the rules listed at the top of `project.ts`. Both implementations list their
 * cases in the same order, and the scripts that `project.ts` generates are type-checked against the
 * result of this one.
 * `Next` is the continuation, the already projected instructions that follow. `Env` is an
 * `EnvType`. Any result can be a `ConflictType` instead of a body.
 */
import type {
  AbortStep,
  AgainStep,
  CallStep,
  ChoiceStep,
  ChoreographyType,
  FactsInside,
  FactsOf,
  HeadType,
  Known,
  Nil,
  ParallelStep,
  RecStep,
  SimpleStep,
  Snoc,
  StepsPart,
  TurnInside,
  UnsharedIn,
} from "../model/global-type.ts";
import type { Everyone } from "../model/role.ts";
import type {
  AnyConflictType,
  Append,
  DecidedAt,
  Done,
  FallThrough,
  LocalAbort,
  LocalAgain,
  LocalAwait,
  LocalAwaitAbort,
  LocalCall,
  LocalCheck,
  LocalCompute,
  LocalFork,
  LocalGather,
  LocalLoop,
  LocalRace,
  LocalReturn,
  LocalSelect,
  LocalWait,
  LocalWrite,
  Mentions,
  Then,
} from "./local-type.ts";
import type { MergeBranches, MergeError, WaitsAfter, WaitsNext } from "./merge-type.ts";
import type { LocalType } from "./script.ts";
import type { EnterLoop, MergeByUnfolding, ProjectAgain, Truncated } from "./unfold-type.ts";
import type { Duration } from "../model/duration.ts";

/** The projection of choreography `G` onto `Role`: that role's local type. @tier advanced */
export type Project<G, Role extends RoleIn<G>> =
  G extends ChoreographyType<infer H, infer Facts, infer Steps, infer Declared, infer Result>
    ? LocalType<
        H["name"],
        Role,
        H["abort"],
        ProjectSteps<Steps, Role, Then<LocalReturn<Result>, Done>, Outside>,
        NamesOf<H, Facts, Declared, Role>
      >
    : never;

export type RoleIn<G> =
  G extends ChoreographyType<infer H, infer _F, unknown, unknown, string> ? H["roles"] : never;

/**
 * The types that the labels of a local type refer to, and the contexts of a script's functions.
 * `own` has every value that the role ever learns, `all` every value that all roles learn, and
 * `same` is `all` without the device's private fields. `amount` is the type of a timeout or a
 * count, and `declared` maps each label to its event or value. Availability at each step was
 * already checked in the choreography. Each member is evaluated lazily.
 */
interface NamesOf<H extends HeadType, Facts, Declared, Role extends string> {
  readonly role: Role;
  readonly amount: H["amount"] | Duration;
  readonly declared: Declared;
  readonly own: H["own"] &
    Facts[Role & keyof Facts] &
    FactsOfParts<Declared, Role> &
    TurnOf<Declared>;
  readonly all: UnsharedIn<H> &
    Facts[Everyone & keyof Facts] &
    FactsOfParts<Declared, Everyone> &
    TurnOf<Declared>;
  readonly same: H["common"] &
    Facts[Everyone & keyof Facts] &
    FactsOfParts<Declared, Everyone> &
    TurnOf<Declared>;
}

/** The extra context (`turn`, `last`) of the actions in loops. */
type TurnOf<Declared> = Declared extends TurnInside<unknown> ? Declared["~turn"] : unknown;

/**
 * The values that `Role` learns inside branches, blocks and loops, typed as present rather than
 * optional.
 */
type FactsOfParts<Declared, Role extends string> =
  Declared extends FactsInside<unknown> ? FactsOf<Declared["~inner"], Role> : unknown;

/**
 * The environment of a projection: the enclosing loops, innermost last, and the choices being
 * merged.
 */
export interface EnvType<Loops, Staying extends string> {
  readonly loops: Loops;
  /**
   * The labels of the choices for which a loop is being unfolded, which means that its `again` is
   * replaced by one copy of its body. Inside that copy, these choices project to jumps. The union
   * may also include the marker `WaitsAfter`.
   */
  readonly staying: Staying;
}

/** The projection's environment at the top level of a choreography, outside any loop. */
export type Outside = EnvType<Nil, never>;

/**
 * Projects `Steps` onto `Role` as a right fold: each step prepends its instructions to the
 * continuation `Next`.
 */
export type ProjectSteps<Steps, Role extends string, Next, Env> = Steps extends EndsInBroadcast
  ? Steps extends TakenBy<Role>
    ? ProjectSteps<Steps["init"], Role, Then<LocalWrite<Steps["last"]>, Next>, Env>
    : ProjectSteps<Steps["init"], Role, Then<LocalAwait<Steps["last"]>, Next>, Env>
  : Steps extends EndsInCollect
    ? Steps extends TakenBy<Role>
      ? ProjectSteps<
          Steps["init"],
          Role,
          Then<LocalWrite<Steps["last"]>, Then<LocalGather<Steps["last"]>, Next>>,
          Env
        >
      : ProjectSteps<Steps["init"], Role, Then<LocalGather<Steps["last"]>, Next>, Env>
    : Steps extends Snoc<infer Init, infer Step>
      ? Step extends SimpleStep
        ? ProjectSteps<Init, Role, ProjectStep<Step, Role, Next>, Env>
        : ProjectEarlierSteps<ProjectComposite<Step, Role, Next, Env>, Init, Role, Env>
      : Next;

/** Continues the fold with the earlier steps `Init`, unless `Body` is a conflict. */
type ProjectEarlierSteps<Body, Init, Role extends string, Env> = Body extends AnyConflictType
  ? Body
  : ProjectSteps<Init, Role, Body, Env>;

/**
 * Matches a list that ends in a broadcast. The most common steps are tested first, with non-generic
 * interfaces, which is cheapest.
 */
interface EndsInBroadcast {
  readonly init: unknown;
  readonly last: { readonly verb: "broadcast" };
}

interface EndsInCollect {
  readonly init: unknown;
  readonly last: { readonly verb: "collect" };
}

interface TakenBy<Role extends string> {
  readonly last: { readonly by: Role };
}

type ProjectStep<Step extends SimpleStep, Role extends string, Next> = StepCases<
  Step,
  Role,
  Next
>[Step["verb"]];

/**
 * The projection of a simple step, for each verb. As an interface, only the case that is looked up
 * is evaluated.
 */
interface StepCases<Step extends SimpleStep, Role extends string, Next> {
  broadcast: Role extends Step["by"] ? Then<LocalWrite<Step>, Next> : Then<LocalAwait<Step>, Next>;
  send: Role extends Step["by"]
    ? Then<LocalWrite<Step>, Next>
    : Role extends Step["to"]
      ? Then<LocalAwait<Step>, Next>
      : Next;
  collect: Role extends Step["by"]
    ? Then<LocalWrite<Step>, Then<LocalGather<Step>, Next>>
    : Then<LocalGather<Step>, Next>;
  distribute: Role extends Step["by"]
    ? Then<LocalWrite<Step>, Role extends Step["to"] ? Then<LocalGather<Step>, Next> : Next>
    : Role extends Step["to"]
      ? Then<LocalGather<Step>, Next>
      : Next;
  local: Role extends Step["by"]
    ? Then<LocalCompute<Step>, Next>
    : Everyone extends Step["by"]
      ? Then<LocalCompute<Step>, Next>
      : Next;
  wait: Role extends Step["by"]
    ? Then<LocalWait<Step>, Next>
    : Everyone extends Step["by"]
      ? Then<LocalWait<Step>, Next>
      : Next;
  check: Role extends Step["by"] ? Then<LocalCheck<Step>, Next> : Next;
  call: Step extends CallStep<string, unknown, infer Players, unknown>
    ? [CalleeRole<Players, Role>] extends [never]
      ? Next
      : Then<LocalCall<Step, CalleeRole<Players, Role>>, Next>
    : never;
}

/** The role of the callee that `Role` plays. */
type CalleeRole<Players, Role extends string> = {
  readonly [K in keyof Players]: Players[K] extends Role ? K : never;
}[keyof Players] &
  string;

/** Projects a choice, loop, jump, parallel or abort, and prepends it to `Next`. */
type ProjectComposite<Step, Role extends string, Next, Env> =
  Step extends ChoiceStep<infer L, infer By, infer Branches>
    ? Step extends { readonly only: true }
      ? ProjectAsDecider<
          L,
          Role extends By ? "member" : { readonly from: By },
          Branches,
          Role,
          Next,
          Env
        >
      : Role extends By
        ? ProjectAsDecider<L, "own", Branches, Role, Next, Env>
        : By extends Everyone
          ? ProjectAsDecider<L, "same", Branches, Role, Next, Env>
          : ProjectByMerging<L, Branches, Role, Next, Env>
    : Step extends RecStep<infer L, infer Most, infer Steps>
      ? TakesPart<Steps, Role, L> extends true
        ? ProjectRec<L, Most, Steps, Role, Next, Env>
        : Next
      : Step extends AgainStep<infer L>
        ? ProjectAgain<L, Env>
        : Step extends ParallelStep<infer L, infer Blocks>
          ? Step extends { readonly first: infer First extends string }
            ? ProjectRace<L, Blocks, First, Role, Next>
            : ProjectParallel<L, BlockBodies<Blocks, Role, Next, Env>, Next>
          : Step extends AbortStep<infer By>
            ? Role extends By
              ? Then<LocalAbort, Done>
              : Then<LocalAwaitAbort<By>, Done>
            : never;

/**
 * Projects a choice that the role decides. The continuation `Next` is copied into the branches only
 * if they cannot be projected without it.
 */
type ProjectAsDecider<
  L extends string,
  At extends DecidedAt,
  Branches,
  Role extends string,
  Next,
  Env,
> =
  BranchBodies<Branches, Role, FallThrough, Truncated<Env, Next>> extends infer WithoutNext
    ? WithoutNext extends AnyConflictType
      ? Next extends FallThrough
        ? WithoutNext
        : BranchBodies<Branches, Role, Next, Env> extends infer WithNext
          ? WithNext extends AnyConflictType
            ? WithNext
            : Then<LocalSelect<L, At, WithNext>, FallThrough>
          : never
      : Then<LocalSelect<L, At, WithoutNext>, Next>
    : never;

/** Maps each branch's label to its projection, or gives the first conflict inside a branch. */
type BranchBodies<Branches, Role extends string, Next, Env, Before = unknown> =
  Branches extends Snoc<infer Init, StepsPart<infer L, infer Steps>>
    ? ProjectSteps<Steps, Role, Next, Env> extends infer Body
      ? Body extends AnyConflictType
        ? Body
        : BranchBodies<Init, Role, Next, Env, Before & Known<L, Body>>
      : never
    : Before;

/**
 * Projects a choice that another role decides, by merging the branches. It tries the branches
 * alone, then with the continuation `Next`, and then with the enclosing loops unfolded once.
 */
type ProjectByMerging<L extends string, Branches, Role extends string, Next, Env> =
  Env extends EnvType<infer Loops, infer Staying>
    ? L extends Staying
      ? Then<LocalAgain<FirstBranchLabel<L>>, Done>
      : MergeBranches<
            Branches,
            Role,
            FallThrough,
            Truncated<Env, Next>,
            FirstBranchLabel<L>
          > extends infer WithoutNext
        ? WithoutNext extends AnyConflictType
          ? MergeWithNext<WithoutNext, L, Branches, Role, Next, Env> extends infer WithNext
            ? WithNext extends AnyConflictType
              ? MergeByUnfolding<L, Branches, Role, Next, Env, Loops, never, WithNext>
              : WithNext
            : never
          : Append<WithoutNext, Next>
        : never
    : never;

/**
 * Merges the branches with `Next` appended to each. If `Next` is empty, that cannot help, and the
 * earlier conflict `WithoutNext` stands.
 */
type MergeWithNext<
  WithoutNext,
  L extends string,
  Branches,
  Role extends string,
  Next,
  Env,
> = Next extends FallThrough
  ? WithoutNext
  : MergeBranches<Branches, Role, Next, Env, FirstBranchLabel<L>>;

/**
 * The first label of the choice `L`, which names the loop that the choice becomes after unfolding.
 */
type FirstBranchLabel<L extends string> = L extends `${infer First} | ${string}` ? First : L;

/**
 * Projects the loop `L`. It tries the body alone, and copies `Next` into it only if that gives a
 * conflict.
 */
type ProjectRec<L extends string, Most, Steps, Role extends string, Next, Env> =
  ProjectSteps<
    Steps,
    Role,
    FallThrough,
    EnterLoop<L, Most, Steps, FallThrough, Truncated<Env, Next>>
  > extends infer WithoutNext
    ? WithoutNext extends AnyConflictType
      ? Next extends FallThrough
        ? WithoutNext
        : ProjectSteps<
              Steps,
              Role,
              Next,
              EnterLoop<L, Most, Steps, Next, Env>
            > extends infer WithNext
          ? WithNext extends AnyConflictType
            ? WithNext
            : AsLoop<L, Most, WithNext>
          : never
      : Append<AsLoop<L, Most, WithoutNext>, Next>
    : never;

/** Wraps `Body` in the loop `L` if it jumps back to it, and otherwise leaves it as it is. */
type AsLoop<L extends string, Most, Body> =
  Mentions<Body, L> extends true ? Then<LocalLoop<L, Most, Body>, FallThrough> : Body;

/**
 * Maps the label of each block in which the role takes part to its projection, or gives the first
 * conflict inside a block.
 */
type BlockBodies<Blocks, Role extends string, Next, Env, Before = unknown> =
  Blocks extends Snoc<infer Init, StepsPart<infer L, infer Steps>>
    ? ProjectBlock<Steps, Role, Next, Env> extends infer Body
      ? Body extends AnyConflictType
        ? Body
        : BlockBodies<
            Init,
            Role,
            Next,
            Env,
            Body extends FallThrough ? Before : Before & Known<L, Body>
          >
      : never
    : Before;

/**
 * Projects one parallel block on its own. After a conflict, it tries again if the role's next
 * action after the blocks is a wait. An abort would interrupt that wait, so the role need not be
 * told whether a branch in the block aborts.
 */
type ProjectBlock<Steps, Role extends string, Next, Env> =
  ProjectSteps<Steps, Role, FallThrough, Outside> extends infer WithoutNext
    ? WithoutNext extends AnyConflictType
      ? WaitsNext<Next, Env> extends true
        ? ProjectSteps<Steps, Role, FallThrough, EnvType<Nil, WaitsAfter>>
        : WithoutNext
      : WithoutNext
    : never;

/**
 * Projects a race. After its blocks, every role but the arbiter waits for the record of the winner.
 */
type ProjectRace<L extends string, Blocks, First extends string, Role extends string, Next> =
  PartTakesPart<Blocks, Role, never> extends true
    ? BlockBodies<
        Blocks,
        Role,
        FallThrough,
        Role extends First ? Outside : EnvType<Nil, WaitsAfter>
      > extends infer Own
      ? Own extends AnyConflictType
        ? Own
        : Then<LocalRace<L, Own, First>, Next>
      : never
    : Next;

/**
 * Prepends the role's projected `Blocks` to `Next`: nothing if it has none, a single block inline,
 * and otherwise a fork.
 */
type ProjectParallel<L extends string, Blocks, Next> = Blocks extends AnyConflictType
  ? Blocks
  : [keyof Blocks] extends [never]
    ? Next
    : IsSingle<keyof Blocks> extends true
      ? Append<Blocks[keyof Blocks], Next>
      : Then<LocalFork<L, Blocks>, Next>;

type IsSingle<K, All = K> = K extends unknown ? ([All] extends [K] ? true : false) : never;

/**
 * `true` if `Role` acts or waits in any of `Steps`. `Inside` has the labels of the loops that begin
 * within the steps being examined. A jump to any other loop involves every role, since each must
 * follow it.
 */
type TakesPart<Steps, Role extends string, Inside extends string> =
  Steps extends Snoc<infer Init, infer Step>
    ? ActsIn<Step, Role, Inside> extends true
      ? true
      : TakesPart<Init, Role, Inside>
    : false;

/** `true` if `Role` acts or waits in the single `Step`, including the steps nested in it. */
export type ActsIn<Step, Role extends string, Inside extends string> =
  Step extends ChoiceStep<string, infer By, infer Branches>
    ? Role extends By
      ? true
      : By extends Everyone
        ? true
        : PartTakesPart<Branches, Role, Inside>
    : Step extends RecStep<infer L, unknown, infer Steps>
      ? TakesPart<Steps, Role, Inside | L>
      : Step extends AgainStep<infer L>
        ? L extends Inside
          ? false
          : true
        : Step extends ParallelStep<string, infer Blocks>
          ? PartTakesPart<Blocks, Role, Inside>
          : Step extends AbortStep<string>
            ? true
            : Step extends SimpleStep
              ? ProjectStep<Step, Role, FallThrough> extends FallThrough
                ? false
                : true
              : false;

type PartTakesPart<Parts, Role extends string, Inside extends string> =
  Parts extends Snoc<infer Init, StepsPart<string, infer Steps>>
    ? TakesPart<Steps, Role, Inside> extends true
      ? true
      : PartTakesPart<Init, Role, Inside>
    : false;

/**
 * The error message for each `Role` onto which the whole choreography cannot be projected, or
 * `never`.
 */
export type ConflictOf<Steps, Role extends string> = Role extends string
  ? ProjectSteps<Steps, Role, Then<LocalReturn<string>, Done>, Outside> extends infer Body
    ? Body extends { readonly conflict: boolean; readonly why: infer Why extends string }
      ? MergeError<Role, Why>
      : never
    : never
  : never;
