/**
 * Computes the type of the `actions` option from a contract `G`, a choreography that leaves out the
 * functions which only one role runs. The application *passes* those functions in `actions`
 * instead. For each role, the type lists them with the context that the role has at that step: `{
 * shop: { Confirm: (context: { Order: Item }) => string } }`.
 *
 * A *chain* is a sequence of builder calls: the choreography's own, or that of a branch, block or
 * loop body. Its *facts* are the values that each role knows, by label. A step's context is not
 * stored while the chain grows, since a declaration file would then repeat all earlier facts at
 * every step. Instead, `SitesOf` lists each step with the labels before it, and `ContextAt` picks
 * those labels from the facts of the step's own chain and of the chains around it.
 *
 * The compiler prints a type's arguments in its errors. So the types that users see take only a
 * role, a label `L` and `G`, and look up the rest. Below, `S` is a `Site`, `P` a `RoleView`, and
 * `Beside` or `Given` the names of a step's written options; for a call, `Beside` is the callee.
 * `Players` maps a callee's roles to the caller's.
 */
import type { Accept, Addressee, Awaitable, EachReceiver } from "../model/action.ts";
import type { EachIn, ForMember, PassingInputs } from "../model/call-marks.ts";
import type { AnyEvent, ByGroup, InputOf, PayloadOf } from "../model/event.ts";
import type {
  ChoreographyType,
  FactsOf,
  HeadType,
  Known,
  Nil,
  Snoc,
  StepAfter,
  StepsPart,
} from "../model/global-type.ts";
import type { WithoutShare } from "../model/keys.ts";
import type { Retry } from "../model/retry.ts";
import type { Everyone } from "../model/role.ts";

/**
 * Identifies the action call that an `undo` function compensates.
 * @tier internal
 */
export interface Undone {
  /** The idempotency key that the action received. */
  readonly idempotencyKey: string;
  /**
   * The session in which the action ran. The action is undone because its answer is not part of
   * that session's result.
   */
  readonly session: { readonly id: string };
  /** The step's label. */
  readonly step: string;
}

/**
 * The `actions` option of the choreography `G`, or `unknown` if all its code is inline. `Uncounted`
 * lists the loops whose iterations a role cannot count, as `"PROTOCOL ROLE LOOP"`. Only the
 * generator can compute that list.
 * @tier internal
 */
export type ActionsIn<G, Uncounted> =
  G extends ChoreographyType<HeadType, unknown, infer Steps, unknown, string>
    ? [PassingRoles<Steps, never>] extends [never]
      ? unknown
      : ActionsByRoleName<WithUncounted<G, Uncounted>>
    : unknown;

/** The choreography `G`, marked with any loops whose iterations a role cannot count. @tier internal */
export type WithUncounted<G, Uncounted> = [Uncounted] extends [never]
  ? G
  : G & UncountedLoops<Uncounted>;

/** Marks a contract with the loops whose iterations a role cannot count. @tier internal */
export interface UncountedLoops<Loops> {
  readonly "~uncounted": Loops;
}

/** The option `actions` of the contract `G`. @tier internal */
export type ActionsByRoleName<G> = {
  readonly [R in keyof Contract<G>["roles"]]: ActionsOfRole<R & string, G>;
};

/** An object type with the keys `All`, of which only `Needed` are required. */
type RequiredAndOptionalKeys<All, Needed> = Record<Needed & string, unknown> &
  Partial<Record<Exclude<All, Needed> & string, unknown>>;

/**
 * `true` if a step with the options `Given` declares a type but omits its function, so that its
 * role must pass an action.
 */
type OmitsFunction<Given> = [Given & ("payload" | "action" | "pins" | "decide")] extends [never]
  ? [Given & ("event" | "schema" | "result" | "branches")] extends [never]
    ? false
    : true
  : false;

/**
 * Any non-empty list of steps: the `last` step, and the earlier steps `init`. `beside` has the
 * names of the last step's options or, for a call, the callee.
 */
interface AnySteps {
  readonly init: unknown;
  readonly last: { readonly verb: string };
  readonly beside?: unknown;
}

/**
 * The roles that must pass an action in `Steps`, added to the accumulator `Found`. Messages with an
 * inline `payload` are the most common steps, so they are ruled out first.
 */
