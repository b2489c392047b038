/** Queues this device's plans, and resumes them after a restart. */
import type { KeyPlan } from "../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../protocols/key-change/index.ts";
import { declineIfImpersonated, onlineMembers, respondTo } from "../context.ts";
import type { KeyChangeOptions } from "../options.ts";
import type { DueWork } from "../reconcile.ts";
import { idsOf } from "../sharing.ts";
import { ROUND_TRIP } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { hasConsented } from "./quorums.ts";
import { describePlan, planBlockers, readiness } from "./progress.ts";
import type { PlanRunner } from "./plan-runner.ts";
import type { Test } from "./quorums.ts";

export type Draft = Pick<KeyPlan, "operation" | "keys" | "remove">;

export interface Proposing extends Pick<KeyChangeOptions, "signal" | "pace"> {
  readonly devices?: readonly string[] | undefined;
  readonly automatic?: boolean;
  /** A device that leaves is otherwise asked only if the online devices that stay are too few. */
  readonly asksLeaver?: boolean;
}

/** One attempt to carry a plan out. */
export interface Execution {
  readonly plan: Plan;
  /** Whether a device has consented and is online. */
  readonly isReady: Test;
  readonly signal: AbortSignal;
}

export class Proposer {
  readonly #context: KeyContext;
  readonly #loadRunner: () => Promise<PlanRunner>;
  /** Calls in progress, oldest first. */
  readonly #queue = new Set<object>();

  constructor(context: KeyContext, loadRunner: () => Promise<PlanRunner>) {
    this.#context = context;
    this.#loadRunner = loadRunner;
    const { agent, reconciler, plans, time } = context;
    // The new key may exist already, and replacing it a second time would lose what was derived from it.
    const interrupted = plans
      .open(time.epoch())
      .filter(
        (plan) =>
          plan.params.operation === "replace" &&
          planBlockers(this.#context, plan, hasConsented(context, plan)).length === 0,
      );
    respondTo(context, keyChangeProtocol, async (invitation) => {
      const { id, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.proposer)) return;
      if (idsOf(interrupted).includes(id)) agent.decline(invitation, "a restart interrupted it");
      else agent.join(invitation, { inputs: (await this.#loadRunner()).steps() });
    });
    reconciler.add({ kind: "key-change", due: () => this.#pending() });
  }

  /** Runs calls in order, except that one that waits for people holds the next up only briefly. */
  async inTurn(work: () => Promise<void>, signal?: AbortSignal): Promise<void> {
    const { reconciler, time } = this.#context;
    const ticket = {};
    const deadline = time.epoch() + ROUND_TRIP * this.#queue.size;
    this.#queue.add(ticket);
    try {
      await reconciler.until(() => [...this.#queue][0] === ticket, { deadline, signal });
      await work();
    } finally {
      this.#queue.delete(ticket);
      reconciler.wake();
    }
  }

  /** @param draft called when it is this call's turn; returns `undefined` if nothing is left to do */
  propose(draft: () => Promise<Draft | undefined>, options: Proposing): Promise<void> {
    return this.inTurn(async () => {
      const runner = await this.#loadRunner();
      if (!(await runner.tryPlan(await draft(), options)))
        await runner.tryPlan(await draft(), { ...options, asksLeaver: true });
    }, options.signal);
  }

  #pending(): readonly DueWork[] {
    const { plans, time } = this.#context;
    return plans.open(time.epoch()).map((plan) => {
      const online = onlineMembers(this.#context);
      const offline = plan.params.keys
        .flatMap(({ members }) => members)
        .filter((id) => !online.includes(id));
      const waitingFor = [
        ...new Set([
          ...planBlockers(this.#context, plan, readiness(this.#context, plan)),
          ...offline,
        ]),
      ];
      return { subject: describePlan(plan.params), waitingFor };
    });
  }
}
