/**
 * Signatures of the verbs that run a nested choreography: `call`, `acquire` and `release`.
 * `chain.ts` defines the chain's type parameters, and explains how a string literal type reports an
 * error.
 *
 * `G` is the callee. `M` is the option `roles`, which maps each role of the callee to the caller's
 * role that plays it (its "player"). `Each` is the family in `each`, `Inputs` the option `inputs`,
 * and `Fed` the roles that it lists. `Brought<H["own"]>` is a header's `device` type, its private
 * inputs.
 *
 * `Rest` describes the step that the session type expects. Its label type is `called` for a plain
 * `call`, `star` for one with `each`, and `step` for `acquire` and `release`. If the step is
 * optional (`A?`), `orAbort` and `option` name the options that it then requires (`onAbort`, or
 * `onTimeout` with `each`), and `late` is their value, `"absent"`.
 */
import type {
  AnyFacts,
  CallStep,
  Choreography,
  ChoreographyType,
  Fact,
  HeadType,
  KeysOf,
  Known,
  StepAfter,
} from "../model/global-type.ts";
import type { CallMarks, WithMember } from "../model/call-marks.ts";
import type { Lacking } from "../check/required-options.ts";
import type { IfContract } from "../projection/actions-type.ts";
import type { Brought } from "../application/protocol.ts";
import type { View } from "../model/action.ts";
import type { NamedRole, Private, PrivateValue } from "../model/results.ts";
import type { Everyone } from "../model/role.ts";
import type { SessionRest } from "../session/expect-type.ts";
import type { EachOptions, InputsOption, MemberResults } from "./call-options.ts";
import type { Chain, ExpectedLabel } from "./chain.ts";
import type { CommitMark } from "./commits.ts";
import type { AgreedContext, Audience, IfOptional, Nothing } from "./facts.ts";
import type { Halted } from "./halted.ts";
import type { BystanderFault, ExposedByCall } from "./sealing.ts";
import type { CallOptions, LockOptions, OptionsOf } from "./options.ts";
import type {
  CalledLocksFault,
  HeldLock,
  LockHolder,
  LockToAcquire,
  LockToRelease,
  LockUse,
  LocksCalled,
  Releasers,
} from "./locks.ts";

/** The options that `call`, `acquire` and `release` all require. */
type CalleeOption = "choreography" | "roles" | "params";

/** The options that only `call` has. All are optional. */
type CallOption = "onAbort" | "inputs" | "each" | "atLeast" | "within" | "onTimeout";

type AnyChoreography = Choreography<HeadType, unknown, unknown, unknown, string>;

/**
 * The result type of the choreography `G` for its roles `Role`, or `undefined` if it returns
 * nothing to them.
 */
type ResultOf<G, Role = HeaderOf<G>["roles"]> =
  G extends ChoreographyType<infer _H, infer Facts extends AnyFacts, unknown, unknown, infer R>
    ? [R] extends [Private]
      ? View<PrivateValue<Facts, R, Role>>
      : R extends Nothing
        ? undefined
        : Facts[Everyone][R & keyof Facts[Everyone]]
    : never;

/** The roles of the choreography `G` that have a private result. */
type OwnersIn<G> =
  G extends ChoreographyType<HeadType, unknown, unknown, unknown, infer R> ? NamedRole<R> : never;

/** `L` if the results of the callee `G` are private, which makes the call's value a View. */
type PrivateCall<G, L> = [OwnersIn<G>] extends [never] ? never : L;

/**
 * The facts that the call `L` of `G` adds: its result for every role that takes part, or each
 * private result for the role that plays its owner. `Absence` is `undefined` for an optional call.
 */
type CallFact<H extends HeadType, G, M extends RoleMap, L extends string, Absence = never> = [
  OwnersIn<G>,
] extends [never]
  ? Fact<Audience<H, M[keyof M]>, LabelOfCall<G, L>, ResultOf<G> | Absence>
  : { readonly [Role in OwnersIn<G> as M[Role]]: Known<L, ResultOf<G, Role> | Absence> };

/**
 * The facts that a call with `each` adds. The other roles get the list of their results. A member
 * gets only its own private result, which is `undefined` if its session has failed.
 */
type EachFact<G, M extends RoleMap, L extends string, Each> = {
  readonly [
    Role in keyof M as M[Role] extends Each ? (Role extends OwnersIn<G> ? M[Role] : never) : M[Role]
  ]: Known<
    L,
    M[Role] extends Each ? ResultOf<G, Role> | undefined : MemberResults<ResultOf<G, Role>>
  >;
};

