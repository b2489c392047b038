/**
 * Finds the devices that a planned key change is waiting for, and describes the plan in messages.
 */
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { onlineMembers } from "../context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { blockers, hasConsented, remainingKeys, requiredQuorums } from "./quorums.ts";
import type { DutyTest } from "./quorums.ts";

/**
 * Returns a test for whether a device has consented to the planned key change and is online. A
 * `pace` above 1 lengthens the timeouts for devices that are seldom online together, so consent
 * alone is then enough.
 */
export function readinessTest(context: KeyContext, plan: Plan): DutyTest {
  const consented = hasConsented(context, plan);
  const online = onlineMembers(context);
  return (id, duty) => consented(id, duty) && (plan.params.pace > 1 || online.includes(id));
}

/**
 * Returns the devices that hold up a planned key change. For each required quorum that is not met,
 * these are its devices that fail `test`. If the plan asked some of them for consent, it returns
 * only those, since no other device can consent.
 */
export function planBlockers(
  context: KeyContext,
  { params }: Plan,
  test: DutyTest,
): readonly string[] {
  const all = blockers(requiredQuorums(context, params), test);
  const asked = all.filter((id) => params.asked.includes(id));
  return asked.length > 0 ? asked : all;
}

/** Returns true if the account has the plan's keys, and lacks the members that it removes. */
export function isCarriedOut(context: KeyContext, plan: KeyPlan): boolean {
  return (
    remainingKeys(context, plan).length === 0 &&
    plan.remove.every((id) => context.ledger.state.member(id) === undefined)
  );
}

export function describePlan({ operation, keys, remove }: KeyPlan): string {
  if (operation === "remove") return `removing ${remove.join(", ")}`;
  const verb = {
    make: "generating",
    replace: "replacing",
    reshare: "resharing",
    entrust: "entrusting",
  }[operation];
  return `${verb} the ${keys.map(({ keyset }) => keyset).join(" and the ")} key`;
}
