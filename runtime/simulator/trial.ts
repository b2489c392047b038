/** How a session of a protocol begins in a world of any size: what `aura simulate` runs a protocol by. */
import type { Awaitable, RandomBytes } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Blame } from "../../dsl/errors/errors.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptNode } from "../../dsl/projection/script.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Device } from "../event/device.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { AccountRoster } from "../account/authority.ts";
import type { AccountKeeper } from "../membership/keeper.ts";
import type { ScriptsByRole } from "../monitor/local-types.ts";
import type { TimeSource } from "../time/time-source.ts";
import type { FactsOf, ResultOf } from "../session/run/outcome-type.ts";
import { bindRoles, unattended } from "../session/host/passed-actions.ts";
import type { ActionsOfScripts, InputsOf, ParamsOf } from "./needs-type.ts";

/** The world that a session begins in. */
export interface Setting {
  readonly devices: readonly Device[];
  readonly roster: AccountRoster;
  /** How many devices can act for all, where the protocol has such a number. */
  readonly threshold: number;
  /** All randomness of the trial, the same again for the same seed. */
  readonly random: RandomBytes;
}

/** What a session is about; what is left out is empty, or as {@link participantsOf} has it. */
interface Beginning<Params = unknown, Inputs = unknown> {
  readonly participants?: Participants;
  readonly params?: Params;
  /**
   * What a device brings and keeps to itself. Asked for again when it starts again after a crash. By its clock, a
   * person can answer later; `keeper` keeps its account for it.
   */
  readonly inputs?: (device: Device, time: TimeSource, keeper: AccountKeeper) => Inputs;
  /** The epoch at which a device cancels its part, by its own clock; never where not given. */
  readonly cancels?: (device: Device) => number | undefined;
}

/** How one role ended on one device: with its outcome, with an error, or not at all. */
export type End<Scripts extends ScriptsByRole = ScriptsByRole> = {
  readonly [Role in keyof Scripts & string]: {
    readonly device: string;
    readonly role: Role;
    readonly result?: ResultOf<Scripts[Role]>;
    readonly facts?: FactsOf<Scripts[Role]>;
    /** Whom a role that returned blames; one that gave up says it in its error. */
    readonly blamed?: readonly Blame[];
    readonly error?: ProtocolError;
  };
}[keyof Scripts & string];

/** A trial as its author writes it: the types are those of the scripts. */
export interface TrialFor<Scripts extends ScriptsByRole> {
  /** The local scripts of all roles. */
  readonly scripts: Scripts;
  /** The participants share no account: the session gets a private ledger. */
  readonly parties?: boolean;
  /** The device that acts as `serve` does, with the others as its clients: its end decides what is undone. It implies `parties`. */
  readonly server?: string;
  /** After so many iterations of a stream, the session is cancelled. Defaults to 20, or to 1,000 if the stream has an exit. */
  readonly streamIterations?: number;
  /** Called once a session. */
  readonly begin?: (setting: Setting) => Awaitable<Beginning<ParamsOf<Scripts>, InputsOf<Scripts>>>;
  /**
   * A property of the author's own, of how honest devices ended and of the events that they wrote: the
   * sentence that it gives is what is wrong.
   */
  readonly holds?: (
    ends: readonly End<Scripts>[],
    events: readonly SignedEvent[],
  ) => string | undefined;
}

/** Any trial, whatever its scripts. */
export type Trial = TrialFor<ScriptsByRole> & {
  /** Set by `trialOf`: the scripts without their actions, and those, so that the CLI can replace or reuse them. */
  readonly contract?: { readonly scripts: ScriptsByRole; readonly actions: unknown };
};

/** A trial, checked against its scripts: the parameters and inputs are those that their actions take. A contract's trial also has `actions` for its roles. */
export function trialOf<const Scripts extends ScriptsByRole>(
  trial: TrialFor<Scripts> & { readonly actions?: NoInfer<ActionsOfScripts<Scripts>> },
): Trial;
// The boundary between types and data: the ends that a trial is given are those of its own scripts.
export function trialOf({ actions, ...trial }: Trial & { readonly actions?: unknown }): Trial {
  const { scripts, streamIterations = 1 } = trial;
  if (!Number.isInteger(streamIterations) || streamIterations < 1)
    throw new ProtocolError({
      code: "InvalidInput",
      what: `streamIterations is ${streamIterations}`,
      todo: "Pass an integer of at least 1, or leave it out",
    });
  const contract = actions === undefined ? {} : { contract: { scripts, actions } };
  return Object.freeze({ ...trial, ...contract, scripts: withActions(scripts, actions) });
}

/** The scripts of all roles with their passed actions. @throws ProtocolError `InvalidInput` for a missing or unknown action */
export function withActions(scripts: ScriptsByRole, actions: unknown): ScriptsByRole {
  if (actions === undefined) return scripts;
  const bound = unattended(bindRoles(scripts, Object.keys(scripts), actions));
  return Object.fromEntries(bound.map((script) => [script.role, script]));
}

/**
 * Who plays what where a trial does not say: roles of one device get a device each while there are
 * enough, and each family gets the others; where none is left, all.
 */
export function participantsOf(
  scripts: ScriptsByRole,
  { devices }: Pick<Setting, "devices">,
): Participants {
  const ids = devices.map(({ id }) => id);
  const families = familiesIn(scripts);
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
 * The roles that several devices can play, as far as the scripts show it: a family that only listens
 * looks like a role of one device.
 */
export function familiesIn(scripts: ScriptsByRole): ReadonlySet<string> {
  const nodes = Object.values(scripts).flatMap(({ role, steps }) =>
    allNodes(steps).map((node) => ({ node, role })),
  );
  const single = new Set(nodes.flatMap(({ node }) => singleIn(node)));
  const several = nodes.flatMap(({ node, role }) => severalIn(node, role));
  return new Set(several.filter((role) => !single.has(role)));
}

/** Roles that `node`, of the script of `own`, takes for families. In a call, a single device can play one, too. */
function severalIn(node: ScriptNode, own: string): readonly string[] {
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

/** Roles that `node` takes for those of one device. */
function singleIn(node: ScriptNode): readonly string[] {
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
