/** How the runtime finds `ask` among actions. The code that prompts comes with `ask`, so only its users load it. */
import type { Instruction, InterpreterState, Facts } from "../../interpreter/instruction.ts";
import type { Task } from "../../task.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Progress } from "../observe/progress.ts";
import type { RoleEnv } from "../role/role-env.ts";

/** The fields of `ask`, and those that binding adds. */
export interface Asks {
  /** Returns `undefined` if the step ends without an answer. */
  readonly asks: (question: Question) => Task<{ readonly value: unknown } | undefined>;
  /** The role, and the labels of the calls around the step. */
  readonly path?: readonly string[];
  /** What the context has in place of the params of an earlier version. */
  readonly params?: unknown;
}

/** Where a role's prompts go, and what their deadlines are counted from. */
export interface Audience {
  readonly progress: Progress | undefined;
  readonly epochMs: number | undefined;
  /** The sessions of the calls that the role has completed. */
  readonly callees: () => readonly string[];
}

export interface Question extends Audience {
  readonly env: RoleEnv;
  readonly step: Extract<Instruction, { readonly kind: "Compute" }> & { readonly action: Asks };
  readonly state: InterpreterState;
  /** The journal key of the answer. */
  readonly key: string;
  readonly idempotencyKey: string;
  readonly wait: () => SessionWait;
  /** Ends when the answer is no longer needed. */
  readonly watch: Watch<unknown, unknown>;
  readonly context: (signal: () => AbortSignal) => Facts;
  /** Makes a valid answer durable. */
  readonly keep: (answer: unknown, stored: unknown) => Task<unknown>;
}

/** By a field, so that it survives binding and wrapping. */
export function isAsk(code: unknown): code is Asks {
  return typeof code === "function" && "asks" in code;
}
