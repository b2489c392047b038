/**
 * `RoleEnv`, the plain record of a role and its services that every stage of the runtime takes. It
 * is built when the role starts.
 */
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { FormatRules } from "../../compat/rules.ts";
import type { Device } from "../../event/device.ts";
import type { Session } from "../../event/session.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Backlog } from "../../wait/backlog.ts";
import type { KeepDeadline } from "../journal/deadlines.ts";
import type { Hosting } from "../journal/hosting.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import type { RoleSecret } from "../journal/secret.ts";
import type { Timeline } from "../journal/timeline.ts";
import type { CausalPast } from "./causal-past.ts";
import type { SharedChoices } from "./choices.ts";
import type { ComputedValues } from "./computed.ts";
import type { Readings } from "../journal/readings.ts";
import type { RaceBlock } from "./race-block.ts";

/** One role of one session, on one device. A call runs as a role of its own, with the caller's secret and effects. */
export interface RoleEnv {
  readonly session: Session;
  readonly script: Script;
  /** The scripts of all roles that this device knows. */
  readonly scripts: ScriptsByRole;
  readonly rules: FormatRules;
  readonly device: Device;
  /** The device's private inputs, which actions get as `device`. */
  readonly inputs: unknown;
  readonly secret: RoleSecret;
  readonly readings: Readings;
  readonly effects: EffectTable;
  readonly hosting: Hosting;
  readonly ledger: Ledger;
  readonly backlog: Backlog | undefined;
  readonly timeline: Timeline;
  readonly past: CausalPast;
  readonly monitor: SessionMonitor;
  readonly computed: ComputedValues;
  readonly choices?: SharedChoices | undefined;
  /** The innermost block of a running race, by the labels of its steps. */
  readonly blocks: Map<string, RaceBlock | undefined>;
  /** The latest known epoch of each of the script's dates, by name. */
  readonly dates: Map<string, number>;
  readonly time: TimeSource;
  /** Set by `untilExpiry`. No required wait times out before this epoch, and completion skips devices that never wrote. */
  readonly minDeadline: number | undefined;
  /** Returns the epoch from which a `wait` step counts, as in `Joining.sleepsSince`. */
  readonly sleepsSince?: (() => number | undefined) | undefined;
  readonly keepDeadline: KeepDeadline;
  /** Set if another session called this one. */
  readonly call: CallSite | undefined;
}

/** The call that opened a nested session. */
export interface CallSite {
  /** Maps each role of the callee to the caller's role that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  readonly hasSealedParams: boolean;
  /** The calling role, the call's label, and the caller's state there. */
  readonly from?: {
    readonly env: RoleEnv;
    readonly label: string;
    readonly state: InterpreterState;
  };
  /** The race block that contains the call. */
  readonly block?: RaceBlock | undefined;
  /** True if the caller continues when the call fails. */
  readonly isOptional?: boolean;
  /**
   * Returns the epochs that the callers add to this role's or a peer's wait for a step, because the
   * roles enter the call at different times.
   */
  readonly delayAt?: (path: string, peer?: string) => number;
  /**
   * Returns the epoch by which a step's author can act, if it may be waiting for a caller's date.
   * Otherwise returns 0.
   */
  readonly afterDatesAt?: (path: string, peer?: string) => number;
}

/** Returns the location of a step, for an error. */
export function placeOf({ script, device }: RoleEnv, step: string): ErrorPlace {
  return { protocol: script.protocol, step, role: script.role, device: device.id };
}

/**
 * Returns the race block that contains this step, or else the one that contains its session's call.
 */
export function blockAt({ blocks, call }: RoleEnv, label: string): RaceBlock | undefined {
  return blocks.get(label) ?? call?.block;
}

/**
 * Returns the name under which a step's calls are counted. A replay skips the blocks that have
 * lost, so each run of a race counts from zero.
 */
export function countedName({ blocks }: RoleEnv, label: string): string {
  const block = blocks.get(label);
  return block === undefined ? label : `${label}@${block.options.id.iteration}`;
}
