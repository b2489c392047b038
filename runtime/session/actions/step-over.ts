/**
 * Detects from the ledger that a step is already over, so that its action or prompt does not start.
 * A step is over if its receivers have continued without this device's message, as they may for an
 * optional message or a quorum (`step.open`), or if no later step can use its `local` value.
 * For example, a reviewer who comes online after the draft was published gets no prompt for an
 * optional review.
 *
 * An action is the application's function for a step, and a prompt is a step that a person answers.
 * A `local` step runs an action and sends nothing. A family is a role played by several devices,
 * and a `collect` waits for messages from its members. A call is a nested session, and is optional
 * if its caller continues when it fails.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { membersOf } from "../../event/session.ts";
import { nodeOf, reachable } from "../../interpreter/frames.ts";
import type { Instruction, InterpreterState } from "../../interpreter/instruction.ts";
import { addresseesAt } from "../../interpreter/request.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { RoleEnd } from "../../ledger/role-records.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import { receiversOf } from "../role/receivers.ts";
import type { Receiver } from "../role/receivers.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { hasTally, areTalliesRequested } from "../send/tally.ts";
import { isAsk } from "./asking.ts";

type Compute = Extract<Instruction, { readonly kind: "Compute" }>;

/**
 * Checks whether no role can use the action's answer any more.
 * @param hasQuorum true if this device also waits in the step's `collect`, and already has enough
 * contributions
 */
export function isStepOver(
  env: RoleEnv,
  step: Compute,
  state: InterpreterState,
  hasQuorum = false,
): boolean {
  const { label, open, purpose, isAgreed } = step;
  if (hasQuorum || isCallOver(env)) return true;
  if (open === undefined)
    return (
      purpose === "value" &&
      isAgreed !== true &&
      !mayStoreReplica(env, step) &&
      isUselessLocalStep(env, state)
    );
  const node = nodeOf(state.frames);
  const family = node?.instruction === "WriteToLedger" ? node.toEach : undefined;
  // A role sends to a family's members one by one, and can only skip all the remaining ones
  // together.
  const to = family === undefined ? undefined : addresseesAt(family, state).slice(state.sent);
  return receiversHavePassed(env, label, open.iteration, to, isAsk(step.action));
}

/**
 * Checks whether a prompt must ask its receivers for tallies, their records of which messages they
 * counted. With tallies, a family member's prompt closes as soon as a quorum is reached without it.
 * The receivers' next events might show that only days later. A member that itself waits for the
 * quorum (`open.wait`) needs none.
 *
 * Only sessions on a server ask. Without a server, the other devices would wait for a member that
 * has asked before they end the session.
 */
export function needsTallies(env: RoleEnv, { label, open }: Compute): boolean {
  const { hosting, session, script } = env;
  const isMember = typeof session.participants[script.role] !== "string";
  if (hosting.rule.decider !== "server" || !isMember || open === undefined || open.wait)
    return false;
  // Tallies help only if a list of receivers decides whether the message counts, and not if a vote
  // does or it always counts.
  return typeof receiversOf(env, label) === "object" && !areTalliesRequested(env);
}

/**
 * Checks whether this session is an optional call that all other roles have aborted. The usual
 * abort check misses this if those roles are families, because a member's abort does not end a
 * session.
 */
export function isCallOver(env: RoleEnv): boolean {
  if (env.call?.isOptional !== true) return false;
  const others = playersOf(env).filter(({ role }) => role !== env.script.role);
  return others.length > 0 && others.every((each) => recordedEnd(env, each).abort !== undefined);
}

export function callOverError(where: ErrorPlace): ProtocolError {
  const what = "the other roles have continued without this call";
  return new ProtocolError({ code: "Timeout", what, todo: checkBeforeRepeat, where });
}

/**
 * Checks that a receiver of the optional message has continued without it, and that none still
 * waits for it.
 * @param to the only devices to consider, if the message goes to each member of a family separately
 * @param readsTallies true if a receiver's tally for this wait also shows that it has continued
 */
function receiversHavePassed(
  env: RoleEnv,
  label: string,
  iteration: number,
  to?: readonly string[],
  readsTallies = false,
): boolean {
  const { ledger, session, script, device, monitor } = env;
  const receivers = receiversOf(env, label);
  // This message always counts.
  if (receivers === undefined) return false;
  const others = (receivers === "vote" ? playersOf(env) : receivers)
    .filter((each) => each.role !== script.role || each.device !== device.id)
    .filter((each) => to?.includes(each.device) !== false);
  const heads = ledger.heads(session.id).flatMap((hash) => ledger.get(hash) ?? []);
  const hasMovedOn = (each: Receiver): boolean =>
    recordedEnd(env, each).hasReturned ||
    (readsTallies && hasTally(env, each, label, iteration)) ||
    monitor.hasWaited(each, { label, iteration }, heads);
  // With `failover`, the sender's family votes on whether the message counts. The vote has one
  // outcome for all, so one receiver that has passed is enough.
  const isAwaited =
    receivers !== "vote" &&
    others.some((each) => !hasMovedOn(each) && !recordedEnd(env, each).hasEnded);
  return !isAwaited && others.some(hasMovedOn);
}

/**
 * Checks whether a `local` action must run even if the quorum is reached without this device,
 * because it may store this member's copy of replicated data. Every action of a family member is
 * assumed to do so, except a prompt or an action with `undo`.
 */
function mayStoreReplica({ session, script }: RoleEnv, { action }: Compute): boolean {
  return (
    typeof session.participants[script.role] !== "string" && !isAsk(action) && !("undo" in action)
  );
}

/**
 * Checks whether nobody can use a `local` step's value. That requires both:
 * - The role's next step, after any further `local` steps of its own, is a message whose receivers
 *   have continued without it.
 * - No later step can read or return the value, except more such messages.
 *
 * The result is false inside a parallel block (`outer`), because the steps after the fork are not
 * searched.
 */
function isUselessLocalStep(env: RoleEnv, { frames, outer }: InterpreterState): boolean {
  const { body = [], index = 0 } = frames.at(-1) ?? {};
  const nextMessageIndex = body.findIndex(
    (node, at) => at > index && (node.instruction !== "Compute" || node.given !== undefined),
  );
  // The iteration `Infinity` requires that the receivers are past every iteration of the message.
  const isUnneededMessage = (node: ScriptNode | undefined): boolean =>
    node !== undefined &&
    isEventWrite(node) &&
    node.only === undefined &&
    receiversHavePassed(env, node.label, Infinity);
  if (outer.length > 0 || !isUnneededMessage(body[nextMessageIndex])) return false;
  const locals = body.slice(index, nextMessageIndex);
  return allNodes(reachable(frames, [])).every((node) => {
    if (isEventWrite(node)) return isUnneededMessage(node);
    if (node.instruction === "Return") return !locals.some((each) => each.label === node.label);
    const hasCode = "action" in node || "accept" in node || "decide" in node;
    // A function with `given` receives only the listed values, which all devices share. Any other
    // function, including a call's `inputs`, can read the `local` value.
    const isShared = Array.isArray(Reflect.get(node, "given"));
    return locals.includes(node) || (!("inputs" in node) && (!hasCode || isShared));
  });
}

/** Returns every pair of a role and a device that plays it. */
function playersOf({ session: { participants } }: RoleEnv): readonly Receiver[] {
  return Object.keys(participants).flatMap((role) =>
    membersOf(participants, role).map((device) => ({ role, device })),
  );
}

function recordedEnd({ ledger, session }: RoleEnv, { role, device }: Receiver): RoleEnd {
  return recordsIn(ledger, session.id).endOf(role, device);
}
