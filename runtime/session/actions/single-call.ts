/**
 * Avoids calling an action again when its role replays after a restart, if its step has `retry` or
 * is a commit point (`commits`). Such an action usually reaches another system. It is still called
 * again, with a warning, if its answer cannot be journalled, or if it reads `device`, the private
 * inputs, where it may keep state that the replay must rebuild.
 */
import type { Instruction } from "../../interpreter/instruction.ts";
import { warnOnce } from "../../warning.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { DeviceUse } from "./device-use.ts";

type Compute = Extract<Instruction, { readonly kind: "Compute" }>;

/**
 * The journal prefix that marks a call that answered without reading `device`. Version 0.3 wrote no
 * such entry, so its calls are repeated once.
 */
const STATELESS = "stateless ";

const REPEAT_CAUSES = {
  device:
    "it reads device. Mark the step once: true, or write rerun: false in the choreography's header",
  opaque: "its answer is not plain data. Return no functions or class instances",
};

/**
 * Whether a replay should avoid calling the action again: it has `retry` or `commits`. False for a
 * `once` action, which has its own, stricter handling.
 */
export function isSingleCall({ once, retry, commits }: Compute): boolean {
  return once !== true && (retry ?? commits) !== undefined;
}

/**
 * Journals that an action has answered without reading `device`, and so need not be called again.
 * The entry is durable after the journal's next flush.
 * @param key identifies this call of the action in the journal
 */
export function noteAnswered(env: RoleEnv, step: Compute, key: string, use: DeviceUse): void {
  if (isSingleCall(step) && env.script.rerun !== false && !use.mayLeaveState)
    env.secret.journal.record(STATELESS + key, "");
}

/**
 * Checks whether a replay must call the action again. It need not if the journal shows that the
 * action answered without reading `device`.
 */
export function needsRerun({ secret }: RoleEnv, key: string, use: DeviceUse): boolean {
  return use.mayLeaveState || secret.journal.recovered(STATELESS + key) === undefined;
}

/** Warns once if a replay must repeat an action that has `retry` or `commits`. */
export function warnOfRepeat(env: RoleEnv, step: Compute, cause: keyof typeof REPEAT_CAUSES): void {
  if (!isSingleCall(step)) return;
  warnOnce(
    `${env.script.protocol}: the action of ${step.label} has ${step.commits ? "commits" : "retry"}, but is called again whenever its session resumes, because ${REPEAT_CAUSES[cause]}`,
  );
}
