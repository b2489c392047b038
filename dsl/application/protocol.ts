/**
 * `Protocol`, the compiled form of a choreography, which `aura generate` writes beside the roles'
 * scripts. An application uses it to start sessions and to accept invitations.
 */
import type { Collected } from "../model/action.ts";
import type { Delay } from "../model/amount.ts";
import type { AnyEvent, PayloadOf, PayloadSchema } from "../model/event.ts";
import type { Choreography, ChoreographyType, HeadType } from "../model/global-type.ts";
import type { OfChoreography, OfContract, OfRoles } from "../model/actions-option.ts";
import type { Private, PrivateValue } from "../model/results.ts";
import type { ActionsIn, WithUncounted } from "../projection/actions-type.ts";
import type { Script, ScriptIn } from "../projection/script.ts";
import type { Participants } from "../model/role.ts";

/**
 * A compiled choreography, with the script of each role. `Who` is the type of a session's
 * participants, `Device` of a device's private inputs, `Input` of the params before parsing, and
 * `Actions` of the option `actions`.
 * @tier advanced
 */
export interface Protocol<
  Params,
  Who extends Participants,
  Device,
  Result,
  Input = unknown,
  Actions = unknown,
> {
  readonly name: string;
  /**
   * The hex hash that identifies this version of the choreography. Devices with different digests
   * cannot share a session.
   */
  readonly digest: string;
  /** Each role's kind: `"one"` for a single device, and `"many"` for a family. */
  readonly roles: Readonly<Record<string, "one" | "many">>;
  /** Each role's generated instructions. */
  readonly scripts: Readonly<Record<string, Script>>;
  /**
   * The schema with which each device validates a session's parameters. Absent if the choreography
   * declares only their type.
   */
  readonly params?: PayloadSchema<Params>;
  /** True if the params are a `type<T>()`, so that nothing checks the values that another party chooses. */
  readonly uncheckedParams?: boolean;
  /** Earlier versions whose sessions this one also serves; set by `withVersions`. */
  readonly earlier?: readonly Protocol<Params, Who, Device, Result, unknown, Actions>[];
  /** @internal */
  readonly versions?: Versions;
  /**
   * A phantom property that carries the types of the params, participants, private inputs, result,
   * unparsed params and actions.
   */
  readonly "~types"?: {
    readonly params: Params;
    readonly participants: Who;
    readonly device: Device;
    readonly result: Result;
    readonly input?: Input;
    readonly actions?: Actions;
  };
}

/**
 * Adapters that let one application serve several versions of a protocol. `withVersions` supplies
 * them, so that other programs do not load their code.
 * @tier advanced
 */
export interface Versions {
  /**
   * Adapts the application's `actions` to the version that has these `scripts`. If `params` is
   * given, the actions receive it instead of the session's params.
   */
  readonly actionsFor: (
    scripts: Readonly<Record<string, Script>>,
    actions: unknown,
    params?: unknown,
  ) => unknown;
  /**
   * Returns an earlier version's params with the current version's defaults added. It takes them
   * both as parsed and as sent.
   */
  readonly paramsFor: (parsed: unknown, sent: unknown) => unknown;
}

/** The params that a session is started with: their schema's input type, if the protocol names one. @tier internal */
export type GivenParams<Params, Input> = unknown extends Input ? Params : Input;

/**
 * The type of the protocol that `aura generate` writes for choreography `G`. Pass a protocol to
 * `start`, `handle`, `serve` or `connect`. `Uncounted` lists the loops whose iterations a role
 * cannot count, so that its actions get no `turn` there.
 * @tier internal
 */
export type ProtocolOf<G, Uncounted extends string = never> = ProtocolWith<
  G,
  ActionsIn<G, Uncounted>,
  Uncounted
>;

/**
 * The type of a finished choreography. Passing one where its generated protocol is expected is a
 * compile error that starts with this name. The protocol's types are still inferred from `~types`,
 * so the call's other options cause no further errors. The type parameters are those of `Chain`;
 * `in out` declares their variance, so that the compiler need not compute it.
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
    readonly participants: ParticipantsIn<H["common"]>;
    readonly device: Brought<H["own"]>;
    readonly result: ResultAt<Facts, Declared, Result, H["roles"]>;
    readonly actions: ActionsIn<ChoreographyType<H, Facts, Steps, Declared, Result>, never>;
  };
}

/**
 * A phantom marker on a protocol that contains the code of only one role.
 * @tier internal
 */
