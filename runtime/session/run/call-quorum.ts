/**
 * Runs a call with `each` in the role that collects its results: one nested session for each member
 * of a family, until a quorum of them has completed. The remaining sessions are then aborted.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { CallingNode } from "../../../dsl/projection/script.ts";
import { detached } from "../../event/detached.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import type { InstructionResult, InterpreterState } from "../../interpreter/instruction.ts";
import { turnIn } from "../../interpreter/turns.ts";
import { sideBySide } from "../../task.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortedError } from "../../wait/aborts.ts";
import { awaitReply } from "../receive/reply.ts";
import type { ReplyLimit } from "../receive/reply.ts";
import { withAuthor } from "../actions/own-error.ts";
import { requiredOnServer } from "../role/overdue.ts";
import { blockAt, placeOf } from "../role/role-env.ts";
import type { MemberCall } from "./member-call.ts";
import type { Stages } from "./stages.ts";
import { staleAdvice } from "../keys/stale.ts";

/**
 * The collecting role at a call with `each`. `family` is the family whose members each get a
 * session.
 */
interface Collecting {
  readonly stages: Stages;
  readonly node: CallingNode;
  readonly state: InterpreterState;
  readonly family: string;
}

/** Runs the members' sessions, and returns the members that completed, each with its result. */
export function* collectCalls(
  collecting: Collecting,
  calls: readonly MemberCall[],
  iteration: number,
): Task<InstructionResult> {
  const { stages, node, state } = collecting;
  const { env } = stages;
  const amounts = amountsOf(node, state.session, turnIn(state));
  const where = placeOf(env, node.label);
  if ("what" in amounts) return { kind: "Failed", error: new ProtocolError({ ...amounts, where }) };
  const slot = `${node.label} ${iteration}`;
  const key = `calls ${env.session.id} ${slot}`;
  const listeners = new Set<() => void>();
  // The members that had completed, as JSON, if the call ended before a restart.
  const earlier = env.secret.journal.recovered(key);
  const tasks = calls.map(function* (call): Task<void> {
    // In a replay, tell the call whether its session had completed. The first run passes
    // `undefined`.
    yield* call.run(earlier?.includes(JSON.stringify(call.member)));
    for (const wake of listeners) wake();
  });
  let shortfall: ProtocolError | undefined;
  /** Waits for the quorum or the deadline, and then stops the sessions that still run. */
  const supervise = function* (): Task<void> {
    const isRequired = node.onTimeout === undefined;
    // A required call lasts at least until the session's expiry, if the device joined with
    // `untilExpiry`.
    const earliest = isRequired ? (env.minDeadline ?? 0) : 0;
    const deadline = env.keepDeadline(slot, Math.max(nowOf(env.time) + amounts.within, earliest));
    const quorum = {
      need: amounts.atLeast,
      within: amounts.within,
      slot,
      deadline,
      isRequired,
      listeners,
    };
    shortfall = yield* awaitQuorum(collecting, calls, quorum);
    // If the caller has aborted, its abort ends the members' sessions with the right reason, so do
    // not stop them here.
    if (stages.abort.aborts().decided) return;
    for (const call of calls) call.stop();
  };
  stages.step = node.label;
  // A replay needs no supervisor, because the journal says which sessions had failed, and the
  // others complete again.
  yield* sideBySide(earlier === undefined ? [...tasks, supervise()] : tasks);
  // `Failed` is an error that fails the caller too. A member's session that merely aborted ends
  // with an absent result instead.
  const failed = calls.find(({ end }) => end?.kind === "Failed")?.end;
  if (failed !== undefined) return failed;
  const completed = calls.filter((call) => call.isCompleted);
  if (completed.length < amounts.atLeast && node.onTimeout === undefined)
    return {
      kind: "Failed",
      error: shortfall ?? missedQuorumError(collecting, calls, amounts.atLeast),
    };
  env.secret.journal.record(key, JSON.stringify(completed.map(({ member }) => member)));
  const result = completed.map(({ member, end }) => ({
    member,
    result: end?.kind === "SubProtocol" ? end.result : undefined,
  }));
  return { kind: "SubProtocol", result: detached(result) };
}

