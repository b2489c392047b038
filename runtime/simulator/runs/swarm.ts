/**
 * Generates random scenarios for swarm testing: each seed has its own number of devices, and
 * enables only some kinds of fault.
 */
import { Chance } from "../world/chance.ts";
import type { NetworkOptions } from "../world/network.ts";
import { deviceNames } from "../world/device.ts";
import { faultKinds } from "./scenario.ts";
import type { DeviceFault, FaultKind, Scenario } from "./scenario.ts";
import { strategyNames } from "../world/strategies.ts";
import type { StrategyName } from "../world/strategies.ts";

/** The number of epochs within which most faults begin, and for which most last. */
const EARLY_EPOCHS = 4;

/**
 * The range of random step indices. It is divisible by 1 to 10, so that each step of a protocol is
 * hit about equally often.
 */
const STEP_INDICES = 2520;

/** Fixes parts of a generated scenario. Omitted fields are chosen at random. @tier advanced */
export interface SwarmLimits {
  readonly devices?: number;
  readonly threshold?: number;
  readonly faults?: readonly FaultKind[];
  readonly strategy?: StrategyName;
  /**
   * If true, faults begin at protocol steps; if false, at random epochs. By default, it is true for
   * even seeds.
   */
  readonly aim?: boolean;
}

/**
 * Generates a random scenario from a seed. At most `devices - threshold` devices fail permanently,
 * so a quorum always remains, and fewer than `threshold` are Byzantine.
 * @tier everyday
 */
export function swarm(seed: number, limits: SwarmLimits = {}): Scenario {
  const chance = new Chance(seed, "swarm");
  const size = limits.devices ?? Math.max(limits.threshold ?? 0, chance.between(2, 5));
  const threshold = limits.threshold ?? chance.between(Math.min(2, size), size);
  const strategy = strategyNames[chance.below(strategyNames.length)] ?? "random";
  const healed = [8, 20, 60][chance.below(3)] ?? 0;
  const devices = deviceNames(size);
  const spare = size - threshold;
  const faulty = sample(devices, Math.min(spare, chance.between(chance.below(2), spare)), chance);
  const kinds = limits.faults ?? faultKinds;
  // Enable few kinds at once, because one fault can mask another. Kinds that the caller asked for
  // are enabled more often.
  const kindProbability = limits.faults === undefined ? 0.3 : 0.7;
  const settings = {
    kindProbability,
    devices,
    healed,
    faulty,
    byzantine: faulty.slice(0, threshold - 1),
  };
  const aims = limits.aim ?? seed % 2 === 0;
  return {
    seed,
    devices,
    threshold,
    healed,
    strategy: limits.strategy ?? strategy,
    network: kinds.length === 0 ? {} : randomNetwork(new Chance(seed, "swarm", "network")),
    faults: kinds.flatMap((kind) =>
      // A device is Byzantine from the start, so `corrupt` is never aimed at a step.
      aims && kind !== "corrupt"
        ? aimedFaults(kind, settings, seed)
        : timedFaults(kind, settings, seed),
    ),
  };
}

function randomNetwork(chance: Chance): NetworkOptions {
  const latency = [0, 1, 3][chance.below(3)] ?? 0;
  const loss = chance.happens(0.3) ? chance.below(20) / 100 : 0;
  const duplicates = chance.happens(0.3) ? chance.below(50) / 100 : 0;
  return { latency: [0, latency], loss, duplicates };
}

interface FaultSettings {
  /**
   * The probability that a seed enables a given kind of fault. `aimedFaults` squares it, and has a
   * fixed probability for delays.
   */
  readonly kindProbability: number;
  readonly devices: readonly string[];
  /** The epoch by which all temporary faults have ended. */
  readonly healed: number;
  /** The devices whose faults may be permanent. */
  readonly faulty: readonly string[];
  /** The devices that may be Byzantine. */
  readonly byzantine: readonly string[];
}

/**
 * Draws the faults of one kind that begin at an epoch. Returns none if the seed does not enable the
 * kind.
 */
function timedFaults(
  kind: FaultKind,
  settings: FaultSettings,
  seed: number,
): readonly DeviceFault[] {
  const { kindProbability, devices, healed, faulty, byzantine } = settings;
  const chance = new Chance(seed, "swarm", kind);
  if (kind === "delay" || !chance.happens(kindProbability)) return [];
  if (kind === "corrupt")
    return byzantine.length === 0 ? [] : [{ kind, devices: byzantine, at: 0 }];
  return Array.from({ length: chance.between(1, 2) }, () => {
    const most = kind === "partition" ? devices.length - 1 : 1;
    const among = faulty.length > 0 && chance.happens(0.5) ? faulty : devices;
    const affected = sample(among, chance.between(1, Math.min(most, among.length)), chance);
    // Most sessions end within a few epochs, so favour faults that start early and are short.
    const at = chance.below(chance.happens(0.7) ? EARLY_EPOCHS : healed);
    const until = at + chance.below(chance.happens(0.7) ? EARLY_EPOCHS : healed);
    const by = kind === "clock" ? { by: chance.between(-5, 5) } : {};
    const isPermanent = affected.every((device) => faulty.includes(device));
    return {
      kind,
      devices: affected,
      at,
      ...by,
      ...(isPermanent ? {} : { until }),
    };
  });
}

/**
 * The kinds of fault that a scenario omits altogether if its faults are aimed at protocol steps.
 * They would usually end the session before the step of another fault is reached.
 */
const omittedWhenAiming: ReadonlySet<FaultKind> = new Set(["clock", "full"]);

/**
 * Draws the faults of one kind that are aimed: they begin at a protocol step, and end after a
 * number of deadlines or never.
 */
function aimedFaults(
  kind: FaultKind,
  { kindProbability, devices, faulty }: FaultSettings,
  seed: number,
): readonly DeviceFault[] {
  if (omittedWhenAiming.has(kind)) return [];
  const chance = new Chance(seed, "swarm", "aimed", kind);
  // A fault that lasts past a deadline nearly always changes the run, so generate fewer of them.
  // Delays are the mildest kind.
  if (!chance.happens(kind === "delay" ? 0.85 : kindProbability * kindProbability)) return [];
  return Array.from({ length: chance.between(1, kind === "delay" ? 3 : 2) }, () => {
    const most = kind === "delay" ? devices.length : kind === "partition" ? devices.length - 1 : 1;
    const affected = sample(devices, chance.happens(0.5) ? most : chance.between(1, most), chance);
    const isPermanent = affected.every((device) => faulty.includes(device)) && chance.happens(0.5);
    const aim = {
      step: chance.below(STEP_INDICES),
      iteration: oneOf([0, 0, 0, 0, 0, 0, 1, 1, 2, 3], chance),
      ...(!isPermanent && {
        deadlines: oneOf(kind === "delay" ? [1, 1, 1, 2] : [0, 1, 1, 2, 3], chance),
      }),
    };
    return { kind, devices: affected, at: 0, aim };
  });
}

function oneOf(values: readonly number[], chance: Chance): number {
  return values[chance.below(values.length)] ?? 0;
}

/** Picks `count` distinct items of the list at random. */
function sample(list: readonly string[], count: number, chance: Chance): readonly string[] {
  const left = [...list];
  return Array.from({ length: count }, () => left.splice(chance.below(left.length), 1)).flat();
}
