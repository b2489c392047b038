/**
 * The interface between the runtime and `ask`. An application passes `ask` as a step's action when
 * a person provides the answer; the step is then a prompt, listed in `run.prompts()`. The prompting
 * code is attached to `ask`, so only applications that use it load that code.
 *
 * `ask` may come from another copy of this package, of another version (see `acrossCopies`). The
 * property names in this file must therefore not change.
 */
import type { Instruction, InterpreterState, Facts } from "../../interpreter/instruction.ts";
import type { Task } from "../../task.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Progress } from "../observe/progress.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * The properties that the runtime reads from `ask`, or from a wrapper that adapts it to one step.
 */
export interface AskFunction {
  /**
   * Shows the prompt, and waits for its answer. Returns `undefined` if the step ends without one.
   */
  readonly asks: (request: PromptRequest) => Task<{ readonly value: unknown } | undefined>;
  /**
   * The role to name in the prompt, followed by the labels of the sub-protocol calls that enclose
   * the step.
   */
  readonly path?: readonly string[];
  /**
   * If set, the prompt shows these params instead of the session's own. Used for a session that
   * began under an earlier version of the protocol.
   */
  readonly params?: unknown;
}

/** The destination of a role's prompts, and the data needed to compute their deadlines. */
export interface PromptHost {
  /**
   * The run's progress tracker, which lists the open prompts for `run.prompts()`. `undefined` if
   * the host offers no way to read prompts.
   */
  readonly progress: Progress | undefined;
  /**
   * The length of an epoch in milliseconds, to express a prompt's deadline as a time. Defaults to
   * 1000.
   */
  readonly epochMs: number | undefined;
  /**
   * Returns the session ids of the sub-protocol calls that the role has completed. Their events are
   * read to compute the peers' deadlines.
   */
  readonly callees: () => readonly string[];
}

/**
 * The internal description of one prompt: its step, the role's state there, and the means to wait
 * for and store its answer.
 */
export interface PromptRequest extends PromptHost {
  readonly env: RoleEnv;
  readonly step: Extract<Instruction, { readonly kind: "Compute" }> & {
    readonly action: AskFunction;
  };
  /**
   * The interpreter's state at the step, from which the next messages and their deadlines are
   * found.
   */
  readonly state: InterpreterState;
  /** The journal key of the answer. */
  readonly key: string;
  /** A UUID for this execution of the step on this device. It stays the same after a restart. */
  readonly idempotencyKey: string;
  /** Returns the options that all waits at the prompt's step share. */
  readonly wait: () => SessionWait;
  /** A wait condition that ends when the prompt's answer is not needed any more. */
  readonly watch: Watch<unknown, unknown>;
  /** Builds the context that an action would have received, which the prompt shows. */
  readonly context: (signal: () => AbortSignal) => Facts;
  /**
   * Journals the prompt's validated answer, and makes it durable. `answer` is the value as the
   * person gave it, and `stored` is the form to journal.
   */
  readonly keep: (answer: unknown, stored: unknown) => Task<unknown>;
}

/**
 * Recognises `ask` by a property instead of by identity, so that it survives binding and wrapping.
 */
export function isAsk(code: unknown): code is AskFunction {
  return typeof code === "function" && "asks" in code;
}