type RoleMap = Readonly<Record<string, string>>;

/**
 * The label `L` under which later steps read the result of calling `G`, or `never` if `G` has no
 * result.
 */
type LabelOfCall<G, L extends string> =
  G extends ChoreographyType<HeadType, unknown, unknown, unknown, Nothing> ? never : L;

/**
 * The context of a call's `params` function: the agreed values known to every role in the role
 * mapping `M`.
 */
type PlayersContext<
  H extends HeadType,
  Facts extends AnyFacts,
  Views extends string,
  M,
> = AgreedContext<
  H,
  Facts,
  Views,
  [H["roles"]] extends [M[keyof M]] ? Everyone : M[keyof M] & string
>;

type HeaderOf<G> =
  G extends ChoreographyType<infer H, infer _F, unknown, unknown, string> ? H : never;

/** The params that a caller passes to `G`, before its schema has parsed them. */
type ParamsOf<G> = HeaderOf<G>["input"];

/**
 * Validates the mapping `M` from the roles of the callee `G` to the caller's roles. Every callee
 * role needs its own caller role of a suitable kind. `InSession` is the mapping that the session
 * type prescribes, or `unknown` if it has none. Evaluates to `M` if it is valid, and otherwise to
 * error messages. If `G` is not a choreography, `M` is accepted so that only that error is shown.
 */
type Players<
  G,
  H extends HeadType,
  M,
  InSession,
  Each = never,
> = string extends HeaderOf<G>["roles"]
  ? M
  : [Exclude<HeaderOf<G>["roles"], keyof M>] extends [never]
    ? [PlayerFault<G, H, M, keyof M, Each>] extends [never]
      ? unknown extends InSession
        ? M
        : PlayersInSession<M, InSession>
      : { readonly [K in keyof M]: FaultOr<PlayerFault<G, H, M, K, Each>, M[K]> }
    : `the role '${Exclude<HeaderOf<G>["roles"], keyof M>}' of ${HeaderOf<G>["name"]} is not mapped: add it to roles`;

/**
 * The role mapping `M`, constrained by the mapping `InSession` that the session type's long form
 * gives, as in `Audit{chair: clerk}`.
 */
type PlayersInSession<M, InSession> = [Exclude<keyof InSession, keyof M>] extends [never]
  ? { readonly [K in keyof M]: K extends keyof InSession ? InSession[K] : M[K] }
  : `the session type maps '${Exclude<keyof InSession, keyof M> & string}', which is not a role of the callee`;

/**
 * The caller's role that holds the lock after the callee `G` has run. It is the one that `M` maps
 * to the callee's role `holder`, or to the callee's only single-device role.
 */
type HolderOf<G, M> = M[HolderRole<HeaderOf<G>["ones"]> & keyof M] & string;

/**
 * Picks the lock's holder from the union `Role` of single-device roles: `"holder"`, or the only
 * member. `All` keeps the whole union while `Role` is distributed.
 */
type HolderRole<Role, All = Role> = Role extends "holder"
  ? Role
  : [All] extends [Role]
    ? Role
    : never;

/**
 * `Role` if it is a single name, or `never` if it is a union. After an error in `roles` the holder
 * is inferred as any role, and the release must not report that error again.
 */
type Single<Role, All = Role> = Role extends unknown
  ? [All] extends [Role]
    ? Role
    : never
  : never;

/** The error message `Fault`, or `T` if there is none. */
type FaultOr<Fault, T> = [Fault] extends [never] ? T : Fault;

/**
 * An error message if the entry `K` of the role mapping `M` is invalid: an unknown role, a role
 * that is used twice, or a family for a single-device role. Otherwise `never`.
 */
type PlayerFault<G, H extends HeadType, M, K extends keyof M, Each> = K extends HeaderOf<G>["roles"]
  ? M[K] extends H["roles"]
    ? M[K] extends M[Exclude<keyof M, K>]
      ? `'${M[K]}' plays two roles of ${HeaderOf<G>["name"]}: map a different role to each`
      : K extends HeaderOf<G>["families"]
        ? never
        : M[K] extends H["ones"] | Each
          ? never
          : `'${M[K]}' is a family, but '${K}' is a single-device role: pass a single-device role, or add each to a call`
    : `'${M[K] & string}' is not a role of ${H["name"]}: pass one of its roles`
  : `${HeaderOf<G>["name"]} has no role '${K & string}': remove it`;

