/** Runs the simulator in a web worker, so that the explorer page stays responsive. */
import type { SimulatorAnswer, PlayedWorld } from "../model.ts";

declare global {
  /**
   * The worker's source code. `aura explore` embeds it in the page if the protocol can run in a
   * browser.
   */
  var simulator: string | undefined;
}

export class Simulator {
  readonly #script: string;
  #worker: Worker | undefined;

  constructor(code: string) {
    this.#script = URL.createObjectURL(new Blob([code], { type: "text/javascript" }));
  }

  /** Simulates a scenario in a new worker, terminating any simulation that is still running. */
  play(world: PlayedWorld, answer: (played: SimulatorAnswer) => void): void {
    this.#worker?.terminate();
    this.#worker = new Worker(this.#script);
    this.#worker.addEventListener("message", ({ data }: MessageEvent<SimulatorAnswer>) =>
      answer(data),
    );
    this.#worker.addEventListener("error", ({ message }) =>
      answer({ failed: `The simulator has stopped: ${message}` }),
    );
    this.#worker.postMessage(world, []);
  }
}
