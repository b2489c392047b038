/**
 * A deterministic simulator for protocols: the same seed gives the same run. `world/` simulates
 * devices, disks and the network, `runs/` injects faults and checks properties, and `attack/` adds
 * a Byzantine device.
 */
export { attack } from "./attack/attack.ts";
export type { AttackOptions, AttackReport } from "./attack/attack.ts";
export { ProtocolExecutor } from "./world/executor.ts";
export type { SimulatedDevice } from "./world/device.ts";
export type { NetworkOptions } from "./world/network.ts";
export { SimulatedTimeSource, SimulationScheduler } from "./world/scheduler.ts";
export type { Aim, DeviceFault, FaultKind, Scenario } from "./runs/scenario.ts";
export { runScenario } from "./runs/run-scenario.ts";
export type { Broken, Onlooker, Report } from "./runs/run-scenario.ts";
export { runSeries } from "./runs/series.ts";
export type { BrokenRuns, Series } from "./runs/series.ts";
export { shrink } from "./runs/shrink.ts";
export { swarm } from "./runs/swarm.ts";
export type { SwarmLimits } from "./runs/swarm.ts";
export { Simulation } from "./world/simulation.ts";
export type { SimulationOptions } from "./world/simulation.ts";
export type { StrategyName } from "./world/strategies.ts";
export { trialOf } from "./trial.ts";
export type { Dealing, End, Setting, Trial, TrialFor, TrialSetting } from "./trial.ts";
