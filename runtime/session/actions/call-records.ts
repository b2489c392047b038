/** Describes one call of an action for the journal, the table of side effects and the list of actions that have run. */
import type { ActionRun } from "../../../dsl/errors/errors.ts";
import { secretFields } from "../../value/secret-fields.ts";
import { noteRun } from "../journal/ran.ts";
import type { ActionCall } from "../journal/effect.ts";
import { blockAt, outerLoopAt, pathAt } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { idempotencyKeyOf } from "./action-context.ts";
import { kindOf } from "./call-kind.ts";
import type { Compute } from "./call-kind.ts";

/** Returns the journal key of a call's answer. */
export function journalKey(env: RoleEnv, call: string): string {
  return `action ${env.session.id} ${call}`;
}

/** Describes a call for the role's table of side effects. */
export function effectOf(
  env: RoleEnv,
  { label, isCommon, action, writes, turns }: Compute,
  call: string,
): ActionCall {
  const idempotencyKey = idempotencyKeyOf(env, call, isCommon === true);
  const { bookkeeper } = env.hosting.shared ?? {};
  return {
    key: journalKey(env, call),
    step: label,
    idempotencyKey,
    ...(bookkeeper && {
      path: pathAt(env, label),
      loop: outerLoopAt(env, turns),
      senderKey: bookkeeper.senderKeyOf(idempotencyKey),
    }),
    undo: Reflect.get(action, "undo"),
    secrets: writes?.isSealed === true ? secretFields(writes.event.schema) : undefined,
    blocks: blockAt(env, label)?.ids,
  };
}

export function runOf(env: RoleEnv, { label, isCommon }: Compute, call: string): ActionRun {
  const idempotencyKey = idempotencyKeyOf(env, call, isCommon === true);
  return { role: env.effects.options.role, step: pathAt(env, label), idempotencyKey };
}

export function noteEarlierRun(env: RoleEnv, step: Compute, call: string): void {
  if (!env.runLog.hasEarlierRuns && kindOf(env, step) !== "repeatable")
    noteRun(env.runLog, runOf(env, step, call));
}