type PassingRoles<Steps, Found> = Steps extends AnySteps
  ? PassingRoles<
      Steps["init"],
      Steps["last"]["verb"] extends "broadcast" | "send" | "collect" | "distribute" | "local"
        ? "payload" extends Steps["beside"]
          ? Found
          : Found | PassingOwner<Steps["last"], Steps["beside"]>
        : Found | PassingInside<Steps["last"], Steps["beside"]>
    >
  : Found;

/**
 * The role of `Step` if it must pass the step's function, `MayPass` for an empty message, and
 * otherwise `never`.
 */
type PassingOwner<Step, Given> =
  OmitsFunction<Given> extends true
    ? Step["by" & keyof Step]
    : IsEmptyMessage<Given> extends true
      ? MayPass
      : never;

/** `true` if a step with the options `Given` is a message without a payload. */
type IsEmptyMessage<Given> = [Given & ("event" | "schema" | "pins" | "at" | "branches")] extends [
  never,
]
  ? true
  : false;

/**
 * A marker in the union of `PassingRoles`, meaning that some role may pass an optional action for
 * an empty message. It cannot collide with a role's name.
 */
type MayPass = "~optional";

/**
 * The roles that must pass an action for a choice, parallel, loop or call, including the steps
 * nested in it.
 */
type PassingInside<Step, Beside> = Step extends { readonly branches: infer Parts }
  ? PassingOwner<Step, Beside> | PassingInParts<Parts>
  : Step extends { readonly blocks: infer Parts }
    ? PassingInParts<Parts>
    : Step extends { readonly steps: infer Body }
      ? PassingRoles<Body, never>
      : Step extends { readonly roles: infer Players }
        ?
            | Players[PassingIn<Beside> & keyof Players]
            | (PassingIn<Beside> & MayPass)
            | PassingInputs<At<Step, "given">>
        : never;

type PassingInParts<Parts> =
  Parts extends Snoc<infer Init, { readonly steps: infer Steps }>
    ? PassingRoles<Steps, never> | PassingInParts<Init>
    : never;

/**
 * The roles of the choreography `G` for which the application must pass a function in `actions`.
 */
type PassingIn<G> =
  G extends ChoreographyType<HeadType, unknown, infer Steps, unknown, string>
    ? PassingRoles<Steps, never>
    : never;

/**
 * The callee `G` if it is a contract, and otherwise `unknown`. A call step keeps its callee's type
 * only if a role passes actions to it.
 * @tier internal
 */
export type IfContract<G> = [PassingIn<G>] extends [never] ? unknown : G;

/**
 * The position of a nested chain: a branch, block or loop body. `Part` is the key under which
 * `"~facts"` stores the values that each role learns in it. `Turn` is the extra context
 * (`turn`, `last`) from the enclosing loops, and `Loop` the innermost loop's label. `Outer` is the
 * scope of the enclosing chain, or `Nil`, and `Before` the labels that precede this one.
 */
interface Scope<Part, Turn, Loop, Outer, Before> {
  readonly outer: Outer;
  readonly before: Before;
  readonly part: Part;
  readonly turn: Turn;
  readonly loop: Loop;
}

type AnyScope = Scope<unknown, unknown, unknown, unknown, unknown>;

/**
 * One occurrence of a step in a contract. `Beside` is the names of the step's options (for a call,
 * the callee), `In` is its `Scope`, and `Before` the labels of the steps that precede it. A site
 * omits the values that roles know, because the compiler would walk them all each time that it
 * tests the site.
 */
interface Site<Step, Beside, In, Before> {
  readonly step: Step;
  readonly beside: Beside;
  readonly scope: In;
  readonly before: Before;
}

interface AnyStep {
  readonly verb: string;
  readonly label: string;
  readonly by: unknown;
}

type AnySite = Site<AnyStep, unknown, AnyScope, unknown>;

/** Reverses the list `Steps` onto the accumulator `Out`. */
type Reversed<Steps, Out> = Steps extends AnySteps
  ? Reversed<Steps["init"], StepAfter<Out, Steps["last"], Steps["beside"]>>
  : Out;

/**
 * The union of the sites (steps with their position in the contract) of all `Steps`, at any depth.
 */
