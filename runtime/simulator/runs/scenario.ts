/** Scenarios: plain data that fully determines a simulated run. */
import type { NetworkOptions } from "../world/network.ts";
import type { StrategyName } from "../world/strategies.ts";

/** The kinds of fault that the simulator can inject. */
export const faultKinds = [
  /** The device loses power, and with it all data that was not synced to disk. */
  "crash",
  /** The device is suspended, and later continues with its state intact. */
  "pause",
  /** All messages between the listed devices and the others are lost. */
  "partition",
  /** Messages from the listed devices are lost. */
  "mute",
  /** Messages to the listed devices are lost. */
  "deaf",
  /** The devices' clocks are off by `by` epochs. */
  "clock",
  /** The device loses power in the middle of its next disk write. */
  "disk",
  /** The device's disk is full, so its writes fail. */
  "full",
  /**
   * The device is Byzantine, and sends forged payloads at random. No other fault justifies blame.
   */
  "corrupt",
  /** The events of the step in `aim` are withheld from the listed devices. Other events arrive. */
  "delay",
] as const;

/** @tier advanced */
export type FaultKind = (typeof faultKinds)[number];

/** Makes a fault begin at a step, instead of at an epoch. @tier advanced */
export interface Aim {
  /**
   * The label of a step that sends an event, or an index into the sorted labels, modulo their
   * number.
   */
  readonly step: string | number;
  /** The iteration of the step in a loop, from 0. Defaults to the first. */
  readonly iteration?: number;
  /** The fault begins when one of its devices writes the event, or has received it. Defaults to either. */
  readonly on?: "write" | "receive";
  /**
   * Keeps the fault active until this many of the session's deadlines have passed on any device,
   * and ends it in the next epoch, even if that is after `Scenario.healed`. With 0, a `crash` is an
   * immediate restart.
   */
  readonly deadlines?: number;
}

/** @tier advanced */
export interface DeviceFault {
  readonly kind: FaultKind;
  readonly devices: readonly string[];
  /** The epoch at which the fault begins. */
  readonly at: number;
  /**
   * The epoch at which the fault ends. Without this or `aim.deadlines`, the fault is permanent, and
   * the device's roles need not finish unless the fault is a wrong clock.
   */
  readonly until?: number;
  /** For a `clock` fault, the offset in epochs. A negative offset sets the clock back. */
  readonly by?: number;
  /**
   * For `mute` and `corrupt`, the step whose write starts the fault. `corrupt` then affects only
   * that step.
   */
  readonly step?: string;
  /** Starts the fault at a protocol step, instead of at the epoch `at`. */
  readonly aim?: Aim;
  /** @internal For `corrupt`, the cheater of the trial that chooses the payloads. */
  readonly cheater?: { readonly role: string; readonly name: string };
}

/** The seed, devices, network and faults of one simulated run. `swarm` generates one, and `runScenario` runs it. @tier everyday */
export interface Scenario {
  readonly seed: number | string;
  readonly devices: readonly string[];
  /** The number of devices needed to act for the group, if the protocol has a threshold. */
  readonly threshold: number;
  readonly strategy: StrategyName;
  readonly network: NetworkOptions;
  readonly faults: readonly DeviceFault[];
  /** From this epoch on, the network has no faults, and every fault with `until` has ended. */
  readonly healed: number;
  /**
   * Recorded scheduling decisions to replay, as in `Report.decisions`. They override `strategy`.
   */
  readonly schedule?: readonly number[];
  /** @internal The run lasts until its last fault has begun, even if the healthy devices end earlier. */
  readonly awaitsFaults?: boolean;
}

/** Returns the scenario's Byzantine devices, which are the only ones that may be blamed. */
export function byzantineIn({ faults }: Scenario): ReadonlySet<string> {
  return new Set(faults.flatMap(({ kind, devices }) => (kind === "corrupt" ? devices : [])));
}

/** Returns the devices that are honest and have no permanent fault. All their roles must end. */
export function healthyIn(scenario: Scenario): readonly string[] {
  const lasting = scenario.faults.filter(
    ({ kind, until, aim }) =>
      kind === "corrupt" || ((until ?? aim?.deadlines) === undefined && kind !== "clock"),
  );
  const faulty = new Set(lasting.flatMap(({ devices }) => devices));
  return scenario.devices.filter((device) => !faulty.has(device));
}
