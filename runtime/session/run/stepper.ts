/**
 * Single-stepping: holds a role between two instructions until its caller asks for the next one.
 */
import type { InstructionResult } from "../../interpreter/instruction.ts";
import { drive, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { Request } from "./guards.ts";

/** An instruction with its result. Both can hold the role's secrets. @tier advanced */
export interface ExecutedInstruction {
  readonly instruction: Request;
  readonly result: InstructionResult;
}

/**
 * A hook that runs before the outermost script's first instruction, and after each that succeeds.
 * The role continues when the hook ends.
 */
export type Breakpoint = (executed?: ExecutedInstruction) => Task<void>;

type Reply = (executed: ExecutedInstruction | Promise<undefined>) => void;

export class Stepper<Result> {
  #state: "stepping" | "running" | "ended" = "stepping";
  #resume = (): void => undefined;
  readonly #result: Promise<Result>;
  readonly #off: AbortSignal;
  /** The unanswered calls of `step`, oldest first. */
  readonly #requests: Reply[] = [];

  /**
   * Starts the role, which stops at its first breakpoint.
   * @param play builds the role's task, which must call the breakpoint between instructions
   * @param off fires when the host shuts down, which drops the task at its next pause
   */
  constructor(play: (breakpoint: Breakpoint) => Task<Result>, off: AbortSignal) {
    this.#off = off;
    this.#result = drive(
      play((executed) => this.#hold(executed)),
      off,
    );
    const end = (): void => {
      this.#state = "ended";
      for (const reply of this.#requests.splice(0)) reply(this.#result.then(() => undefined));
    };
    this.#result.then(end, end);
  }

  get hasEnded(): boolean {
    return this.#state === "ended";
  }

  /**
   * Lets the role run one instruction, and returns that with its result. Once the role has ended,
   * it resolves to `undefined`, or rejects with the role's error.
   */
  step(): Promise<ExecutedInstruction | undefined> {
    if (this.hasEnded) return this.#result.then(() => undefined);
    this.#resume();
    return new Promise((reply) => this.#requests.push(reply));
  }

  /** Lets the role run to its end without further stops, and returns its result. */
  run(): Promise<Result> {
    if (!this.hasEnded) this.#state = "running";
    this.#resume();
    return this.#result;
  }

  *#hold(executed: ExecutedInstruction | undefined): Task<void> {
    if (executed !== undefined) this.#requests.shift()?.(executed);
    // Pause after a shutdown, because `drive` drops a task only after a pause.
    if (this.#off.aborted) yield* settled(Promise.resolve());
    else if (this.#state === "stepping" && this.#requests.length === 0)
      yield* settled(new Promise<void>((resume) => (this.#resume = resume)));
  }
}