type SitesIn<Steps, In extends AnyScope, Before, Turns> = CollectSites<
  Reversed<Steps, Nil>,
  In,
  Before,
  Turns,
  never
>;

/**
 * Collects the `Site` of every step in `List`, which is reversed so that the first step is its
 * `last`. `Turns` maps each loop to the extra context of its actions.
 */
type CollectSites<List, In extends AnyScope, Before, Turns, Found> = List extends AnySteps
  ? List["last"] extends { readonly composite: true }
    ? CollectAfterComposite<
        List["init"],
        In,
        Before,
        Turns,
        Found,
        SitesInside<List["last"], List["beside"], In, Before, Turns>
      >
    : CollectSites<
        List["init"],
        In,
        Before | At<List["last"], "label">,
        Turns,
        Found | Site<List["last"], List["beside"], In, Before>
      >
  : Found;

/**
 * Continues `CollectSites` after a choice, loop or parallel whose sites are `Inner`. The labels of
 * those sites precede all later steps.
 */
type CollectAfterComposite<List, In extends AnyScope, Before, Turns, Found, Inner> = CollectSites<
  List,
  In,
  Before | LabelAt<Inner>,
  Turns,
  Found | Inner
>;

type LabelAt<S> = S extends AnySite ? S["step"]["label"] : never;

/**
 * The sites (steps with their position in the contract) in a choice, parallel or loop. A choice is
 * also a site itself, since its role may pass `decide`.
 */
type SitesInside<Step, Beside, In extends AnyScope, Before, Turns> = Step extends {
  readonly branches: infer Parts;
  readonly label: infer L extends string;
}
  ? Site<Step, Beside, In, Before> | SitesInParts<Parts, L, In, Before, Turns>
  : Step extends { readonly blocks: infer Parts; readonly label: infer L extends string }
    ? SitesInParts<Parts, L, In, Before, Turns>
    : Step extends { readonly steps: infer Body; readonly label: infer L }
      ? SitesIn<Body, Scope<L, In["turn"] & At<Turns, L>, L, In, Before>, Before, Turns>
      : never;

type SitesInParts<Parts, Step extends string, In extends AnyScope, Before, Turns> =
  Parts extends Snoc<infer Init, StepsPart<infer L, infer Steps>>
    ?
        | SitesIn<Steps, Scope<`${Step}: ${L}`, In["turn"], In["loop"], In, Before>, Before, Turns>
        | SitesInParts<Init, Step, In, Before, Turns>
    : never;

/** `T[Key]`, or `never` if `T` has no such key. */
type At<T, Key> = T[Key & keyof T];

/**
 * The parts of the contract `G` that all entries of `actions` share. The compiler would walk `G`
 * again for each action. To avoid that, generated code passes `G` as an interface, whose members
 * the compiler does not walk.
 */
interface Contract<G> {
  readonly name: At<Of<G, "head">, "name"> & string;
  readonly roles: RequiredAndOptionalKeys<
    At<Of<G, "head">, "roles">,
    Exclude<PassingRoles<Of<G, "steps">, never>, MayPass>
  >;
  /** The standard fields of every action's context, such as `params` and `device`. */
  readonly own: At<Of<G, "head">, "own">;
  /**
   * The values that each role learns in the main chain (under `""`) and in each branch,
   * block and loop body.
   */
  readonly parts: Known<"", Of<G, "facts">> &
    ("~facts" extends keyof Of<G, "declared"> ? At<Of<G, "declared">, "~facts"> : unknown);
  /**
   * Maps each label to its event or the type of its value. Keys that start with `~` hold the facts
   * and loop contexts of nested chains.
   */
  readonly declared: Of<G, "declared">;
  readonly byLabel: ByLabel<SitesOf<G>>;
}

/**
 * One of the final type parameters of the choreography `G`: `"head"`, `"facts"`, `"steps"` or
 * `"declared"`.
 */
type Of<G, Key> = At<NonNullable<At<G, "~type">>, Key>;

/** The union of the sites (occurrences of a step, with their scope) in the contract `G`. */
type SitesOf<G> = SitesIn<
  Of<G, "steps">,
  Scope<"", unknown, never, Nil, never>,
  never,
  At<Of<G, "declared">, "~turns">
