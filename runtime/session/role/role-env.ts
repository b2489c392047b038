/**
 * Defines `RoleEnv`, the record of one running role and the services that it uses. It is built when
 * the role starts, and passed to each part of the runtime.
 */
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { ScriptRules } from "../../origin/script-rules.ts";
import type { Device } from "../../event/device.ts";
import type { Session } from "../../event/session.ts";
import type { InterpreterState, Turn } from "../../interpreter/instruction.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Backlog } from "../../wait/backlog.ts";
import type { KeepDeadline } from "../journal/deadlines.ts";
import type { ActionCall } from "../journal/effect.ts";
import type { Hosting } from "../journal/hosting.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import type { KeyHolder } from "./key-holder.ts";
import type { RoleSecret } from "../journal/secret.ts";
import type { Timeline } from "../journal/timeline.ts";
import type { CausalPast } from "./causal-past.ts";
import type { SharedChoices } from "./choices.ts";
import type { ComputedValues } from "./computed.ts";
import type { RunLog } from "../journal/ran.ts";
import type { Readings } from "../journal/readings.ts";
import type { RaceBlock } from "./race-block.ts";

/** One role of one session, on one device. A call runs as a role of its own, with the caller's secret and effects. */
export interface RoleEnv {
  readonly session: Session;
  readonly script: Script;
  /** The scripts of all roles that this device knows. */
  readonly scripts: ScriptsByRole;
  /** The behaviour that depends on the script's format version. */
  readonly rules: ScriptRules;
  readonly device: Device;
  /** The device's private inputs, which actions get as `device`. */
  readonly inputs: unknown;
  /** The threshold keys of the device's account. Absent on a host without one. */
  readonly keyHolder?: KeyHolder | undefined;
  /** The role's source of randomness, and its journal. */
  readonly secret: RoleSecret;
  /**
   * The journalled outputs of schemas, so that a replay parses each payload as the first run did.
   */
  readonly readings: Readings;
  /** The role's side effects that have not yet been kept, undone or reported. */
  readonly effects: EffectTable;
  /** The host's settings, and its rule for who decides the outcome: the peers or a server. */
  readonly hosting: Hosting;
  readonly ledger: Ledger;
  /** Reports whether the device has yet to receive events from its relay or server. */
  readonly backlog: Backlog | undefined;
  /** Orders overdue deadlines and steps while the host's roles catch up after a restart. */
  readonly timeline: Timeline;
  /** Lists the actions that the host's roles have begun. */
  readonly runLog: RunLog;
  /** Answers which events precede which others. */
  readonly past: CausalPast;
  /** Checks each event against the script of its author. */
  readonly monitor: SessionMonitor;
  /** The values that this device computed itself, which it compares with those of its peers. */
  readonly computed: ComputedValues;
  /**
   * The branches that this role took at choices that every role decides for itself, which no event
   * records. Set only if a server plays a role and the script has no stream.
   */
  readonly choices?: SharedChoices | undefined;
  /**
   * For each step that is inside a running race, by label, the innermost race block that contains
   * it.
   */
  readonly blocks: Map<string, RaceBlock | undefined>;
  /** The latest known epoch of each of the script's dates, by name. */
  readonly dates: Map<string, number>;
  readonly time: TimeSource;
  /**
   * The epoch before which no required wait times out: the session's expiry, if the device joined
   * with `untilExpiry`. If it is set, a completing role also does not wait for devices that never
   * wrote.
   */
  readonly minDeadline: number | undefined;
  /**
   * Returns the epoch from which a `wait` step counts, if that is before this role reaches the
   * step.
   */
  readonly sleepsSince?: (() => number | undefined) | undefined;
  /** Journals a wait's deadline, and returns the same one after a restart. */
  readonly keepDeadline: KeepDeadline;
  /** Set if another session called this one. */
  readonly call: CallSite | undefined;
}

/** The call that opened a nested session. */
export interface CallSite {
  /** Maps each role of the callee to the caller's role that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  /** True if the call's params derive from a sealed (encrypted) value, so that they are secret. */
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
   * Returns the extra epochs that a wait inside the call gets, because the roles enter the call at
   * different times. `path` is the labels that lead to the wait. `peer` selects another role's wait
   * instead of this role's.
   */
  readonly delayAt?: (path: string, peer?: string) => number;
  /**
   * Returns the epoch until which a date in a calling session may hold up a step's author. The
   * step's timeout counts from there. Returns 0 if there is no such date.
   */
  readonly afterDatesAt?: (path: string, peer?: string) => number;
}

/** Returns the location of a step, for an error. */
export function placeOf({ script, device }: RoleEnv, step: string): ErrorPlace {
  return { protocol: script.protocol, step, role: script.role, device: device.id };
}

/** Returns a step's label after those of the calls around it, as in `Sale.Paid`. */
export function pathAt({ call }: RoleEnv, label: string): string {
  return call?.from === undefined ? label : `${pathAt(call.from.env, call.from.label)}.${label}`;
}

/**
 * Returns the outermost loop around a step or its calls, with its iteration. It leaves out a loop
 * whose iterations the role cannot count.
 */
export function outerLoopAt(env: RoleEnv, [first]: readonly Turn[]): ActionCall["loop"] {
  const from = env.call?.from;
  const outer = from && outerLoopAt(from.env, from.state.turns);
  return outer ?? (first?.atMost === undefined ? undefined : [pathAt(env, first.loop), first.turn]);
}

/**
 * Returns the race block that contains this step, or else the one that contains its session's call.
 */
export function blockAt({ blocks, call }: RoleEnv, label: string): RaceBlock | undefined {
  return blocks.get(label) ?? call?.block;
}

/**
 * Returns the name under which the calls of a step's action are numbered. Inside a race it includes
 * the race's iteration, so that the numbers restart each time: a replay skips the blocks that have
 * lost, and would otherwise number later calls differently.
 */
export function countedName({ blocks }: RoleEnv, label: string): string {
  const block = blocks.get(label);
  return block === undefined ? label : `${label}@${block.options.id.iteration}`;
}
