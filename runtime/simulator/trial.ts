/**
 * Trials: the fixtures that tell `aura simulate` how to start a protocol's session with any number
 * of devices.
 */
import type { Awaitable, RandomBytes } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Blame } from "../../dsl/errors/errors.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptNode } from "../../dsl/projection/script.ts";
import type { OfChoreography } from "../../dsl/model/actions-option.ts";
import type { ProtocolOf } from "../../dsl/application/protocol.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Device } from "../event/device.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { AccountRoster } from "../account/authority.ts";
import type { AccountKeeper } from "../membership/keeper.ts";
import type { ScriptsByRole } from "../monitor/local-types.ts";
import type { TimeSource } from "../time/time-source.ts";
import type { FactsOf, ResultOf } from "../session/run/outcome-type.ts";
import { bindRoles, requireNoPrompts } from "../session/host/passed-actions.ts";
import { cheatersOf, freeStepsOf } from "./cheaters.ts";
import type { CheatersOf, MessageNames, RolesOf } from "./cheaters-type.ts";
import type { ActionsOfScripts, InputsOf, ParamsOf } from "./needs-type.ts";
import type { PublicPackage } from "../../dsl/model/keys.ts";
import { requireDeclaredUndos } from "../session/open/stream-undos.ts";

/** The kind of each role, as in a generated protocol's `roles`. */
type RoleKinds = Readonly<Record<string, "one" | "many">>;

/** The simulated devices and account that a trial's `begin` receives. @tier advanced */
export interface Setting {
  readonly devices: readonly Device[];
  readonly roster: AccountRoster;
  /** The number of devices needed to act for the group, if the protocol has a threshold. */
  readonly threshold: number;
  /**
   * A seeded source of random bytes. Use it for all of the trial's randomness, so that runs are
   * reproducible.
   */
  readonly random: RandomBytes;
  /** The trial's `roles`, if it has them. */
  readonly roles?: RoleKinds;
}

/** The holders of a simulated key. @tier advanced */
export interface Dealing {
  /** The ids of the devices that get a share. */
  readonly members: readonly string[];
  /** The number of shares that use the key. Defaults to a majority of `members`. */
  readonly threshold?: number | undefined;
}

/** The argument of `begin` in `trialOf`. @tier advanced */
export interface TrialSetting extends Setting {
  /**
   * Returns the public package of one of the header's `keys`, for example to encrypt to its `groupKey`. Without
   * `dealing`, the holders are the devices of the session's families.
   */
  readonly dealKey: (name: string, dealing?: Dealing) => PublicPackage;
}

/**
 * The setup of a session. Params and inputs default to empty, and participants to
 * {@link participantsOf}.
 */
interface Beginning<Params = unknown, Inputs = unknown> {
  readonly participants?: Participants;
  readonly params?: Params;
  /**
   * Returns a device's private inputs, and is called again after each restart. Use `time`, the
   * device's clock, to simulate a person who answers late. `keeper` manages the device's account.
   */
  readonly inputs?: (device: Device, time: TimeSource, keeper: AccountKeeper) => Inputs;
  /**
   * Returns the epoch, on the device's own clock, at which the device cancels the session. By
   * default it never does.
   */
  readonly cancels?: (device: Device) => number | undefined;
}

/** The result of the generated protocol that a script was taken from, whose type does not list its steps. */
type ProtocolResult<S> =
  S extends OfChoreography<infer G>
    ? unknown extends G
      ? unknown
      : NonNullable<ProtocolOf<G>["~types"]>["result"]
    : unknown;

/** The outcome of one role on one device: its result and step values, or its error. @tier advanced */
export type End<Scripts extends ScriptsByRole = ScriptsByRole> = {
  readonly [Role in keyof Scripts & string]: {
    readonly device: string;
    readonly role: Role;
    readonly result?: ResultOf<Scripts[Role]> & ProtocolResult<Scripts[RolesOf<Scripts>]>;
    /** The values of the steps that the role knows, by label. */
    readonly facts?: FactsOf<Scripts[Role]>;
    /** The accusations of a role that returned. A role that aborted has them in its `error`. */
    readonly blamed?: readonly Blame[];
    readonly error?: ProtocolError;
  };
}[keyof Scripts & string];

/**
 * The definition of a trial (a simulation fixture), with types inferred from its scripts.
 * @tier advanced
 */
export interface TrialFor<Scripts extends ScriptsByRole, Given extends Setting = Setting> {
  /** The local scripts of all roles. */
  readonly scripts: Scripts;
  /**
   * The protocol's `roles`, for the default participants: the scripts do not show whether a role that
   * only receives is a family. The `aura` command supplies them.
   */
  readonly roles?: RoleKinds;
  /** Set this if the participants share no account. The session then gets a private ledger. */
  readonly parties?: boolean;
  /**
   * The device that acts as the server, like `serve`, with the others as its clients. Its outcome
   * decides which steps are undone. Implies `parties`.
   */
  readonly server?: string;
  /**
   * The session is cancelled after this many iterations of a stream, which is an unbounded loop.
   * Defaults to 20, or to 1,000 if the stream has an exit.
   */
  readonly streamIterations?: number;
  /** Returns the participants, params and inputs of a session. Called once for each session. */
  readonly begin?: (setting: Given) => Awaitable<Beginning<ParamsOf<Scripts>, InputsOf<Scripts>>>;
  /**
   * A custom property over the honest devices' outcomes and events. Returns a message if it is
   * violated, or else `undefined`.
   */
  readonly holds?: (
    ends: readonly End<Scripts>[],
    events: readonly SignedEvent[],
  ) => string | undefined;
  /**
   * Your own attacks, which `aura attack` runs beside its own: by role, then by a name, then by
   * step. Each function gets the honest payload and the action's context, and returns the payload
   * that a Byzantine device sends instead. A step in a call is named like `Stay.Dispute`.
   */
  readonly cheaters?: NoInfer<CheatersOf<Scripts>>;
  /**
   * The steps whose value the sender may choose, such as a nonce or a bid. `aura attack` then
   * reports no harm if another valid value there changes the result.
   */
  readonly free?: readonly NoInfer<MessageNames<Scripts>>[];
}

