/**
 * Finds the steps without `undo` that a failed role must not report at once. The server may still
 * complete with such a step, so a report could cause a refund for a step that counts.
 */
import { addressedStep } from "../../event/addressed.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import type { ProgressReader } from "../finish/ledger-view.ts";
import { withoutIdleSteps } from "../finish/idle-steps.ts";
import { progressOf } from "../finish/role-progress.ts";
import type { ActionCall } from "../journal/effect.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Checks whether a family member on the server has sent this action's answer. It may have left the
 * session since.
 */
export function isSentByMember(
  { ledger, device, hosting: { rule } }: Pick<RoleEnv, "ledger" | "device" | "hosting">,
  { key }: ActionCall,
): boolean {
  if (rule.decider !== "server" || rule.leadEnd === undefined) return false;
  const [, session = "", purpose, label = "", iteration, to = ""] = key.split(" ");
  const step = to === "" ? label : addressedStep(label, to);
  const slot = { session, step, iteration: Number(iteration), authors: [device.id] };
  return purpose === "payload" && ledger.events(slot).length > 0;
}

/** Checks whether a client has steps left, and the server waits for none of them. */
export function hasOnlyIdleSteps(env: RoleEnv): boolean {
  const { script, device, session } = env;
  const served = withoutIdleSteps(env);
  if (served.isIdle === undefined || session.participants[script.role] !== device.id) return false;
  const hasNoWorkLeft = (reader: ProgressReader): boolean =>
    progressOf(reader, script.role, device.id, script, ledgerViewOf(reader)).hasNoWorkLeft;
  return hasNoWorkLeft(served) && !hasNoWorkLeft(env);
}
