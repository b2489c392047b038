/**
 * Runs one member's session of a call with `each`, which opens a nested session for each member of
 * a family. The caller may stop it at any point, even while its `inputs` function runs.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Action, Facts, InstructionResult } from "../../interpreter/instruction.ts";
import { ownEnd, recordsIn } from "../../ledger/role-records.ts";
import type { RoleEnd } from "../../ledger/role-records.ts";
import { isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import { calledSession } from "../calls/called-session.ts";
import type { CallPlan, OpenCallee, RunCallee } from "../calls/calls.ts";
import type { Stages } from "./stages.ts";

type Failed = Extract<InstructionResult, { readonly kind: "Failed" }>;

/**
 * Lets a stopped session end its wait for the user's `inputs` function. `wrap` makes the function
 * resolve early, and `isOver` returns true once the session has been stopped.
 */
export interface InputsInterrupter {
  wrap(action: Action): Action;
  isOver(): boolean;
}

/** Adds the callee's private inputs to the description of the nested session to run. */
export type Prepare = (plan: CallPlan, interrupter: InputsInterrupter) => Task<CallPlan | Failed>;

/** One member's nested session, which can be stopped before it has begun or while it runs. */
export class MemberCall {
  readonly member: string;
  /** The result of the member's session. Absent while it runs. */
  end: InstructionResult | undefined;
  readonly #stages: Stages;
  readonly #plan: CallPlan;
  readonly #prepare: Prepare | undefined;
  readonly #run: RunCallee;
  #callee: OpenCallee | undefined;
  #isStopped = false;
  /**
   * True if this device's role in the session has an abort record. Even a completed session then
   * does not count, because the member may have acted on the abort.
   */
  #isOverruled = false;
  /** Ends the wait for a running `inputs` function. */
  #dropInputs: (() => void) | undefined;

  constructor(stages: Stages, plan: CallPlan, prepare: Prepare | undefined, run: RunCallee) {
    this.#stages = stages;
    this.#plan = plan;
    this.#prepare = prepare;
    this.#run = run;
    this.member = plan.member?.id ?? "";
  }

  get isCompleted(): boolean {
    return this.end?.kind === "SubProtocol" && !("isAbsent" in this.end) && !this.#isOverruled;
  }

  /**
   * True if this member's nested session failed because a receiver continued without one of its
   * messages. If only such failures prevent the call's quorum, an enclosing race block loses
   * instead of the session failing.
   */
  get isUncounted(): boolean {
    return this.end !== undefined && "isUncounted" in this.end;
  }

  /** The error with which this device's role in the member's session has failed, if it has. */
  get failure(): ProtocolError | undefined {
    return this.#callee?.failure;
  }

  /** True once the member has written an event in its session. */
  get hasJoined(): boolean {
    if (this.#callee === undefined) return false;
    const { ledger, session } = this.#callee.env;
    return ledger.events({ session: session.id, authors: [this.member] }).length > 0;
  }

  /**
   * Runs one family member's nested session of a call with `each`.
   * @param hadCompleted `undefined` in a first run. In a replay of the collecting role, whether the
   * session had completed before the restart. If not, it is stopped at once, so that the replay
   * collects the same members
   */
  *run(hadCompleted?: boolean): Task<InstructionResult> {
    if (hadCompleted === false) this.stop();
    const plan = yield* this.#withInputs(hadCompleted === undefined);
    const onOpen = (callee: OpenCallee): void => {
      this.#callee = callee;
      if (this.#isStopped) this.stop();
    };
    this.end = plan.kind === "Failed" ? plan : yield* this.#run({ ...plan, onOpen });
    this.#isOverruled = hadCompleted !== true && this.#recordedEnd?.abort !== undefined;
    return this.end;
  }

  /**
   * Aborts the member's session. A session that has not begun is still opened, because the abort
   * record also ends the member's wait or action.
   */
  stop(): void {
    this.#isStopped = true;
    this.#dropInputs?.();
    const callee = this.#callee;
    // Do not abort a session that this role completed before a restart, because the member may have
    // seen that completion.
    const isOver = this.#recordedEnd?.unopposedCompletion !== undefined;
    if (callee === undefined || this.end !== undefined || isOver) return;
    const { protocol, role } = callee.env.script;
    const what = "the caller no longer needs this session";
    const init = { code: "Aborted", reason: "Cancelled", what, todo: checkBeforeRepeat } as const;
    callee.abort(new ProtocolError({ ...init, where: { protocol, role } }));
  }

  get #recordedEnd(): RoleEnd | undefined {
    return this.#callee && ownEnd(this.#callee.env);
  }

  /**
   * Adds the callee's inputs to the plan. If `stopsOnAbort` is true, a peer's abort of the session
   * ends the wait for them.
   */
  *#withInputs(stopsOnAbort: boolean): Task<CallPlan | Failed> {
    if (this.#prepare === undefined) return this.#plan;
    const session = stopsOnAbort ? this.#session() : undefined;
    const check = (): void => {
      if (session !== undefined && this.#isAborted(session)) this.stop();
    };
    const unsubscribe =
      session && this.#stages.env.ledger.subscribe(check, { session: session.id });
    try {
      check();
      const wrap =
        (action: Action): Action =>
        (context: Facts) =>
          this.#callInputs(action, context);
      return yield* this.#prepare(this.#plan, { wrap, isOver: () => this.#isStopped });
    } finally {
      unsubscribe?.();
    }
  }

  /**
   * Calls the `inputs` function, but resolves without it if the session stops first, which fires
   * the function's `signal`.
   */
  #callInputs(action: Action, context: Facts): unknown {
    if (this.#isStopped) return undefined;
    const dropped = new Promise<void>((resolve) => void (this.#dropInputs = resolve));
    const answer = callAuthor(action, context);
    return isPromise(answer) ? Promise.race([answer, dropped]) : answer;
  }

  /**
   * Returns the nested session for this member of the family, or `undefined` for an invalid call,
   * which fails when it is run.
   */
  #session(): Session | undefined {
    const { calls, env } = this.#stages;
    try {
      return calls.callee(this.#plan, calledSession(env, this.#plan)).session;
    } catch (error) {
      if (error instanceof ProtocolError) return undefined;
      throw error;
    }
  }

  /**
   * Checks whether the session has a role whose devices have all aborted. Returns false if this
   * device completed the session before a restart.
   */
  #isAborted({ id, participants }: Session): boolean {
    const { ledger, device } = this.#stages.env;
    const records = recordsIn(ledger, id);
    if (records.endOf(this.#plan.script.role, device.id).isCompleted) return false;
    return Object.keys(participants).some((role) =>
      membersOf(participants, role).every((each) => records.endOf(role, each).abort !== undefined),
    );
  }
}
