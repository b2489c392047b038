/**
 * Runs a key change that this device proposes, as a session of the key change protocol: `planning.ts`
 * makes its plan, and `plan-steps.ts` has the proposer's actions.
 *
 * A key change generates, replaces or reshares the account's threshold keys, or removes members. It
 * can need three quorums (`quorums.ts`): enough current holders to contribute their shares, all new
 * holders, and enough voters to adopt the next constitution.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import type { KeyChangeDevice, KeyPlan } from "../../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { requireCurrent } from "../outdated.ts";
import type { Need } from "../outdated.ts";
import { whileMember } from "../refusal.ts";
import { WEEK, isResumable } from "./context.ts";
import type { KeyContext } from "./context.ts";
import { PlanSteps } from "./plan-steps.ts";
import type { Caller, Execute } from "./plan-steps.ts";
import { planOf } from "./planning.ts";
import type { Draft, ProposalOptions } from "./planning.ts";
import { describePlan, isCarriedOut } from "./progress.ts";
import { requiredQuorums } from "./quorums.ts";
import type { KeepRunning } from "./resume.ts";

/** After `needs-leaver`, the change must be proposed again with `asksLeaver`. */
type Outcome = "done" | "needs-leaver";

export class PlanRunner {
  readonly #context: KeyContext;
  readonly #execute: Execute;
  readonly #keepRunning: KeepRunning;

  constructor(context: KeyContext, execute: Execute, keepRunning: KeepRunning) {
    this.#context = context;
    this.#execute = execute;
    this.#keepRunning = keepRunning;
  }

  /** Runs a drafted key change to its end. Without a draft, nothing is left to do. */
  async run(draft: Draft | undefined, options: ProposalOptions): Promise<Outcome> {
    if (draft === undefined) return "done";
    const context = this.#context;
    const plan = planOf(context, draft, options);
    return whileMember(context, describePlan(plan), options.signal, async (signal) => {
      await requireCurrent(context, describePlan(plan), this.#needs(plan), signal);
      return this.#runSession(plan, options, signal);
    });
  }

  /** Returns the actions of the proposer's role. */
  actions(caller?: Caller): KeyChangeDevice {
    const stepsOf = (session: string, signal: AbortSignal): PlanSteps => {
      const plan = this.#context.plans.get(session);
      if (plan === undefined) throw new TypeError("a running plan is not on the ledger");
      return new PlanSteps(this.#context, plan, signal, caller);
    };
    return {
      awaitConsent: async (session, signal) => stepsOf(session, signal).awaitConsent(),
      apply: (session, signal) => stepsOf(session, signal).apply(this.#execute),
    };
  }

  async #runSession(
    plan: KeyPlan,
    options: ProposalOptions,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const { agent, device } = this.#context;
    const leaver = { isNeeded: false };
    const run = agent.start(keyChangeProtocol, {
      params: plan,
      participants: { proposer: device.id },
      expires: plan.deadline + 2 * WEEK,
      inputs: this.actions({ ...options, onLeaverNeeded: () => (leaver.isNeeded = true) }),
      signal,
    });
    if (isResumable(plan)) this.#keepRunning(run);
    try {
      await run.result;
    } catch (error) {
      if (leaver.isNeeded) return "needs-leaver";
      // A device that has removed itself cannot write the session's end record.
      if (!this.#hasLeft(plan)) throw clockSkewCause(error) ?? error;
    }
    return "done";
  }

  /**
   * Returns the members that a plan cannot do without. An automatic dealing does not wait for a
   * guardian's upgrade, since the guardian would meanwhile lack its share.
   */
  #needs(plan: KeyPlan): readonly Need[] {
    const receivers = plan.automatic ? [] : plan.keys.flatMap(({ members }) => members);
    const devices = [...new Set(receivers)];
    return [...requiredQuorums(this.#context, plan), { devices, count: devices.length }];
  }

  /**
   * Returns true if this device was removed as its own plan intended. A `remove` plan counts even
   * if its keys are not reshared yet: another device may have removed this one first, and the
   * others then reshare them. Any other plan must be carried out.
   */
  #hasLeft(plan: KeyPlan): boolean {
    const context = this.#context;
    const isGone =
      plan.remove.includes(context.device.id) && context.standing().membership === "removed";
    return isGone && (plan.operation === "remove" || isCarriedOut(context, plan));
  }
}

/**
 * Finds a `ClockSkew` error in the chain of causes. The plan's session wraps its action's errors as
 * `ActionFailed`.
 */
function clockSkewCause(error: unknown): ProtocolError | undefined {
  if (!(error instanceof ProtocolError)) return undefined;
  return error.reason === "ClockSkew" ? error : clockSkewCause(error.cause);
}