>;

/** The steps of `G` and its declared events, for the types of its history. @tier internal */
export interface StepsOfContract<G> {
  readonly sites: SitesOf<G>;
  readonly declared: Of<G, "declared">;
}

/**
 * Indexes `Sites` by label. A label that occurs in several branches maps to the union of its sites.
 */
type ByLabel<Sites> = { readonly [S in Sites as LabelAt<S>]: S extends AnySite ? S : never };

/** The contract `G` from the point of view of the role `Role`. */
interface RoleView<G, Role extends string> extends Contract<G> {
  readonly role: Role;
  readonly contract: G;
  readonly uncounted: At<G, "~uncounted">;
  /**
   * The keys of the role's `actions`: every step's label, required only where the role must pass an
   * action. Other roles' labels are included so that they can map to an error message. Omitting
   * them would not reject them, since the compiler does not check a function's return value for
   * excess properties.
   */
  readonly labels: RequiredAndOptionalKeys<LabelAt<SitesOf<G>>, LabelIfPassed<SitesOf<G>, Role>>;
  /** The labels of the steps for which the role must pass an action. */
  readonly passed: LabelIfPassed<SitesOf<G>, Role>;
}

/** The parts of a contract from which a role's contexts are computed. */
interface RoleFacts {
  readonly name: string;
  readonly own: unknown;
  readonly parts: unknown;
  readonly declared: unknown;
  readonly role: string;
  readonly uncounted: unknown;
}

interface AnyRoleView extends RoleFacts {
  readonly contract: unknown;
  readonly byLabel: { readonly [label: string]: AnySite };
  readonly passed: unknown;
}

/**
 * The sites of the step `L`. It indexes directly, because `At` would make the compiler compute all
 * the keys again.
 */
type SiteAt<L, P extends AnyRoleView> = P["byLabel"][L & string];

/** The actions of one role of `G`, by label. @tier internal */
export type ActionsOfRole<Role extends string, G> = {
  readonly [L in keyof RoleView<G, Role>["labels"]]: ActionAt<Role, L, G>;
};

/**
 * The entry that `Role` has for the step `L` in `actions`: a table for a call, a required action,
 * or else an optional entry or an error message.
 * @tier internal
 */
export type ActionAt<Role extends string, L, G> =
  RoleView<G, Role> extends infer P extends AnyRoleView
    ? SiteAt<L, P> extends infer S extends AnySite
      ? S["step"]["verb"] extends "call"
        ? CalleeEntry<S, P>
        : L extends P["passed"]
          ? ActionReturning<AnswerAt<S["step"], P["declared"]>, Role, L, G>
          : OtherEntry<S, Role, L, G>
      : never
    : never;

/** The labels of the sites in the union `S` for which `Role` must pass an action. */
type LabelIfPassed<S, Role> = S extends AnySite ? SiteLabelIfPassed<S, Role> : never;

type SiteLabelIfPassed<S extends AnySite, Role> = S["step"]["verb"] extends "call"
  ? Role extends PassingInside<S["step"], S["beside"]>
    ? S["step"]["label"]
    : never
  : Role extends S["step"]["by"]
    ? OmitsFunction<S["beside"]> extends true
      ? S["step"]["label"]
      : never
    : never;

/** A role's code for one step: a function, or `{ run }` with options. @tier internal */
export type ActionReturning<Answer, Role extends string, L, G> =
  | Run<ValuesKnownTo<Role, L, G>, Answer>
  | ActionParts<Answer, Role, L, G>;

type Run<Context, Answer> = (context: Context) => Awaitable<Answer>;

interface ActionParts<Answer, Role extends string, L, G> {
  /** Computes the step's payload, value or branch. */
  readonly run: (context: ValuesKnownTo<Role, L, G>) => Awaitable<Answer>;
  /**
   * This role's private check of each event that it receives at this step. It runs after the contract's `accept`, and
   * `aura verify` does not see it. A `"threshold"` event takes none, because its signers must know whom to ask.
   */
  readonly accept?: CheckAt<Role, L, G>;
  /**
   * Compensates a `run` whose answer is not part of any session's result. It makes the step `once`
   * for this role, and replaces an inline `undo`.
   */
  readonly undo?: (answer: Answer, call: Undone) => unknown;
  /** Calls `run` again if it throws. It replaces an inline `retry`. */
  readonly retry?: Retry;
}