export interface OnlyFor<Role> {
  readonly "~role"?: Role;
}

/**
 * A phantom marker on a protocol with private results, which has the result's type for each role.
 * @tier internal
 */
export interface WithResults<ByRole> {
  readonly "~results"?: ByRole;
}

/** The result of a host that plays `Role`: its entry in `ByRole` if results are private, and otherwise `Result`. @tier internal */
export type ResultFor<Result, ByRole, Role> = unknown extends ByRole
  ? Result
  : ByRole[Role & keyof ByRole];

/** The type of the protocol that `aura generate` writes for one role of `G`. @tier internal */
export type RoleProtocolOf<
  G,
  Role extends string,
  Uncounted extends string = never,
> = OnlyFor<Role> & ProtocolWith<G, OfRoles<ActionsIn<G, Uncounted>, Role>, Uncounted, Role>;

/**
 * The type of a generated module's outlines: the script of each role without its functions. A
 * device uses them to track the other roles' steps.
 * @tier internal
 */
export type Outlines<Name extends string, Roles extends string> = {
  readonly [Role in Roles]: ScriptIn<Name, Role>;
};

/**
 * A constraint on the generated outlines of `G`. It gives the functions that compute a deadline or
 * a count their parameter type.
 * @tier internal
 */
export type AmountsOf<G> =
  G extends ChoreographyType<infer H, unknown, unknown, unknown, string>
    ? Readonly<Record<string, WithAmounts<string | H["amount"]>>>
    : never;

/**
 * Matches a script or an instruction, and types each of its timeouts and counts as `Amount`, at any
 * depth.
 */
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

/**
 * The `Protocol` type of the choreography `G`, with `Actions` as the type of its `actions` option.
 * The scripts carry `Actions` too (`OfContract`), because a simulation fixture has only the
 * scripts. `Played` are the roles whose code it has.
 */
type ProtocolWith<G, Actions, Uncounted, Played = string> =
  G extends ChoreographyType<infer H, infer Facts, unknown, infer Declared, infer Result>
    ? Protocol<
        H["params"],
        ParticipantsIn<H["common"]>,
        Brought<H["own"]>,
        ResultAt<Facts, Declared, Result, H["roles"] & Played>,
        H["input"],
        Actions
      > & {
        readonly scripts: {
          readonly [Role in H["roles"]]: ScriptIn<H["name"], Role> &
            (unknown extends Actions ? unknown : OfContract<Actions>);
        };
      } & {
        // A member of its own, because the compiler abbreviates the later ones in its messages.
        readonly scripts: Readonly<Record<H["roles"], OfChoreography<WithUncounted<G, Uncounted>>>>;
      } & ([Result] extends [Private]
          ? WithResults<{ readonly [Role in H["roles"]]: PrivateValue<Facts, Result, Role> }>
          : unknown)
    : never;

type ParticipantsIn<Context> = Context extends {
  readonly participants: infer Who extends Participants;
}
  ? Who
  : never;

/**
 * The type of a device's private inputs, read from the `device` field of an action's context.
 * @tier internal
 */
export type Brought<Context> = Context extends { readonly device: infer Device } ? Device : never;

/** The result of a device that plays one of the roles `Role`. */
type ResultAt<Facts, Declared, Result, Role> = [Result] extends [Private]
  ? PrivateValue<Facts, Result, Role>
  : ValueUnder<Declared, Result>;

/**
 * The type of the value under the label `L`: a message's payload, or the value that a step
 * computes. If every member of a family sends the message (`~gathered`), it is the collection of
 * their payloads. It is `undefined` if `L` is not a step, as in `returns("nothing")`.
 */
type ValueUnder<Declared, L> = L extends keyof Declared
  ? Declared[L] extends infer E extends AnyEvent
    ? "~gathered" extends keyof E
      ? Collected<PayloadOf<E>>
      : PayloadOf<E>
    : Declared[L]
  : undefined;
