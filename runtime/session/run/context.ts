/**
 * The public API for running one script directly, or one instruction at a time. No stage of the
 * runtime imports this file.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { InstructionResult, InterpreterState } from "../../interpreter/instruction.ts";
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import { anySignal } from "../../time/signals.ts";
import type { Aborts } from "../../wait/aborts.ts";
import type { Calls } from "../calls/calls.ts";
import type { RoleSecret } from "../journal/secret.ts";
import { sharedRun } from "../journal/shared-run.ts";
import { placeOf } from "../role/role-env.ts";
import { renewKey } from "../sealing/one-time-keys.ts";
import { cancelled } from "./cancel.ts";
import { claimRole, requirePlayable, requireUnfinished } from "./context-checks.ts";
import { beginRole, openRole, scriptTask, standalone, thenErase } from "./driver.ts";
import { guard } from "./guards.ts";
import type { Request } from "./guards.ts";
import type { RoleOptions } from "./options.ts";
import type { Outcome } from "./outcome-type.ts";
import { perform, performReturn } from "./perform.ts";
import type { Performable } from "./perform.ts";
import type { Stages } from "./stages.ts";
import { Stepper } from "./stepper.ts";
import type { ExecutedInstruction } from "./stepper.ts";

/** The options of `runScript` and `ProtocolContext.open`. */
export interface ContextOptions extends RoleOptions {
  /** The context of the calling session. Its abort also ends this one. */
  readonly around?: ProtocolContext;
}

/**
 * The checks that a custom driver applies before each instruction. `locks` tracks the locks that
 * the role holds, and `callee` returns the session that a call runs in.
 */
interface Guards extends Pick<Calls, "locks" | "callee"> {
  /**
   * Performs the instruction with `performer`, unless a check supplies its result instead, for
   * example a failure to acquire a lock.
   */
  run(
    state: InterpreterState,
    instruction: Request,
    performer: (instruction: Request) => Task<InstructionResult>,
  ): Task<InstructionResult>;
}

/**
 * The internal stages of each `ProtocolContext`, through which a nested session reaches its caller.
 */
const stagesOf = new WeakMap<object, Stages>();

function callerOf({ around }: ContextOptions): Stages | undefined {
  return around && stagesOf.get(around);
}

/**
 * Runs a role's script to its end. After a crash, running it again resumes from the ledger and the journal.
 *
 * @throws ProtocolError `Timeout`, `Infeasible`, `Rejected`, `Aborted`, `ActionFailed` or an action's own error, after
 *   writing the protocol's abort event; `InvalidInput` for a script of another choreography, or a role without a device
 * @tier advanced
 */
export function runScript<const S extends Script>(
  options: ContextOptions & { readonly script: S },
): Promise<Outcome<S>> {
  return drive(scriptTask<S>({ ...options, renewKey }, callerOf(options)));
}

/** One role in one session: performs its script's instructions on a ledger and a clock. See docs/reference/runtime.md. @tier advanced */
export class ProtocolContext<Result = Outcome> {
  readonly options: ContextOptions & { readonly secret: RoleSecret };
  /**
   * The run-time checks that precede each instruction, such as waiting for a lock, for a custom
   * driver.
   */
  readonly guards: Guards;
  readonly #stages: Stages;
  readonly #stepper: Stepper<Result>;
  readonly #closed = new AbortController();

