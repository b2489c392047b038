/** Holds a role between two instructions until its caller asks for the next one. */
import type { InstructionResult } from "../../interpreter/instruction.ts";
import { drive, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { Request } from "./guards.ts";

/** An instruction with its result. Both can hold the role's secrets. */
export interface ExecutedInstruction {
  readonly instruction: Request;
  readonly result: InstructionResult;
}

/** Runs after each instruction of the outermost script, unless the role aborts there. The role continues when it ends. */
export type AfterInstruction = (executed: ExecutedInstruction) => Task<void>;

type State = "new" | "stepping" | "running" | "ended";
type Reply = (executed: ExecutedInstruction | Promise<undefined>) => void;

export class Stepper<Result> {
  #state: State = "new";
  #result: Promise<Result> | undefined;
  #resume = (): void => undefined;
  readonly #play: (after: AfterInstruction) => Task<Result>;
  readonly #off: AbortSignal;
  /** The unanswered calls of `step`, oldest first. */
  readonly #requests: Reply[] = [];

  /** @param off drops the role's task, as in `drive` */
  constructor(play: (after: AfterInstruction) => Task<Result>, off: AbortSignal) {
    this.#play = play;
    this.#off = off;
  }

  get state(): State {
    return this.#state;
  }

  step(): Promise<ExecutedInstruction | undefined> {
    if (this.#state === "new") this.#state = "stepping";
    const result = this.#advance();
    if (this.#state === "ended") return result.then(() => undefined);
    return new Promise((reply) => this.#requests.push(reply));
  }

  run(): Promise<Result> {
    if (this.#state !== "ended") this.#state = "running";
    return this.#advance();
  }

  /** Lets a role that has begun run to its end. */
  release(): void {
    if (this.#state === "stepping") void this.run();
  }

  #advance(): Promise<Result> {
    this.#resume();
    if (this.#result !== undefined) return this.#result;
    const result = drive(this.#task(), this.#off);
    const end = (): void => {
      this.#state = "ended";
      for (const reply of this.#requests.splice(0)) reply(result.then(() => undefined));
    };
    result.then(end, end);
    return (this.#result = result);
  }

  *#task(): Task<Result> {
    // `drive` obeys `off` only after a pause, and a closed role must not begin.
    yield* settled(Promise.resolve());
    return yield* this.#play((executed) => this.#hold(executed));
  }

  *#hold(executed: ExecutedInstruction): Task<void> {
    this.#requests.shift()?.(executed);
    if (this.#state === "stepping" && this.#requests.length === 0)
      yield* settled(new Promise<void>((resume) => (this.#resume = resume)));
  }
}
