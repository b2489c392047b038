/**
 * Finds the cases in which a served session can still complete with the side effect of a role that
 * has failed. Normally a failed role reports its steps without `undo` to the application at once.
 * In these cases it must wait for the server's decision, or the application might refund a step
 * that is in the server's result.
 */
import { addressedStep } from "../../event/addressed.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import type { ProgressReader } from "../finish/ledger-view.ts";
import { withoutIdleSteps } from "../finish/idle-steps.ts";
import { progressOf } from "../finish/role-progress.ts";
import type { ActionCall } from "../journal/effect.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Checks whether the role is a family member that the server plays, and has already sent this
 * action's answer as a message. The server can use that message even if the member has left since.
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

/**
 * Checks whether a client has steps left, but only idle ones: steps that the server does not wait
 * for before it completes.
 */
export function hasOnlyIdleSteps(env: RoleEnv): boolean {
  const { script, device, session } = env;
  const served = withoutIdleSteps(env);
  if (served.isIdle === undefined || session.participants[script.role] !== device.id) return false;
  const hasNoWorkLeft = (reader: ProgressReader): boolean =>
    progressOf(reader, script.role, device.id, script, ledgerViewOf(reader)).hasNoWorkLeft;
  return hasNoWorkLeft(served) && !hasNoWorkLeft(env);
}