interface Quorum extends ReplyLimit {
  /** The number of family members whose nested sessions must complete. */
  readonly need: number;
  /** Called when a member's session ends. */
  readonly listeners: Set<() => void>;
}

/** Waits for a quorum of completed sessions. Returns an error if the wait ends without one. */
function* awaitQuorum(
  collecting: Collecting,
  calls: readonly MemberCall[],
  quorum: Quorum,
): Task<ProtocolError | undefined> {
  const { need, within, listeners } = quorum;
  const { stages, node, family } = collecting;
  const wait = stages.abort.waitAt(node.label, family);
  const have = (): number => calls.filter((call) => call.isCompleted).length;
  const check = (): ProtocolError | "reached" | undefined => {
    const aborts = wait.aborts();
    if (aborts.decided) return abortedError(aborts, wait.place, []);
    if (have() >= need) return "reached";
    // A member that aborted the calling session after joining its own session still counts as
    // unfinished, because it will end that session itself.
    const unfinished = calls.filter(
      (call) => call.end === undefined && (!aborts.left.includes(call.member) || call.hasJoined),
    );
    // Without `onTimeout`, stop once the quorum is impossible. With it, a shortfall is allowed, so
    // wait for every session that can still complete.
    const isUnreachable =
      calls.some(({ end }) => end?.kind === "Failed") ||
      (node.onTimeout === undefined ? have() + unfinished.length < need : unfinished.length === 0);
    return isUnreachable ? missedQuorumError(collecting, calls, need) : undefined;
  };
  const outcome = yield* awaitReply(stages.env, quorum, (deadline) => ({
    ...wait,
    check,
    deadline,
    awaited: requiredOnServer(
      stages.env,
      family,
      deadline - within,
      quorum.isRequired === true ? [node.label] : [],
    ),
    atDeadline: () => missedQuorumError(collecting, calls, need, within),
    listen: (wake) => {
      listeners.add(wake);
      return () => void listeners.delete(wake);
    },
    kind: "ThresholdEvents",
    need,
    have,
    missing: () => calls.flatMap(({ end, member }) => (end === undefined ? member : [])),
  }));
  return outcome === "reached" ? undefined : outcome;
}

/**
 * Builds the error for a missed quorum.
 * @param within given if the deadline has passed
 */
function missedQuorumError(
  { stages, node, family }: Collecting,
  calls: readonly MemberCall[],
  need: number,
  within?: number,
): ProtocolError {
  const missing = calls.flatMap((call) => (call.isCompleted ? [] : call.member));
  const needed = `${need} of the ${calls.length} sessions of ${node.script.protocol} must complete`;
  const where = placeOf(stages.env, node.label);
  // More members would not help, and the caller must know that a new session will.
  const stale = calls.find(({ failure }) => failure?.reason === "StaleKey")?.failure;
  if (stale !== undefined && within === undefined && node.script.keys !== undefined) {
    const what = `${needed}, but ${stale.what}`;
    return new ProtocolError({
      code: "Aborted",
      reason: "StaleKey",
      what,
      todo: staleAdvice,
      where,
      missing,
    });
  }
  const advice = `Check the devices of '${family}'. Lower atLeast only if fewer members may decide`;
  const todo = calls.reduce((text, { failure }) => withAuthor(text, failure), advice);
  if (within === undefined) {
    const what = `${needed}, and too many have failed`;
    // A session is *uncounted* if it failed because a receiver continued without one of its
    // messages. If only such sessions prevent the quorum, the reason `NoQuorum` makes an enclosing
    // race block lose, instead of failing the whole session.
    const able = calls.filter(
      (call) => call.end === undefined || call.isCompleted || call.isUncounted,
    );
    const isDueToUncounted = able.length >= need && able.some((call) => call.isUncounted);
    const reason = isDueToUncounted && blockAt(stages.env, node.label) ? "NoQuorum" : "Failed";
    return new ProtocolError({ code: "Aborted", reason, what, todo, where, missing });
  }
  const what = `${needed}, and those with ${missing.join(", ")} did not within ${within} epochs`;
  return new ProtocolError({ code: "Timeout", what, todo, where, missing });
}
