/** The simulator beside the page: a worker, so that the page stays quick while it runs. */
import type { SimulatorAnswer, PlayedWorld } from "../model.ts";

declare global {
  /** The script of the worker, which the command writes into the page where the protocol can run. */
  var simulator: string | undefined;
}

export class Simulator {
  readonly #script: string;
  #worker: Worker | undefined;

  constructor(code: string) {
    this.#script = URL.createObjectURL(new Blob([code], { type: "text/javascript" }));
  }

  /** Stops the run before it, which may be a long one. */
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
