/** Runs trials in a simulation. */
import type { Simulation } from "./simulation.ts";
import type { End, Trial } from "../trial.ts";

export class ProtocolExecutor {
  readonly simulation: Simulation;

  constructor(simulation: Simulation) {
    this.simulation = simulation;
  }

  /** Runs one session of a protocol; how each of its roles ended. */
  async run(trial: Trial, threshold?: number): Promise<readonly End[]> {
    return this.simulation.run(await this.simulation.start(trial, threshold));
  }

  /** Runs sessions side by side, in one account; the endings of each. */
  async runMany(
    trials: readonly Trial[],
    threshold?: number,
  ): Promise<readonly (readonly End[])[]> {
    const { simulation } = this;
    const sessions = [];
    for (const trial of trials) sessions.push(await simulation.start(trial, threshold));
    await simulation.run(sessions.flat());
    return sessions.map((roles) => roles.flatMap(({ end }) => end ?? []));
  }
}
