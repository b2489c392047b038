/**
 * Starts sessions in a simulation and runs them to their end. Each is described by a `Trial`, a
 * fixture with the roles' scripts and the session's participants, params and inputs.
 */
import type { Simulation } from "./simulation.ts";
import type { End, Trial } from "../trial.ts";

/** @tier advanced */
export class ProtocolExecutor {
  readonly simulation: Simulation;

  constructor(simulation: Simulation) {
    this.simulation = simulation;
  }

  /** Runs one session of a trial, and returns the outcome of each role. */
  async run(trial: Trial, threshold?: number): Promise<readonly End[]> {
    return this.simulation.run(await this.simulation.start(trial, threshold));
  }

  /**
   * Runs one session of each trial concurrently in the same account, and returns the roles'
   * outcomes for each session.
   */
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
