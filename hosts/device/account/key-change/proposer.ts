/** Resumes this device's plans after a restart, and reports the open ones. */
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { declineIfImpersonated, onlineMembers, respondTo } from "../context.ts";
import type { KeyChangeOptions } from "../options.ts";
import type { DueWork } from "../reconcile.ts";
import { idsOf } from "../sharing.ts";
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

export function resumePlans(context: KeyContext, loadRunner: () => Promise<PlanRunner>): void {
  const { agent, reconciler, plans, time } = context;
  // The new key may exist already, and replacing it a second time would lose what was derived from it.
  const interrupted = plans
    .open(time.epoch())
    .filter(
      (plan) =>
        plan.params.operation === "replace" &&
        planBlockers(context, plan, hasConsented(context, plan)).length === 0,
    );
  respondTo(context, keyChangeProtocol, async (invitation) => {
    const { id, participants } = invitation.session;
    if (declineIfImpersonated(context, invitation, participants.proposer)) return;
    if (idsOf(interrupted).includes(id)) agent.decline(invitation, "a restart interrupted it");
    else agent.join(invitation, { inputs: (await loadRunner()).steps() });
  });
  reconciler.add({ kind: "key-change", due: () => pending(context) });
}

function pending(context: KeyContext): readonly DueWork[] {
  const { plans, time } = context;
  return plans.open(time.epoch()).map((plan) => {
    const online = onlineMembers(context);
    const offline = plan.params.keys
      .flatMap(({ members }) => members)
      .filter((id) => !online.includes(id));
    const waitingFor = [
      ...new Set([...planBlockers(context, plan, readiness(context, plan)), ...offline]),
    ];
    return { subject: describePlan(plan.params), waitingFor };
  });
}
