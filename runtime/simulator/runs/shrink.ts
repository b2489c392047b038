/** Shrinks a failing scenario to a minimal one that violates the same property. */
import type { NetworkOptions } from "../world/network.ts";
import type { Report, RunScenario } from "./run-scenario.ts";
import type { BrokenRuns } from "./series.ts";
import type { DeviceFault, Scenario } from "./scenario.ts";

/**
 * The number of seeds to try at each size, because a smaller scenario may need another seed to show
 * the same failure.
 */
const SEEDS_TRIED = 4;

/**
 * Searches for a smaller scenario that violates the same property as the run `first`, and returns
 * the report of the smallest found. It tries fewer devices, fewer and simpler faults, a simpler
 * network, and then a schedule closer to first-in, first-out.
 * @param tries the maximum number of runs
 * @tier advanced
 */
export async function shrink(
  { property, first }: Pick<BrokenRuns, "property" | "first">,
  run: RunScenario,
  tries = 300,
): Promise<Report> {
  let best = first;
  let left = tries;
  const keepIfFailing = async (scenario: Scenario): Promise<boolean> => {
    if (left <= 0) return false;
    left -= 1;
    const report = await run(scenario);
    const isSame = report.broken.some((each) => each.property === property);
    if (isSame) best = report;
    return isSame;
  };
  for (const smaller of smallerScenarios(first.scenario)) if (await keepIfFailing(smaller)) break;
  const fewerFaults = () =>
    minimize(best.scenario.faults, (faults) => keepIfFailing({ ...best.scenario, faults }));
  await fewerFaults();
  for (const index of best.scenario.faults.keys()) {
    for (const simplify of simplifications) {
      const { faults } = best.scenario;
      for (const fault of faults.slice(index, index + 1).flatMap(simplify))
        if (await keepIfFailing({ ...best.scenario, faults: faults.with(index, fault) })) break;
    }
  }
  for (const network of simplerNetworks(best.scenario.network)) {
    if (await keepIfFailing({ ...best.scenario, network })) break;
  }
  if (best.scenario.healed > 0) await keepIfFailing({ ...best.scenario, healed: 0 });
  await fewerFaults();
  const { scenario, decisions } = best;
  await minimize(deviationsOf(decisions), (deviations) => {
    const schedule = decisions.slice(0, (deviations.at(-1) ?? -1) + 1);
    const kept = schedule.map((decision, index) => (deviations.includes(index) ? decision : 0));
    return keepIfFailing({ ...scenario, strategy: "in-order", schedule: kept });
  });
  return best;
}

/** Functions that each return simpler variants of a fault, the simplest first. */
const simplifications: readonly ((fault: DeviceFault) => readonly DeviceFault[])[] = [
  (fault) => (fault.at === 0 ? [] : [{ ...fault, at: 0 }]),
  (fault) => withSmallerAim(fault, "iteration"),
  (fault) => withSmallerAim(fault, "deadlines"),
  ({ devices, ...fault }) =>
    fault.aim === undefined || devices.length === 1
      ? []
      : devices.map((device) => ({ ...fault, devices: [device] })),
];

function withSmallerAim(
  fault: DeviceFault,
  field: "iteration" | "deadlines",
): readonly DeviceFault[] {
  const { aim } = fault;
  if (aim === undefined) return [];
  const length = aim[field] ?? 0;
  return Array.from({ length }, (_, value) => ({ ...fault, aim: { ...aim, [field]: value } }));
}

/**
 * Yields the scenario with two devices, then three, and so on. Each size is tried without faults
 * first.
 */
function* smallerScenarios(scenario: Scenario): Generator<Scenario> {
  const { seed, threshold } = scenario;
  for (let size = 2; size <= scenario.devices.length; size += 1) {
    const devices = scenario.devices.slice(0, size);
    const smaller = { ...scenario, devices, threshold: Math.min(threshold, size) };
    const faults = scenario.faults.flatMap((fault) => restrictedTo(fault, devices));
    const isSame = size === scenario.devices.length;
    for (let more = 0; more < SEEDS_TRIED; more += 1) {
      const other =
        more === 0 ? smaller : { ...smaller, seed: `${seed}.${more}`, strategy: "random" as const };
      yield { ...other, faults: [], network: {}, healed: 0 };
      if (!isSame && faults.length > 0) yield { ...other, faults };
    }
  }
}

function restrictedTo(fault: DeviceFault, all: readonly string[]): readonly DeviceFault[] {
  const devices = fault.devices.filter((device) => all.includes(device));
  return devices.length === 0 ? [] : [{ ...fault, devices }];
}

function simplerNetworks({ latency }: NetworkOptions): readonly NetworkOptions[] {
  return latency === undefined ? [{}] : [{}, { latency }];
}

/** Returns the positions at which the schedule deviates from first-in, first-out order. */
function deviationsOf(decisions: readonly number[]): readonly number[] {
  return decisions.flatMap((decision, index) => (decision === 0 ? [] : [index]));
}

/**
 * Delta debugging: removes chunks of `items`, halving their size, as long as the rest still fails
 * (Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input", 2002). It returns
 * nothing, so the callback must remember the smallest failing list.
 */
async function minimize<T>(
  items: readonly T[],
  keepIfFailing: (kept: readonly T[]) => Promise<boolean>,
): Promise<void> {
  if (items.length === 0 || (await keepIfFailing([]))) return;
  let kept = items;
  for (let size = kept.length >> 1; size > 0;) {
    const before = kept.length;
    for (let at = 0; at < kept.length && kept.length > 1;) {
      const rest = kept.toSpliced(at, size);
      if (await keepIfFailing(rest)) kept = rest;
      else at += size;
    }
    // Repeat the single-item pass after a removal, because other items may have become unnecessary.
    if (size > 1 || kept.length === before) size >>= 1;
  }
}