/**
 * The entry for a step at which `Role` need pass nothing: an optional action if it sends an empty
 * message, `{ accept }` if it receives, and otherwise an error message.
 */
type OtherEntry<S extends AnySite, Role extends string, L, G> = [
  Role,
  IsEmptyMessage<S["beside"]>,
] extends [S["step"]["by"], true]
  ?
      | BeforeEmpty<ValuesKnownTo<Role, L, G>>
      | ActionParts<unknown, Role, L, G>
      | (IsReceiver<S["step"], Role> extends true ? AcceptOnly<"", Role, L, G> : never)
  : IsReceiver<S["step"], Role> extends true
    ? AcceptOnly<
        `${WhyNoAction<S["step"], Role>}: remove this action, or write { accept }`,
        Role,
        L,
        G
      >
    : `${WhyNoAction<S["step"], Role>}: remove it from the actions of ${Role}`;

/**
 * The optional action of a message without a payload. The message is sent when the action returns,
 * and the answer goes only to `undo` and `onOrphan`. If the message begins a branch, and the role
 * passes an action for that choice, make the choice's action `ask` to let a person decide.
 * @tier internal
 */
export interface BeforeEmpty<Context> {
  (context: Context): unknown;
  readonly "~empty"?: true;
}

/** The first half of the error message for an action that `Role` must not pass for `Step`. */
type WhyNoAction<Step extends AnyStep, Role> = Step["by"] extends Role | Everyone
  ? `'${Step["label"]}' needs no action, because the contract has all its code`
  : `'${Step["label"]}' is a step of ${Step["by"] & string}`;

/**
 * A role's entry for a step at which it only receives. `_Sentence` is a message for the compiler to
 * print if the role passes a function instead.
 * @tier internal
 */
export interface AcceptOnly<_Sentence extends string, Role extends string, L, G> {
  /** This role's private check of each event that it receives at this step. */
  readonly accept: CheckAt<Role, L, G>;
  readonly run?: never;
  readonly undo?: never;
  readonly retry?: never;
}

/**
 * The type of the `accept` that `Role` can pass for the step `L`, or an error message if it
 * receives nothing there.
 */
type CheckAt<Role extends string, L, G> =
  SiteAt<L, RoleView<G, Role>> extends infer S extends AnySite
    ? IsReceiver<S["step"], Role> extends true
      ? CheckOf<At<Of<G, "declared">, L>, L & string, ValuesKnownToReceiver<Role, L, G>>
      : `${Role} receives nothing at '${L & string}': move accept to a role that does`
    : never;

/**
 * The type of a private `accept` for the event `E`, or an error message if the account signs that
 * event with its threshold key.
 */
type CheckOf<E, L extends string, Context> = E extends ByGroup
  ? `the account signs '${L}', and its signers would not see a private check: move this accept into the contract`
  : E extends AnyEvent
    ? Accept<PayloadOf<E>, Context>
    : never;

/**
 * `true` if `Role` receives the event of `Step`. With `only`, the other members of the sender's
 * family receive it too.
 */
type IsReceiver<Step extends AnyStep, Role> = Step extends { readonly to: infer To }
  ? Role extends To
    ? true
    : false
  : Step["verb"] extends "collect"
    ? true
    : Step extends { readonly verb: "broadcast"; readonly given: infer Given }
      ? Role extends Step["by"]
        ? "only" extends Given
          ? true
          : false
        : true
      : false;

/**
 * A role's entry for a call: the actions of the callee's role that it plays, and `inputs` if it
 * passes those.
 */
type CalleeEntry<S extends AnySite, P extends AnyRoleView> =
  P["role"] extends PassingInputs<At<S["step"], "given">>
    ? InputsEntry<S, P> & (unknown extends S["beside"] ? unknown : CalleeActions<S, P>)
    : CalleeActions<S, P>;

/** A role's entry for a call whose `inputs` it passes. */
interface InputsEntry<S extends AnySite, P extends AnyRoleView> {
  /** Computes this role's private inputs (`device`) for the called choreography. */
  readonly inputs: (
    context: ForMember<EachIn<At<S["step"], "given">>> &
      ValuesKnownTo<P["role"], S["step"]["label"], P["contract"]>,
  ) => Awaitable<At<At<At<S["step"], "callee">, "own">, "device">>;
}

