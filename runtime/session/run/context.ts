/** The exported way to run one script directly, or one instruction at a time. No stage imports this file. */
import type { Blame, ProtocolError } from "../../../dsl/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { InstructionResult, InterpreterState } from "../../interpreter/instruction.ts";
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { Aborts } from "../../wait/aborts.ts";
import type { Calls } from "../calls/calls.ts";
import type { RoleSecret } from "../journal/secret.ts";
import { renewKey } from "../sealing/one-time-keys.ts";
import { scriptTask } from "./driver.ts";
import { guard } from "./guards.ts";
import type { Request } from "./guards.ts";
import type { RoleOptions } from "./options.ts";
import type { Outcome } from "./outcome-type.ts";
import { perform, performReturn } from "./perform.ts";
import type { Performable } from "./perform.ts";
import { closeStages, openStages } from "./stages.ts";
import type { Stages } from "./stages.ts";

export interface ContextOptions extends RoleOptions {
  /** The context of the calling session. Its abort also ends this one. */
  readonly around?: ProtocolContext;
}

interface Guards extends Pick<Calls, "locks" | "callee"> {
  /** Performs the instruction with `performer`, unless a run-time check answers it. */
  run(
    state: InterpreterState,
    instruction: Request,
    performer: (instruction: Request) => Task<InstructionResult>,
  ): Task<InstructionResult>;
}

const stagesOf = new WeakMap<ProtocolContext, Stages>();

/**
 * Runs a role's script to its end. After a crash, running it again resumes from the ledger and the journal.
 *
 * @throws ProtocolError `Timeout`, `Infeasible`, `Rejected`, `Aborted`, `ActionFailed` or an action's own error, after
 *   writing the protocol's abort event; `InvalidInput` for a script of another choreography, or a role without a device
 */
export function runScript<const S extends Script>(
  options: ContextOptions & { readonly script: S },
): Promise<Outcome<S>> {
  return drive(
    scriptTask<S>({ ...options, renewKey }, options.around && stagesOf.get(options.around)),
  );
}

/** Performs the instructions of one role, for a program that drives `start` and `proceed` itself. */
export class ProtocolContext {
  readonly options: ContextOptions & { readonly secret: RoleSecret };
  readonly guards: Guards;
  readonly #stages: Stages;

  constructor(options: ProtocolContext["options"]) {
    const stages = openStages(
      options,
      options.secret,
      options.around && stagesOf.get(options.around),
    );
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

  /** Performs one instruction. An error becomes the result `Failed`. */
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
   * @returns the role's first error
   */
  abort(error: ProtocolError): ProtocolError {
    return this.#stages.abort.abort(error);
  }

  /**
   * The devices that have aborted, and whether that ends the session for this role.
   *
   * @param from the role that is awaited
   * @param isOptional whether the wait can continue without that role
   */
  aborts(from?: string, isOptional?: boolean): Aborts {
    return this.#stages.abort.aborts(from, isOptional);
  }

  /** The blame so far, with evidence. */
  blamed(): readonly Blame[] {
    return this.#stages.notices.blamed();
  }

  /** Signals that fire when this role or one of its callers aborts. */
  givenUp(): readonly AbortSignal[] {
    return this.#stages.abort.signals;
  }

  /** The ids of this session and its callers. */
  sessions(): readonly string[] {
    return this.#stages.abort.sessions;
  }

  /** Unsubscribes from the ledger. A completed nested session does so with its caller. */
  close(): void {
    closeStages(this.#stages);
  }
}
