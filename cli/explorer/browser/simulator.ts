/** The simulator beside the page: a worker, so that the page stays quick while it runs. */
import type { SimulatorAnswer, PlayedWorld } from "../model.ts";

declare global {
  /** The script of the worker, which the command writes into the page where the protocol can run. */
  var simulator: string | undefined;
}

export class Simulator {
  readonly #worker: Worker;
  /** How many worlds are not answered yet. */
  #open = 0;
  #answer: (played: SimulatorAnswer) => void = () => undefined;

  constructor(code: string) {
    const script = new Blob([code], { type: "text/javascript" });
    this.#worker = new Worker(URL.createObjectURL(script));
    this.#worker.addEventListener("message", ({ data }: MessageEvent<SimulatorAnswer>) =>
      this.#answer(data),
    );
  }

  /** Only the last that was asked for is answered. */
  play(world: PlayedWorld, answer: (played: SimulatorAnswer) => void): void {
    this.#open += 1;
    this.#answer = (played) => {
      this.#open -= 1;
      if (this.#open === 0) answer(played);
    };
    this.#worker.postMessage(world, []);
  }
}
