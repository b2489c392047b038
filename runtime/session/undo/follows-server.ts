/**
 * In a session with a server, the server decides the outcome. Normally a failed role at once
 * reports its side effects that have no `undo` to the application's `onOrphan`. This file detects
 * the two cases in which the server can still complete with such an effect. The role must then wait
 * for the server's decision, or the application might refund a step that is in the server's result.
 */
import { addressedStep } from "../../event/addressed.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import type { ProgressReader } from "../finish/ledger-view.ts";
import { withoutIdleSteps } from "../finish/idle-steps.ts";
import { progressOf } from "../finish/role-progress.ts";
import type { ActionCall } from "../journal/effect.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Checks whether the server plays this role as one member of a family (a role with several
 * players), and the member has already sent the action's return value as a message. The server can
 * use that message even if the member has left since.
 */
export function isSentByMember(
  { ledger, device, hosting: { rule } }: Pick<RoleEnv, "ledger" | "device" | "hosting">,
  { key }: ActionCall,
): boolean {
  // `leadEnd` is set only for a family member that the server plays.
  if (rule.decider !== "server" || rule.leadEnd === undefined) return false;
  // The call's journal key names its step. The purpose "payload" marks an action that computes a
  // message, and `to` is the receiving device if the message is addressed to one.
  const [, session = "", purpose, label = "", iteration, to = ""] = key.split(" ");
  const step = to === "" ? label : addressedStep(label, to);
  const slot = { session, step, iteration: Number(iteration), authors: [device.id] };
  return purpose === "payload" && ledger.events(slot).length > 0;
}

/**
 * Checks whether a client has steps left, but only idle ones: `local` steps without side effects.
 * The server does not wait for those, so it can complete even though the client has failed. Always
 * false for a member of a family.
 */
export function hasOnlyIdleSteps(env: RoleEnv): boolean {
  const { script, device, session } = env;
  const ignoringIdle = withoutIdleSteps(env);
  if (ignoringIdle.isIdle === undefined || session.participants[script.role] !== device.id)
    return false;
  const hasNoWorkLeft = (reader: ProgressReader): boolean =>
    progressOf(reader, script.role, device.id, script, ledgerViewOf(reader)).hasNoWorkLeft;
  return hasNoWorkLeft(ignoringIdle) && !hasNoWorkLeft(env);
}