/** The `Declared` type parameter of the choreography `G`, which includes the locks that it uses. */
type DeclaredOf<G> =
  G extends ChoreographyType<HeadType, unknown, unknown, infer Declared, string> ? Declared : never;

/**
 * An error message if the callee's `device` type (`There`) needs a field that the caller's (`Here`)
 * lacks, and otherwise `never`.
 */
type DeviceFault<Here, There, Name extends string> = Here extends There
  ? never
  : `${Name} needs '${Undeclared<Here, There> & string}' on each device: declare it in device, or give a call inputs`;

/** The fields that the type `There` requires and that `Here` lacks or gives another type. */
type Undeclared<Here, There> = {
  readonly [K in keyof There]-?: K extends keyof Here
    ? Here[K] extends There[K]
      ? never
      : K
    : undefined extends There[K]
      ? never
      : K;
}[keyof There];

/** An error message for each `Key` of the callee `Name` that the caller's header `H` lacks. */
type CalledKeyFault<Key extends string, H extends HeadType, Name extends string> =
  Key extends KeysOf<H> ? never : `${Name} uses the key '${Key}': add it to keys in this header`;

/**
 * The error message for calling `G` with `onAbort` or `each` although it has a commit point (a
 * message with `commits: true`), or `never`.
 */
type CommitFault<G> =
  "commits" extends CommitMark<G>
    ? `the session can continue without this call, so '${HeaderOf<G>["name"]}' cannot commit: move commits to a message after the call`
    : never;

/** The error message if bystanders could read the messages of `G`, or `never`. A mistake in the roles `M` has its own. */
type ReadFault<H extends HeadType, G, M, Given, Each = never> = [
  Exclude<HeaderOf<G>["roles"], keyof M> | PlayerFault<G, H, M, keyof M, Each>,
] extends [never]
  ? BystanderFault<H, M[keyof M], Each, ExposedByCall<G, Given>, HeaderOf<G>["name"]>
  : never;

/**
 * The type of a call's label argument: the expected label, or an error message if the callee `G`
 * has a lock conflict with the caller, or needs keys or private inputs that the caller lacks.
 * `Read` is its `ReadFault`, and `WithoutInputs` are the participating roles that the option `inputs` does not list, which pass on
 * their own `device`.
 */
type CallLabel<
  H extends HeadType,
  Expected extends string,
  Open,
  Declared,
  G,
  L,
  Read,
  WithoutInputs = string,
> =
  | CalledLocksFault<Open, Declared, DeclaredOf<G>, HeaderOf<G>["name"]>
  | CalledKeyFault<KeysOf<HeaderOf<G>>, H, HeaderOf<G>["name"]>
  | ([WithoutInputs] extends [never]
      ? never
      : DeviceFault<
          Brought<H["own"]>,
          Brought<HeaderOf<G>["own"]>,
          HeaderOf<G>["name"]
        >) extends infer Fault
  ? [Fault] extends [never]
    ? FaultOr<Read, ExpectedLabel<Expected, L>>
    : Fault
  : never;

/**
 * The label argument of `call`. It reports the first mistake among these: `inputs` lists a role outside
 * the call; the session type has `A*` but the call has no `each`; a required option is missing.
 * `CallLabel` then checks the locks, the private inputs and the label itself.
 */
type CheckedCallLabel<
  H extends HeadType,
  Rest extends SessionRest,
  Open,
  Declared,
  G,
  M extends RoleMap,
  Given,
  L,
  Each,
  Fed extends string,
  Inputs,
> = [Exclude<Fed, M[keyof M]>] extends [never]
  ? [Each] extends [never]
    ? Rest["form"] extends "star" | "star?"
      ? `'${Rest["label"]}*' is a step of every member of a family: add each with the family's name, atLeast and within`
      : CalleeOption | Rest["orAbort"] extends Given
        ? CallLabel<
            H,
            Rest["called"],
            Open,
            Declared,
            G,
            L,
            ReadFault<H, G, M, Given, Each>,
            Exclude<M[keyof M], Fed>
          >
        : Lacking<"call">
    : CalleeOption | "atLeast" | "within" | Rest["option"] extends Given
      ? CallLabel<
          H,
          Rest["star"],
          Open,
          Declared,
          G,
          L,
          ReadFault<H, G, M, Given, Each>,
          Exclude<M[keyof M], Fed>
        >
      : "an option is missing: give a call with each its choreography, roles, params, atLeast and within, and onTimeout to a step with '?'"
  : Inputs extends number | string | boolean
    ? "inputs is an object with a function for each role: write inputs: { role: (context) => value }"
    : `inputs lists '${Exclude<Fed, M[keyof M]>}', which takes no part in this call: list the roles here that do`;