  /**
   * Makes a context from the options of `runScript`. It stores the role's secret, or loads it after a restart, and
   * performs no instruction yet.
   *
   * @throws ProtocolError `InvalidInput` for a script that this device cannot play in the session; `InvalidState` if the
   *   role has another context, or has completed
   */
  static async open<const S extends Script>(
    given: ContextOptions & { readonly script: S },
  ): Promise<ProtocolContext<Outcome<S>>> {
    requirePlayable(given);
    let stages: Stages | undefined;
    const release = claimRole(given, () => stages?.options.off?.aborted === true);
    try {
      const role = beginRole(standalone({ ...given, renewKey }), callerOf(given));
      const { options, secret } = await drive(role);
      requireUnfinished(options, secret);
      const context = new ProtocolContext<Outcome<S>>({ ...options, secret });
      stages = context.#stages;
      stages.stops.push(release);
      return context;
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Use {@link ProtocolContext.open}, which makes the `secret`. */
  constructor(options: ProtocolContext["options"]) {
    if (!Object.hasOwn(options, "secret"))
      throw new ProtocolError({
        code: "InvalidInput",
        what: "a ProtocolContext needs its role's secret, which is loaded asynchronously",
        todo: "Use await ProtocolContext.open(options), with the same options",
      });
    const caller = callerOf(options);
    const signals = [this.#closed.signal, options.off, caller?.options.off];
    const off = anySignal(signals.filter((signal) => signal !== undefined));
    const shared = sharedRun(options.time);
    const { stages, play } = openRole<Result>({ ...options, off, shared }, options.secret, caller);
    this.#stepper = new Stepper(
      (breakpoint) =>
        thenErase(options, shared.timeline.follow(options.device.id, play(breakpoint))),
      off,
    );
    // If the role is aborted while it is held between two steps, run it to its end without waiting
    // for another call of `step`.
    const finish = (): void => void this.#stepper.run();
    for (const signal of stages.abort.signals) {
      if (signal.aborted) finish();
      signal.addEventListener("abort", finish);
      stages.stops.push(() => signal.removeEventListener("abort", finish));
    }
    stagesOf.set(this, stages);
    this.#stages = stages;
    this.options = { ...options, time: stages.env.time };
    this.guards = {
      locks: stages.calls.locks,
      callee: (calling, published) => stages.calls.callee(calling, published),
      *run(state, instruction, performer) {
        const guarded = yield* guard(stages, state, instruction);
        const result = "result" in guarded ? guarded.result : yield* performer(guarded.request);
        stages.views.record({ state, instruction });
        return result;
      },
    };
  }

  /**
   * Runs the rest of the script, as `runScript` does. Every call gives the same outcome.
   * @throws ProtocolError as `runScript` does
   */
  run(): Promise<Result> {
    return this.#stepper.run();
  }

  /**
   * Performs the script's next instruction. A call or a group of parallel blocks is one
   * instruction.
   * @returns `undefined` once the role has completed. `run` then has its outcome
   * @throws ProtocolError as `runScript` does
   */
  step(): Promise<ExecutedInstruction | undefined> {
    return this.#stepper.step();
  }

  /**
   * Performs one instruction, for a custom driver that replaces `run` and `step`. An error becomes
   * the result `Failed`.
   */
  perform(instruction: Performable): Task<InstructionResult> {
    return perform(this.#stages, instruction);
  }

  /**
   * Waits for the peers' confirmations, saves the result, and writes the completion record.
   *
   * @throws ProtocolError `Rejected` or `Disagreement` if peers hold other events or values, after aborting the role. If
   *   `save` throws, the role has not ended and can be resumed
   */
  complete(result: unknown, label?: string): Task<void> {
    return performReturn(this.#stages, result, label);
  }

  /**
   * Writes the abort record, with the error and the blame so far.
   *
   * @param error anything but a `ProtocolError` cancels the role, as the reason of its `signal` would
   * @returns the role's first error
   * @throws ProtocolError `InvalidState` after `close`
   */
  abort(error: ProtocolError | Error | string): ProtocolError {
    const { abort, options, step } = this.#stages;
    // Refuse to abort a paused role, because it could not undo its steps.
    if (options.off?.aborted === true && abort.failure === undefined)
      throw new ProtocolError({
        code: "InvalidState",
        what: "the context is closed",
        todo: "Open a new context for the role, and abort that",
      });
    return abort.abort(
      error instanceof ProtocolError ? error : cancelled(error, placeOf(abort.env, step)),
    );
  }

  /**
   * Returns the devices that have aborted, and whether that ends the session for this role.
   * @param from the role that is awaited
   * @param isOptional true if the wait can continue without that role
   */
  aborts(from?: string, isOptional?: boolean): Aborts {
    return this.#stages.abort.aborts(from, isOptional);
  }

  /** Returns the blame so far, with evidence. */
  blamed(): readonly Blame[] {
    return this.#stages.notices.blamed();
  }

  /** Returns signals that fire when this role or one of its callers aborts. */
  givenUp(): readonly AbortSignal[] {
    return this.#stages.abort.signals;
  }

  /** Returns the ids of this session and its callers. */
  sessions(): readonly string[] {
    return this.#stages.abort.sessions;
  }

  /**
   * Pauses an unfinished role without writing a record, and unsubscribes from the ledger. A new
   * context can resume the role. A role that has aborted still undoes its steps.
   */
  close(): void {
    const { abort } = this.#stages;
    if (this.#stepper.hasEnded || abort.failure !== undefined) return;
    this.#closed.abort();
    abort.interrupt();
  }
}
