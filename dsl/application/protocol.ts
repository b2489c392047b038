/**
 * A choreography as an application has it: one value to start sessions by, and to be invited by.
 * `aura generate` writes it beside the scripts of the roles.
 */
import type { Collected } from "../model/action.ts";
import type { AmountFunction, Delay } from "../model/amount.ts";
import type { AnyEvent, PayloadOf, PayloadSchema } from "../model/event.ts";
import type { Choreography, ChoreographyType, HeadType } from "../model/global-type.ts";
import type { OfContract, OfRoles } from "../model/actions-option.ts";
import type { ActionsIn } from "../projection/actions-type.ts";
import type { Script, ScriptIn } from "../projection/script.ts";
import type { Participants } from "../model/role.ts";

/** @tier advanced */
export interface Protocol<
  Params,
  Who extends Participants,
  Device,
  Result,
  Input = unknown,
  Actions = unknown,
> {
  readonly name: string;
  /** Digest of the choreography, hex: devices with different ones do not share a session. */
  readonly digest: string;
  readonly roles: Readonly<Record<string, "one" | "many">>;
  readonly scripts: Readonly<Record<string, Script>>;
  /** By it each device checks the parameters of a session; absent where the choreography has their type alone. */
  readonly params?: PayloadSchema<Params>;
  /** Earlier versions whose sessions this one also serves; set by `withVersions`. */
  readonly earlier?: readonly Protocol<Params, Who, Device, Result, unknown, Actions>[];
  /** @internal */
  readonly versions?: Versions;
  /** Type level: what a session is about, who takes part, what a device brings, and what comes of it. */
  readonly "~types"?: {
    readonly params: Params;
    readonly participants: Who;
    readonly device: Device;
    readonly result: Result;
    readonly input?: Input;
    readonly actions?: Actions;
  };
}

/** How one application serves several versions. `withVersions` sets it, so that other programs do not load its code. @tier advanced */
export interface Versions {
  /** The actions for the version with these scripts. With `params`, they get those in place of the session's. */
  readonly actionsFor: (
    scripts: Readonly<Record<string, Script>>,
    actions: unknown,
    params?: unknown,
  ) => unknown;
  /** An earlier version's params with the current defaults, given them as parsed and as sent. */
  readonly paramsFor: (parsed: unknown, sent: unknown) => unknown;
}

/** The params that a session is started with: their schema's input type, if the protocol names one. @tier internal */
export type GivenParams<Params, Input> = unknown extends Input ? Params : Input;

/**
 * The type of the protocol that `aura generate` writes for choreography `G`. Pass a protocol to `start`, `handle`,
 * `serve` or `connect`.
 * @tier internal
 */
export type ProtocolOf<G, Uncounted extends string = never> = ProtocolWith<
  G,
  ActionsIn<G, Uncounted>
>;

/**
 * What `returns` gives. A call that gets it in place of its protocol is refused, and still infers the protocol's types,
 * so that the functions in its options give no further errors. `in out` spares the compiler from comparing those types.
 * The name begins that error, long before its advice.
 * @tier internal
 */
export interface ChoreographyNotProtocol<
  in out H extends HeadType,
  in out Facts,
  in out Steps,
  in out Declared,
  in out Result extends string,
> extends Choreography<H, Facts, Steps, Declared, Result> {
  readonly "~types"?: {
    readonly params: H["params"];
    readonly participants: WhoPlays<H["common"]>;
    readonly device: Brought<H["own"]>;
    readonly result: ValueUnder<Declared, Result>;
    readonly actions: ActionsIn<ChoreographyType<H, Facts, Steps, Declared, Result>, never>;
  };
}

/** Type level: marks a protocol that has the code of one role only. @tier internal */
export interface OnlyFor<Role> {
  readonly "~role"?: Role;
}

/** The type of the protocol that `aura generate` writes for one role of `G`. @tier internal */
export type RoleProtocolOf<
  G,
  Role extends string,
  Uncounted extends string = never,
> = OnlyFor<Role> & ProtocolWith<G, OfRoles<ActionsIn<G, Uncounted>, Role>>;

/** Used by generated outlines: the scripts of a protocol's roles, without their code. @tier internal */
export type Outlines<Name extends string, Roles extends string> = {
  readonly [Role in Roles]: ScriptIn<Name, Role>;
};

/** Used by generated outlines: gives the functions that compute a deadline or a count their parameter type. @tier internal */
export type AmountsOf<G> =
  G extends ChoreographyType<infer H, unknown, unknown, unknown, string>
    ? Readonly<
        Record<
          string,
          WithAmounts<
            number | string | AmountFunction<H["params"], Participants<H["ones"], H["families"]>>
          >
        >
      >
    : never;

interface WithAmounts<Amount> {
  readonly [field: string]: unknown;
  readonly within?: Amount;
  readonly delay?: Delay<Amount>;
  readonly delays?: Readonly<Record<string, Delay<Amount>>>;
  readonly epochs?: Amount;
  readonly atLeast?: Amount;
  readonly atMost?: Amount;
  readonly steps?: readonly (WithAmounts<Amount> | string)[];
  readonly recursions?: readonly WithAmounts<Amount>[];
  readonly branches?: Readonly<Record<string, readonly WithAmounts<Amount>[]>>;
  readonly blocks?: Readonly<Record<string, readonly WithAmounts<Amount>[]>>;
}

type ProtocolWith<G, Actions> =
  G extends ChoreographyType<infer H, unknown, unknown, infer Declared, infer Result>
    ? Protocol<
        H["params"],
        WhoPlays<H["common"]>,
        Brought<H["own"]>,
        ValueUnder<Declared, Result>,
        H["input"],
        Actions
      > & {
        readonly scripts: {
          readonly [Role in H["roles"]]: ScriptIn<H["name"], Role> &
            (unknown extends Actions ? unknown : OfContract<Actions>);
        };
      }
    : never;

type WhoPlays<Context> = Context extends { readonly participants: infer Who extends Participants }
  ? Who
  : never;

/** What a device brings to a session, by what its actions are given. @tier internal */
export type Brought<Context> = Context extends { readonly device: infer Device } ? Device : never;

/** What is known under the label `L` at the end: `undefined` of a choreography that returns nothing. */
type ValueUnder<Declared, L> = L extends keyof Declared
  ? Declared[L] extends infer E extends AnyEvent
    ? "~gathered" extends keyof E
      ? Collected<PayloadOf<E>>
      : PayloadOf<E>
    : Declared[L]
  : undefined;
