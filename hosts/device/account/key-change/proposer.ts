/**
 * Queues the key changes that this device proposes, and resumes them after a restart. Each is
 * published on the ledger as a *plan*, for the other devices' consent.
 */
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import type { SessionRun } from "../../../../runtime/index.ts";
import { declineIfImpersonated, onlineMembers } from "../context.ts";
import type { DueWork } from "../follow-up.ts";
import { idsOf } from "../sharing.ts";
import { ROUND_TRIP, isResumable, takesLock } from "./context.ts";
import type { KeyContext } from "./context.ts";
import { PlanRunner } from "./plan-runner.ts";
import { hasConsented } from "./quorums.ts";
import { describePlan, planBlockers, readinessTest } from "./progress.ts";
import type { Execute } from "./plan-steps.ts";
import type { Draft, ProposalOptions } from "./planning.ts";
import { respondAndResume } from "./resume.ts";
import type { KeepRunning } from "./resume.ts";
import { keyLockSkew } from "../locks/refusal.ts";
import { ON_MEMBERS } from "../follow-up.ts";

export class Proposer {
  readonly #context: KeyContext;
  readonly #runner: PlanRunner;
  /** One token for each key change that this device is proposing, oldest first. */
  readonly #queue = new Set<object>();
  #keepRunning: KeepRunning | undefined;

  constructor(context: KeyContext, execute: Execute) {
    this.#context = context;
    this.#runner = new PlanRunner(context, execute, (run) => this.#keepRunning?.(run));
  }

  /** Resumes the plans that a restart interrupted, and reports the open ones as pending work. */
  start(): void {
    const context = this.#context;
    const { agent, reconciler, plans, time } = context;
    // A plan that still lacks consent has done nothing yet, so it can always continue.
    const unresumable = plans
      .open(time.epoch())
      .filter(
        (plan) =>
          !isResumable(plan.params) &&
          planBlockers(context, plan, hasConsented(context, plan)).length === 0,
      );
    this.#keepRunning = respondAndResume(context, keyChangeProtocol, async (invitation) => {
      const { id, params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.proposer)) return undefined;
      let run: SessionRun<unknown> | undefined;
      if (idsOf(unresumable).includes(id)) agent.decline(invitation, "a restart interrupted it");
      else run = agent.join(invitation, { inputs: this.#runner.actions() });
      // Resuming a plan writes no event that would wake the reconciler, and a stalled plan may need
      // restarting.
      reconciler.wake();
      return isResumable(params) ? run : undefined;
    });
    reconciler.add({ kind: "key-change", on: ON_MEMBERS, due: () => pendingPlans(context) });
  }

  /**
   * Runs `work` after the calls queued before it. Since a call may wait days for a user, `work`
   * starts anyway after one `ROUND_TRIP` for each earlier call.
   */
  async enqueue(work: () => Promise<void>, signal?: AbortSignal): Promise<void> {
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

  /**
   * Queues a key change and runs it. A device that is being removed is normally not asked for
   * consent. If the others turn out not to suffice, the change is drafted and proposed once more,
   * and asks that device too.
   * @param draft called when this call reaches the front of the queue; returns `undefined` if
   * nothing is left to do
   */
  propose(draft: () => Promise<Draft | undefined>, options: ProposalOptions): Promise<void> {
    return this.enqueue(async () => {
      if ((await this.#runner.run(await draft(), options)) === "needs-leaver")
        await this.#runner.run(await draft(), { ...options, asksLeaver: true });
    }, options.signal);
  }
}

/** Describes each open plan for `status().pending`, with the members that it waits for. */
function pendingPlans(context: KeyContext): readonly DueWork[] {
  const { plans, time } = context;
  return plans.open(time.epoch()).map((plan) => {
    const online = onlineMembers(context);
    const offline = plan.params.keys
      .flatMap(({ members }) => members)
      .filter((id) => !online.includes(id));
    const waitingFor = [
      ...new Set([...planBlockers(context, plan, readinessTest(context, plan)), ...offline]),
    ];
    const waitsOnlyForLock = waitingFor.length === 0 && takesLock(plan.params);
    const obstacle = waitsOnlyForLock ? keyLockSkew(context, plan.leader) : undefined;
    return { subject: describePlan(plan.params), waitingFor, obstacle };
  });
}