/** The verb `call` of a chain. */
export interface CallVerb<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Steps,
  Declared,
  Open extends string,
> {
  /**
   * Runs a nested choreography in its own session. The step's value is the callee's result.
   *
   * @param label the next step of the session type
   * @param options the callee, its role mapping and its parameters
   * @example
   * ```ts
   * import { choreography, one } from "aura-choreography/dsl";
   * import * as z from "zod";
   *
   * export const payment = choreography("payment", { roles: { payer: one, payee: one }, session: "Pay" })
   *   .broadcast("Pay", { by: "payer", schema: z.int(), within: "1m" })
   *   .returns("Pay");
   *
   * export const gift = choreography("gift", {
   *   roles: { giver: one, store: one },
   *   session: "Buy",
   * })
   *   .call("Buy", {
   *     choreography: payment,
   *     roles: { payer: "giver", payee: "store" },
   *     params: () => ({}),
   *   })
   *   .returns("Buy");
   * ```
   */
  <
    G extends AnyChoreography,
    const M extends RoleMap,
    const Given extends string,
    const L = Rest["label"],
    const Each extends string = never,
    Fed extends string = never,
    const Inputs = unknown,
  >(
    label: [L] extends [never]
      ? L
      : NoInfer<CheckedCallLabel<H, Rest, Open, Declared, G, M, Given, L, Each, Fed, Inputs>>,
    options: OptionsOf<"call", CalleeOption | CallOption | "sealed", Given> &
      CallOptions<
        G,
        Players<G, H, M, Rest["roles"], Each>,
        ParamsOf<G>,
        PlayersContext<H, Facts, Views, M> & WithMember<Each>,
        [Each] extends [never]
          ? Rest["late"] extends "absent"
            ? FaultOr<CommitFault<G>, "absent">
            : Rest["late"]
          : "a call with each already continues without a session that fails: leave onAbort out"
      > &
      EachOptions<H, Rest, M[keyof M], Each, CommitFault<G>> &
      InputsOption<H, Facts, M[keyof M], Brought<HeaderOf<G>["own"]>, Each, Fed, Inputs>,
  ): L extends Rest["simple"]
    ? Chain<
        H,
        Rest["next"],
        Facts &
          ([Each] extends [never]
            ? CallFact<H, G, M, L, Rest["absence"] & IfOptional<Given>>
            : EachFact<G, M, L, Each>),
        | Views
        | ([Each] extends [never] ? (Rest["missing"] & IfOptional<Given>) | PrivateCall<G, L> : L),
        StepAfter<
          Steps,
          CallStep<
            L,
            HeaderOf<G>,
            M,
            | ("onTimeout" & IfOptional<Given>)
            | CallMarks<Each, Fed, Inputs>
            | CommitMark<G>
            | ExposedByCall<G, Given>
          >,
          IfContract<G>
        >,
        Declared &
          Known<L, [Each] extends [never] ? ResultOf<G> : MemberResults<ResultOf<G>>> &
          LocksCalled<Open, DeclaredOf<G>>,
        Open
      >
    : Halted;
}

/** The verb `acquire` of a chain. */
export interface AcquireVerb<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Steps,
  Declared,
  Open extends string,