/**
 * The actions of the callee's role that this role plays in the call `S`, or an error message if it
 * has none to pass.
 */
type CalleeActions<S extends AnySite, P extends AnyRoleView> = unknown extends S["beside"]
  ? `'${S["step"]["label"]}' calls a choreography that has all its code: remove it from the actions`
  : [PlayedBy<S["step"], P["role"]>] extends [never]
    ? `${P["role"]} takes no part in the call '${S["step"]["label"]}': remove it from its actions`
    : ActionsOfRole<PlayedBy<S["step"], P["role"]>, CalledAt<S["step"]["label"], P["contract"]>>;

/** The contract that `G` calls at the step `L`. @tier internal */
export interface CalledAt<L, G> extends UncountedLoops<At<G, "~uncounted">> {
  readonly "~type": At<At<At<Contract<G>["byLabel"], L>, "beside">, "~type">;
}

/** The callee's role that `Role` plays in the call `Step`, or `never`. */
type PlayedBy<Step, Role> = Step extends { readonly roles: infer Players }
  ? { [As in keyof Players]: Players[As] extends Role ? As : never }[keyof Players] & string
  : never;

/**
 * The context of a role's action at the step `L`: the earlier steps that the role sent, received or computed, and `turn`
 * and `last` if it sees every iteration.
 * @tier internal
 */
export type ValuesKnownTo<Role extends string, L, G> = {
  readonly [K in keyof ContextAt<Role, L, G>]: ContextAt<Role, L, G>[K];
};

/**
 * The messages that `Role` sends in `G` and its calls, each with its name, payload and context. A
 * call keeps the steps of a contract only, so those of another callee have no types.
 * @tier internal
 */
export type MessagesOfRole<Role extends string, G, Path extends string = ""> =
  SitesOf<G> extends infer S extends AnySite
    ? S extends AnySite
      ? MessagesAt<S, S["step"]["label"], Role, G, Path>
      : never
    : never;

type MessagesAt<
  S extends AnySite,
  L extends string,
  Role extends string,
  G,
  Path extends string,
> = S["step"]["verb"] extends "call"
  ? [PlayedBy<S["step"], Role>] extends [never]
    ? never
    : unknown extends S["beside"]
      ? {
          readonly name: `${Path}${L}.${string}`;
          readonly payload: unknown;
          readonly context: unknown;
        }
      : MessagesOfRole<PlayedBy<S["step"], Role>, CalledAt<L, G>, `${Path}${L}.`>
  : [S["step"]["verb"], Role] extends [
        "broadcast" | "send" | "collect" | "distribute",
        S["step"]["by"],
      ]
    ? {
        readonly name: `${Path}${L}`;
        readonly payload: InputOf<At<Of<G, "declared">, L>>;
        readonly context: ValuesKnownTo<Role, L, G>;
      }
    : never;

/**
 * The context of a role's `accept` at the step `L`: `ValuesKnownTo` without the field `to` and the keys' shares.
 * @tier internal
 */
export type ValuesKnownToReceiver<Role extends string, L, G> = {
  readonly [K in keyof ContextAt<Role, L, G> as Exclude<K, keyof Addressee>]: WithoutShare<
    K,
    ContextAt<Role, L, G>[K]
  >;
};

/**
 * The context of `Role` at the step `L`, as an intersection: the standard fields, those of a loop,
 * the earlier values, and `to` if the step has a payload per receiver.
 */
type ContextAt<Role extends string, L, G> =
  RoleView<G, Role> extends infer P extends AnyRoleView
    ? SiteAt<L, P> extends infer S extends AnySite
      ? AddressedIn<S["step"], P["contract"]> &
          P["own"] &
          TurnAt<S["scope"], P> &
          InAnyBranch<FactsAt<S, P>>
      : never
    : never;

/**
 * Aligns the contexts `Each` of a label that occurs in several branches, which share one action. A
 * value that only some branches have is `undefined` in the others.
 */
