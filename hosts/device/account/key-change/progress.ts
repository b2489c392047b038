/** What a plan still waits for. */
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { onlineMembers } from "../context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { blockers, hasConsented, quorumsOf } from "./quorums.ts";
import type { Test } from "./quorums.ts";

export function readiness(context: KeyContext, plan: Plan): Test {
  const consented = hasConsented(context, plan);
  const online = onlineMembers(context);
  return (id, duty) => consented(id, duty) && (plan.params.pace > 1 || online.includes(id));
}

/** The devices that were asked and hold the plan up. */
export function planBlockers(context: KeyContext, { params }: Plan, test: Test): readonly string[] {
  const all = blockers(quorumsOf(context, params), test);
  const asked = all.filter((id) => params.asked.includes(id));
  return asked.length > 0 ? asked : all;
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