> {
  /**
   * Takes a lock by calling a nested choreography. It must be released on every path.
   *
   * @param label the next step of the session type
   * @param options the lock, and the choreography that grants it
   * @example
   * ```ts
   * import { choreography, many, one, type } from "aura-choreography/dsl";
   * import { giveLock, lockParams, takeLock, type VotingDevice } from "aura-choreography/protocols";
   *
   * export const transfer = choreography("transfer", {
   *   roles: { payer: one, device: many },
   *   session: "Lock . Pay . Unlock",
   *   params: lockParams,
   *   device: type<VotingDevice>(),
   *   rerun: false,
   * })
   *   .acquire("Lock", {
   *     lock: "money",
   *     choreography: takeLock,
   *     roles: { holder: "payer", voter: "device" },
   *     params: ({ params }) => params,
   *   })
   *   .broadcast("Pay", { by: "payer", within: "1m" })
   *   .release("Unlock", {
   *     lock: "money",
   *     choreography: giveLock,
   *     roles: { holder: "payer", voter: "device" },
   *     params: ({ params, Lock }) => ({ operation: params.operation, token: Lock.token }),
   *   })
   *   .returns("nothing");
   * ```
   */
  <
    const Lock extends string,
    G extends AnyChoreography,
    const M extends RoleMap,
    const Given extends string,
    const L = Rest["label"],
  >(
    label: [L] extends [never]
      ? L
      : NoInfer<
          CalleeOption | "lock" extends Given
            ? CallLabel<H, Rest["step"], Open, Declared, G, L, ReadFault<H, G, M, Given>>
            : Lacking<"acquire">
        >,
    options: OptionsOf<"acquire", CalleeOption | "lock" | "sealed", Given> &
      LockOptions<
        LockToAcquire<Open, Declared, Lock>,
        G,
        Players<G, H, M, Rest["roles"]>,
        ParamsOf<G>,
        PlayersContext<H, Facts, Views, M>
      >,
  ): L extends (string extends Lock ? never : Rest["simple"])
    ? Chain<
        H,
        Rest["next"],
        Facts & CallFact<H, G, M, L>,
        Views | PrivateCall<G, L>,
        StepAfter<
          Steps,
          CallStep<L, HeaderOf<G>, M, CommitMark<G> | ExposedByCall<G, Given>>,
          IfContract<G>
        >,
        Declared & Known<L, ResultOf<G>> & LocksCalled<Open, DeclaredOf<G>> & LockUse<Open, Lock>,
        Open | HeldLock<Lock> | LockHolder<Lock, Single<HolderOf<G, M> & H["ones"]>>
      >
    : Halted;
}

/** The verb `release` of a chain. */
export interface ReleaseVerb<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  Views extends string,
  Steps,
  Declared,
  Open extends string,
> {
  /**
   * Releases a lock by calling a nested choreography.
   *
   * @param label the next step of the session type
   * @param options the lock, and the choreography that releases it
   * @example
   * ```ts
   * import { choreography, many, one, type } from "aura-choreography/dsl";
   * import { giveLock, lockParams, takeLock, type VotingDevice } from "aura-choreography/protocols";
   *
   * export const withdrawal = choreography("withdrawal", {
   *   roles: { payer: one, device: many },
   *   session: "Lock . Pay . Unlock",
   *   params: lockParams,
   *   device: type<VotingDevice>(),
   *   rerun: false,
   * })
   *   .acquire("Lock", {
   *     lock: "money",
   *     choreography: takeLock,
   *     roles: { holder: "payer", voter: "device" },
   *     params: ({ params }) => params,
   *   })
   *   .broadcast("Pay", { by: "payer", within: "1m" })
   *   .release("Unlock", {
   *     lock: "money",
   *     choreography: giveLock,
   *     roles: { holder: "payer", voter: "device" },
   *     params: ({ params, Lock }) => ({ operation: params.operation, token: Lock.token }),
   *   })
   *   .returns("nothing");
   * ```
   */
  <
    const Lock extends string,
    G extends AnyChoreography,
    const M extends RoleMap,
    const Given extends string,
    const L = Rest["label"],
  >(
    label: [L] extends [never]
      ? L
      : NoInfer<
          CalleeOption | "lock" extends Given
            ? CallLabel<H, Rest["step"], Open, Declared, G, L, ReadFault<H, G, M, Given>>
            : Lacking<"release">
        >,
    options: OptionsOf<"release", CalleeOption | "lock" | "sealed", Given> &
      LockOptions<
        LockToRelease<Open, Lock>,
        G,
        Releasers<Open, Lock, HolderOf<G, M> & H["ones"], Players<G, H, M, Rest["roles"]>>,
        ParamsOf<G>,
        PlayersContext<H, Facts, Views, M>
      >,
  ): L extends (HeldLock<Lock> extends Open ? Rest["simple"] : never)
    ? Chain<
        H,
        Rest["next"],
        Facts & CallFact<H, G, M, L>,
        Views | PrivateCall<G, L>,
        StepAfter<
          Steps,
          CallStep<L, HeaderOf<G>, M, CommitMark<G> | ExposedByCall<G, Given>>,
          IfContract<G>
        >,
        Declared & Known<L, ResultOf<G>> & LocksCalled<Open, DeclaredOf<G>> & LockUse<never, Lock>,
        Exclude<Open, HeldLock<Lock> | LockHolder<Lock, string>>
      >
    : Halted;
}