type InAnyBranch<Each, Labels extends PropertyKey = KeysIn<Each>> = Each extends unknown
  ? [Labels] extends [keyof Each]
    ? Each
    : Each & Absent<Exclude<Labels, keyof Each>>
  : never;

type Absent<Labels extends PropertyKey> = { readonly [L in Labels]?: undefined };

type KeysIn<All> = All extends unknown ? keyof All : never;

/**
 * The values that the role knows before the site `S`. For a label in several branches, a union with
 * one member per site.
 */
type FactsAt<S, P extends RoleFacts> = S extends AnySite
  ? KnownAround<S["scope"], S["before"], P>
  : never;

/**
 * The role's values with the labels `Before` in the scope `In`, and the earlier ones in the scopes
 * around it. Each scope has its own `Before`, because an enclosing chain also has the values of the
 * other branches.
 */
type KnownAround<In, Before, P extends RoleFacts> = In extends AnyScope
  ? KnownAround<In["outer"], In["before"], P> &
      KnownBefore<In["part"], P, Before & keyof KnownIn<In["part"], P>>
  : unknown;

/**
 * Picks `Labels` from the values that the role learns in the chain `Part`. Unlike `Pick`,
 * it does not take those values as a type argument.
 */
type KnownBefore<Part, P extends RoleFacts, Labels extends keyof KnownIn<Part, P>> = {
  readonly [L in Labels]: KnownIn<Part, P>[L];
};

/** The values that the role learns in the chain `Part`. */
type KnownIn<Part, P extends RoleFacts> = FactsOf<At<P["parts"], Part>, P["role"]>;

/**
 * The values that a role learns in each chain, recovered from the type of any `Entry` of
 * its actions.
 * @tier internal
 */
export type KnownByEntry<Entry> = Entry extends
  | ActionParts<infer _Answer, infer Role, infer _Label, infer G>
  | AcceptOnly<string, infer Role, infer _Label, infer G>
  ? KnownInParts<RoleView<G, Role>>
  : never;

type KnownInParts<P extends AnyRoleView> = {
  [Part in keyof P["parts"]]: At<P["parts"][Part], P["role"]>;
}[keyof P["parts"]];

type Earlier<Values, Before> = Pick<Values, Before & keyof Values>;

/**
 * The fields `turn` and `last` in the scope `In`, or `unknown` outside a loop or if the role cannot
 * count its iterations.
 */
type TurnAt<In extends AnyScope, P extends RoleFacts> = [In["loop"]] extends [never]
  ? unknown
  : [`${P["name"]} ${P["role"]} ${In["loop"] & string}` & P["uncounted"]] extends [never]
    ? LoopContextFor<In["turn"], keyof FactsOf<At<P["declared"], "~inner">, P["role"]>>
    : unknown;

/**
 * Restricts the field `last` of a loop's context `Turn` to the `Labels` that the role knows. The
 * caller takes those from `"~inner"`, the facts inside all nested chains.
 */
type LoopContextFor<Turn, Labels> = Turn extends { readonly last: infer Last }
  ? Omit<Turn, "last"> & { readonly last: Earlier<Last, Labels> }
  : Turn;

/**
 * The field `to` if `Step` of `G` computes a separate payload for each receiver, and otherwise `unknown`.
 * With several receivers, its `entropy` must precede the standard one in an intersection.
 */
type AddressedIn<Step, G> = Step extends { readonly each: true } | { readonly verb: "distribute" }
  ? At<Step, "to"> extends At<Of<G, "head">, "ones">
    ? Addressee
    : "toOnly" extends At<Step, "given">
      ? Addressee
      : EachReceiver
  : unknown;

/**
 * The type that the action of `Step` returns: a branch's label for a choice, the declared result
 * for a `local`, and otherwise the input of the event's schema.
 */
type AnswerAt<Step extends AnyStep, Declared> = Step extends {
  readonly branches: infer Parts;
}
  ? FirstLabels<Parts>
  : Step["verb"] extends "local"
    ? At<Declared, Step["label"]>
    : InputOf<At<Declared, Step["label"]>>;

/** The labels of the branches `Parts`, each of which is named after its first step. */
type FirstLabels<Parts> =
  Parts extends Snoc<infer Init, { readonly label: infer L }> ? L | FirstLabels<Init> : never;
