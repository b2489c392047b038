/** Draws scenarios: each seed has a size of its own, and faults that others lack. */
import { Chance } from "../world/chance.ts";
import type { NetworkOptions } from "../world/network.ts";
import { deviceNames } from "../world/device.ts";
import { faultKinds } from "./scenario.ts";
import type { DeviceFault, FaultKind, Scenario } from "./scenario.ts";
import { strategyNames } from "../world/strategies.ts";
import type { StrategyName } from "../world/strategies.ts";

const SOON = 4;

/** Divisible by 1 to 10, so that an index hits each step of a protocol about equally often. */
const STEP_INDICES = 2520;

/** What is not left to chance. */
export interface SwarmLimits {
  readonly devices?: number;
  readonly threshold?: number;
  readonly faults?: readonly FaultKind[];
  readonly strategy?: StrategyName;
  /** Whether faults are aimed at steps, or begin at random epochs. By default the even seeds aim. */
  readonly aim?: boolean;
}

/**
 * The scenario of a seed. No more devices are ill for good than a quorum can do without, and fewer of them
 * lie than make one.
 */
export function swarm(seed: number, limits: SwarmLimits = {}): Scenario {
  const chance = new Chance(seed, "swarm");
  const size = limits.devices ?? Math.max(limits.threshold ?? 0, chance.between(2, 5));
  const threshold = limits.threshold ?? chance.between(Math.min(2, size), size);
  const strategy = strategyNames[chance.below(strategyNames.length)] ?? "random";
  const healed = [8, 20, 60][chance.below(3)] ?? 0;
  const devices = deviceNames(size);
  const spare = size - threshold;
  const ill = drawn(devices, Math.min(spare, chance.between(chance.below(2), spare)), chance);
  const kinds = limits.faults ?? faultKinds;
  // Where everything happens at once, one fault hides another. Who names some wants to see them.
  const share = limits.faults === undefined ? 0.3 : 0.7;
  const ground = { share, devices, healed, ill, liars: ill.slice(0, threshold - 1) };
  const aims = limits.aim ?? seed % 2 === 0;
  return {
    seed,
    devices,
    threshold,
    healed,
    strategy: limits.strategy ?? strategy,
    network: kinds.length === 0 ? {} : networkOf(new Chance(seed, "swarm", "network")),
    faults: kinds.flatMap((kind) =>
      aims && kind !== "corrupt" ? aimedFaults(kind, ground, seed) : faultsOf(kind, ground, seed),
    ),
  };
}

function networkOf(chance: Chance): NetworkOptions {
  const latency = [0, 1, 3][chance.below(3)] ?? 0;
  const loss = chance.happens(0.3) ? chance.below(20) / 100 : 0;
  const duplicates = chance.happens(0.3) ? chance.below(50) / 100 : 0;
  return { latency: [0, latency], loss, duplicates };
}

interface Ground {
  /** How many seeds have a kind of fault, from 0 to 1. */
  readonly share: number;
  readonly devices: readonly string[];
  readonly healed: number;
  /** They may stay as they are. */
  readonly ill: readonly string[];
  readonly liars: readonly string[];
}

function faultsOf(kind: FaultKind, ground: Ground, seed: number): readonly DeviceFault[] {
  const { share, devices, healed, ill, liars } = ground;
  const chance = new Chance(seed, "swarm", kind);
  if (kind === "delay" || !chance.happens(share)) return [];
  if (kind === "corrupt") return liars.length === 0 ? [] : [{ kind, devices: liars, at: 0 }];
  return Array.from({ length: chance.between(1, 2) }, () => {
    const most = kind === "partition" ? devices.length - 1 : 1;
    const among = ill.length > 0 && chance.happens(0.5) ? ill : devices;
    const hit = drawn(among, chance.between(1, Math.min(most, among.length)), chance);
    // Most sessions are over soon: what comes late, or lasts long, is often all the same to them.
    const at = chance.below(chance.happens(0.7) ? SOON : healed);
    const until = at + chance.below(chance.happens(0.7) ? SOON : healed);
    const by = kind === "clock" ? { by: chance.between(-5, 5) } : {};
    const lasts = hit.every((device) => ill.includes(device));
    return {
      kind,
      devices: hit,
      at,
      ...by,
      ...(lasts ? {} : { until }),
    };
  });
}

/** These would mostly end the session before the step is reached. */
const notAimed: ReadonlySet<FaultKind> = new Set(["clock", "full"]);

function aimedFaults(
  kind: FaultKind,
  { share, devices, ill }: Ground,
  seed: number,
): readonly DeviceFault[] {
  if (notAimed.has(kind)) return [];
  const chance = new Chance(seed, "swarm", "aimed", kind);
  // A held fault nearly always changes the run, so fewer are drawn. Late messages are the mildest.
  if (!chance.happens(kind === "delay" ? 0.85 : share * share)) return [];
  return Array.from({ length: chance.between(1, kind === "delay" ? 3 : 2) }, () => {
    const most = kind === "delay" ? devices.length : kind === "partition" ? devices.length - 1 : 1;
    const hit = drawn(devices, chance.happens(0.5) ? most : chance.between(1, most), chance);
    const lasts = hit.every((device) => ill.includes(device)) && chance.happens(0.5);
    const aim = {
      step: chance.below(STEP_INDICES),
      iteration: oneOf([0, 0, 0, 0, 0, 0, 1, 1, 2, 3], chance),
      ...(!lasts && {
        deadlines: oneOf(kind === "delay" ? [1, 1, 1, 2] : [0, 1, 1, 2, 3], chance),
      }),
    };
    return { kind, devices: hit, at: 0, aim };
  });
}

function oneOf(values: readonly number[], chance: Chance): number {
  return values[chance.below(values.length)] ?? 0;
}

/** So many of a list, in no order. */
function drawn(list: readonly string[], count: number, chance: Chance): readonly string[] {
  const left = [...list];
  return Array.from({ length: count }, () => left.splice(chance.below(left.length), 1)).flat();
}