/**
 * A simulation fixture for any scripts: how a session starts, and what must hold afterwards. Create
 * one with `trialOf`.
 * @tier everyday
 */
export type Trial = TrialFor<ScriptsByRole> & {
  /**
   * The unbound scripts and their actions, kept by `trialOf` so that the CLI can replace or reuse
   * either.
   */
  readonly contract?: { readonly scripts: ScriptsByRole; readonly actions: unknown };
};

type AnyTrial = TrialFor<ScriptsByRole, TrialSetting> & Pick<Trial, "contract">;

/**
 * Defines a trial, and type-checks its params and inputs against the actions of its scripts. For a
 * contract, a choreography that leaves its roles' actions open, also pass `actions`.
 * @tier everyday
 */
export function trialOf<const Scripts extends ScriptsByRole>(
  trial: TrialFor<Scripts, TrialSetting> & {
    readonly actions?: NoInfer<ActionsOfScripts<Scripts>>;
  },
): Trial;
// The implementation erases the scripts' types, which is sound because `holds` only gets outcomes
// of those scripts, and every simulation passes `begin` a `TrialSetting`.
export function trialOf({
  actions,
  ...trial
}: AnyTrial & { readonly actions?: unknown }): AnyTrial {
  const { scripts, streamIterations = 1 } = trial;
  if (!Number.isInteger(streamIterations) || streamIterations < 1)
    throw new ProtocolError({
      code: "InvalidInput",
      what: `streamIterations is ${streamIterations}`,
      todo: "Pass an integer of at least 1, or leave it out",
    });
  // Called only as checks: a misspelt role or step is refused where it is written.
  cheatersOf(trial);
  freeStepsOf(trial);
  const contract = actions === undefined ? {} : { contract: { scripts, actions } };
  return Object.freeze({ ...trial, ...contract, scripts: withActions(scripts, actions) });
}

/**
 * Binds the passed actions into the scripts of all roles.
 * @throws ProtocolError `InvalidInput` for a missing or unknown action
 */
export function withActions(scripts: ScriptsByRole, actions: unknown): ScriptsByRole {
  if (actions === undefined) return scripts;
  const bound = requireNoPrompts(bindRoles(scripts, Object.keys(scripts), actions));
  requireDeclaredUndos(bound);
  return Object.fromEntries(bound.map((script) => [script.role, script]));
}

/**
 * Returns the default assignment of devices to roles. Each single-device role gets its own device
 * while there are enough. Every family (a role played by several devices) gets the remaining
 * devices, or all devices if none remain.
 */
export function participantsOf(
  scripts: ScriptsByRole,
  { devices, roles }: Pick<Setting, "devices" | "roles">,
): Participants {
  const ids = devices.map(({ id }) => id);
  const families = familiesIn(scripts, roles);
  const single = Object.keys(scripts).filter((role) => !families.has(role));
  const left = ids.slice(single.length);
  const family = left.length === 0 ? ids : left;
  return Object.fromEntries(
    Object.keys(scripts).map((role) => {
      const player = ids[single.indexOf(role) % ids.length];
      return [role, families.has(role) || player === undefined ? family : player];
    }),
  );
}

/**
 * Returns the roles that are families, played by several devices. Without `roles` they are inferred
 * from the scripts, which can be wrong for a role that only receives.
 */
export function familiesIn(scripts: ScriptsByRole, roles?: RoleKinds): ReadonlySet<string> {
  if (roles !== undefined)
    return new Set(Object.keys(scripts).filter((role) => roles[role] === "many"));
  const nodes = Object.values(scripts).flatMap(({ role, steps }) =>
    allNodes(steps).map((node) => ({ node, role })),
  );
  const single = new Set(nodes.flatMap(({ node }) => singleRolesShownBy(node)));
  const several = nodes.flatMap(({ node, role }) => familiesShownBy(node, role));
  return new Set(several.filter((role) => !single.has(role)));
}

/**
 * Returns the roles that `node`, in the script of role `own`, treats as families: roles played by
 * several devices. That is not proof, because a sub-protocol call can pass a single device as a
 * family.
 */
function familiesShownBy(node: ScriptNode, own: string): readonly string[] {
  switch (node.instruction) {
    case "AwaitThreshold":
      return [node.from];
    case "WaitEpochs":
      return node.vetoedBy === undefined ? [] : [node.vetoedBy];
    case "AwaitEvent":
    case "Branch":
      return node.only === undefined ? [] : [node.from ?? own];
    case "CheckForEvent":
      return node.collected === true ? [node.from] : [];
    case "WriteToLedger":
      return [node.toEach ?? [], node.only === undefined ? [] : own].flat();
    case "RunSubProtocol":
      return [
        node.each ?? [],
        ...(node.families ?? []).map((role) => node.roles[role] ?? []),
      ].flat();
    default:
      return [];
  }
}

/** Returns the roles that `node` treats as played by a single device. */
function singleRolesShownBy(node: ScriptNode): readonly string[] {
  switch (node.instruction) {
    case "AwaitEvent":
      return node.only === undefined ? [node.from] : [];
    case "AwaitAbort":
      return [node.from];
    case "CheckForEvent":
      return node.collected === true ? [] : [node.from];
    case "Branch":
      return node.from === undefined || node.only !== undefined ? [] : [node.from];
    default:
      return [];
  }
}
