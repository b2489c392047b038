/**
 * Keeps a role with side effects from completing while a later step of another role can still fail.
 * If a bank has charged a card and the shop's next step throws, the bank must still be there to
 * undo the charge. This wait after the script's return is a *hold*. Its length depends on whether
 * the role is a peer, a server, a client or in an optional call. The *deciders* are the roles whose
 * records decide the outcome (`decision.ts`).
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { membersOf } from "../../event/session.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { causalRecords, ownEnd } from "../../ledger/role-records.ts";
import { hasOnceStep, isOnceInContract, nodesWithin } from "../../monitor/local-types.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortedError, abortWatch, checkBeforeRepeat } from "../../wait/aborts.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import { waitFor } from "../../wait/watch.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import type { Finishing, Hold } from "../finish/complete.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import { hasClientPassedUndo } from "../finish/idle-steps.ts";
import { COMPARE_WITHIN } from "../finish/result-check.ts";
import {
  endsWithSteps,
  isServer,
  isServerAlone,
  serverEnd,
  serverFailure,
  serverRoles,
  serverState,
} from "../finish/server-rule.ts";
import type { RoleProgress } from "../finish/role-progress.ts";
import { errorOfAbortRecord, receivingFamilies, pendingSenders } from "../finish/role-progress.ts";
import { awaitedOnServer } from "../role/awaited.ts";
import { longestRun, sessionDuration } from "../role/duration.ts";
import { decisiveRoles, requiredRoles } from "../role/required-roles.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { requestTallies } from "./message-counts.ts";
import { isRequired, sessionDecision } from "./decision.ts";
import { laterStepsHold } from "./dependencies.ts";
import { waitPaced } from "./paced.ts";
import type { Scope } from "./scopes.ts";

/** The epochs that a server waits for its clients to finish their steps. */
const CLIENTS_WITHIN = 3600;
/** The epochs that a role in an optional call waits for the peers that only have to receive. */
const CALLEE_GRACE = 2;

/**
 * Returns the hold of an outermost role whose script has returned, or `undefined` if it may
 * complete at once.
 * - A server's role waits for its clients' remaining steps.
 * - Where no server has a role, a role with an `undo` waits for the other roles.
 * - Any other peer does not wait, and only journals the steps that are left.
 * - Any other client waits for the server and the remaining messages, if it has a `once` step.
 *   So does a family member on the server.
 */
export function holdOf(role: Finishing): Hold | undefined {
  const { env } = role;
  const { effects, hosting, script } = env;
  const hasServer = serverRoles(env).length > 0;
  if (hasServer && isServer(env)) return isServerAlone(env) ? undefined : holdForServer(role);
  if (!hasServer && effects.hasUndo)
    return {
      needsRecord: true,
      wait: (label, onFollowing) => holdForPeers(role, label, onFollowing),
    };
  if (hosting.rule.decider === "peers") return laterStepsHold(role);
  if (!hasOnceStep([script])) return undefined;
  const needsRecord = pendingSenders(role, ledgerViewOf(env, script.role)).length > 0;
  const later = hasServer ? undefined : laterStepsHold(role);
  return {
    needsRecord,
    *wait(label, onFollowing) {
      return (yield* holdClient(role, label)) ?? (later && (yield* later.wait(label, onFollowing)));
    },
  };
}

/**
 * Holds a role that has something to undo, in a session where no server has a role. It waits for
 * the deciders' remaining steps, then for the required messages, and among peers briefly for the
 * roles that only receive. A role that is not a decider then waits for the deciders to complete. If
 * no role is required, only the messages are awaited.
 * @param onFollowing called when only the wait for the deciders' completion is left
 */
function* holdForPeers(
  role: Finishing,
  label: string,
  onFollowing: () => void,
): Task<ProtocolError | undefined> {
  const deadline = simulationDeadline(role);
  if (requiredRoles(role.env).length === 0) return yield* awaitMessages(role, label, deadline);
  const error =
    (yield* awaitSteps(role, label, deadline, true)) ??
    (yield* awaitMessages(role, label, deadline)) ??
    (endsWithSteps(role.env) ? undefined : yield* awaitReceivers(role, label, COMPARE_WITHIN));
  if (error !== undefined || isRequired(role)) return error;
  onFollowing();
  return yield* awaitSteps(role, label, deadline);
}

/**
 * Returns a server role's hold: its wait between its script's return and its completion. If the
 * session has side effects, it waits for the last message. With an `undo`, it also waits for the
 * clients' last side effects.
 */
function holdForServer(role: Finishing): Hold | undefined {
  const { env } = role;
  const { device, time, effects, script, scripts, keepDeadline } = env;
  const { hasUndo } = effects;
  const hasEffects =
    hasUndo ||
    hasClientPassedUndo(env) ||
    nodesWithin(Object.values(scripts)).some(isOnceInContract);
  if (!hasEffects) return undefined;
  const isClient = (each: RoleProgress): boolean => each.device !== device.id;
  const isStillActing = (each: RoleProgress): boolean => isClient(each) && !each.hasNoWorkLeft;
  // Hold only if a client still has a message to send or, with an `undo`, a step to perform. Unlike
  // the wait below, this test includes the clients' `local` steps without side effects. A hold
  // makes this role record that its script has returned, which shows that a later failure in such a
  // step came too late to end the session.
  const view = ledgerViewOf(env, script.role);
  if (
    !pendingSenders(role, view).some(isClient) &&
    !(hasUndo && sessionDecision(role, view).deciders.some(isStillActing))
  )
    return undefined;
  return {
    needsRecord: true,
    *wait(label) {
      requestTallies(role);
      const span = longestRun(env);
      const end = keepDeadline("messages", time.epoch() + span);
      const failure = yield* awaitMessages(role, label, end, awaitedOnServer(env, [], end - span));
      if (failure !== undefined || !hasUndo) return failure;
      const deadline = keepDeadline(
        "hold",
        Math.min(time.epoch() + CLIENTS_WITHIN, simulationDeadline(role)),
      );
      const awaited = awaitedOnServer(env, Object.keys(scripts), deadline - CLIENTS_WITHIN);
      const error = yield* awaitDeciders(role, label, isStillActing, deadline, awaited);
      return error === "late" ? holdTimeoutError(role, label) : error;
    },
  };
}

/**
 * Keeps a client's role from completing until the server has completed and the other clients have
 * sent their messages. Only then are its side effects part of a result.
 */
function* holdClient(role: Finishing, label: string): Task<ProtocolError | undefined> {
  const { env, abort } = role;
  const check = (): ProtocolError | "completed" | undefined =>
    abort.failure ??
    serverEnd(env) ??
    (serverState(env) === "stopped" ? serverFailure() : undefined);
  const deadline = simulationDeadline(role);
  // On a server without a single role, a family's first member is the party that the others await.
  if (isServer(env)) return yield* awaitMessages(role, label, deadline);
  const end = yield* waitFor({
    ...abortWatch(abort.waitAt(label)),
    check,
    deadline,
    atDeadline: () => holdTimeoutError(role, label),
    isExternal: true,
  });
  return end === "completed" ? yield* awaitMessages(role, label, deadline) : end;
}

/**
 * Waits until no required message is left to send. Returns an error if the session fails or the
 * deadline passes first.
 * @param awaited on a server, lets stalls and the server's own lateness extend the deadline
 */
function* awaitMessages(
  role: Finishing,
  label: string,
  deadline: number,
  awaited?: AwaitedMessages,
): Task<ProtocolError | undefined> {
  const { env, abort } = role;
  let senders: readonly RoleProgress[] = [];
  const check = (): ProtocolError | "over" | undefined => {
    senders = pendingSenders(role, ledgerViewOf(env, env.script.role));
    if (senders.length === 0) return abort.failure ?? "over";
    // The session also fails if all members have aborted in a role whose abort ends it, or in a
    // family that needs a remaining message.
    const aborted = [...decisiveRoles(role.env), ...receivingFamilies(env, senders)]
      .map((name) =>
        membersOf(env.session.participants, name).map((device) =>
          causalRecords(env).endOf(name, device),
        ),
      )
      .find((members) => members.every((each) => each.abort));
    // If all remaining senders have aborted, and one only forwarded another's abort, the messages
    // will never come. That happens if a family member waited in vain for another member.
    const stranded = senders.every((each) => each.abort)
      ? senders.find((each) => each.abort && abortCauseOf(each.abort)?.isPassedOn)
      : undefined;
    const record = (senders.find(({ hasFailed }) => hasFailed) ?? aborted?.[0] ?? stranded)?.abort;
    return abort.failure ?? (record && errorOfAbortRecord(env, label, record));
  };
  const end = yield* waitPaced({
    ...abort.waitAt(label),
    listen: watchCalls(env),
    check,
    awaited,
    deadline,
    atDeadline: () => holdTimeoutError(role, label),
    kind: "NewEvents",
    need: 0,
    missing: () => [...new Set(senders.map(({ device }) => device))],
  });
  return end === "over" ? undefined : end;
}

/**
 * Returns a subscription to the whole ledger if the protocol has calls or segments, because the
 * remaining steps may be in their sessions.
 */
function watchCalls({ ledger, scripts }: RoleEnv): (wake: () => void) => () => void {
  const isNested =
    protocolFacts(scripts).callees.size > 0 ||
    Object.values(scripts).some(({ streams = [] }) => streams.some(({ isBounded }) => isBounded));
  return (wake) => (isNested ? ledger.subscribe(wake) : () => undefined);
}

/** Returns the epoch at which a simulated role stops waiting, or `Infinity` for a real one. */
function simulationDeadline({ env }: Finishing): number {
  const {
    rule,
    settings: { maxDoubt },
  } = env.hosting;
  if (maxDoubt === undefined) return Infinity;
  return env.time.epoch() + maxDoubt + (rule.decider === "server" ? longestRun(env) : 0);
}

/**
 * Returns the hold (the wait before completing) of a role with something to undo in an optional
 * call. The wait is bounded, so that the caller can continue without a peer that is gone.
 * @param scope the call, if it has a step with an `undo`. With `each`, the collector's own deadline bounds the wait
 */
export function callHold(role: Finishing, scope: Scope | undefined): Hold | undefined {
  if (scope?.isOptional !== true) return undefined;
  const { env, abort } = role;
  const { collectors } = scope;
  const record = ownEnd(env).abort;
  if (record !== undefined)
    return {
      needsRecord: false,
      wait: (label) => settled(abort.failure ?? errorOfAbortRecord(env, label, record)),
    };
  const isCollector = collectors.includes(env.script.role);
  // In a call with `each`, a family member need not delay its completion, because it gets no result
  // from its session.
  if (requiredRoles(env).length === 0 || (collectors.length > 0 && !isCollector)) return undefined;
  return {
    needsRecord: true,
    wait: (label) => (isCollector ? awaitSteps(role, label, Infinity) : awaitCallee(role, label)),
  };
}

/**
 * Keeps a role in an optional call from completing until the other roles' steps are done, for at
 * most the call's own duration.
 */
function* awaitCallee(role: Finishing, label: string): Task<ProtocolError | undefined> {
  const { env } = role;
  const maxWait = Math.max(sessionDuration(env, 0), COMPARE_WITHIN);
  const deadline = env.keepDeadline("hold", env.time.epoch() + maxWait);
  const awaited = awaitedOnServer(env, Object.keys(env.scripts), deadline - maxWait);
  const error = yield* awaitSteps(role, label, deadline, isRequired(role), awaited);
  return error ?? (yield* awaitReceivers(role, label, CALLEE_GRACE));
}

/**
 * Waits until the roles that decide the session's outcome have no steps left.
 * @param areStepsEnough if false, also waits for them to complete. A role that is not a decider
 * needs that, because its own completion would not keep the session
 */
function* awaitSteps(
  role: Finishing,
  label: string,
  deadline: number,
  areStepsEnough = isRequired(role),
  awaited?: AwaitedMessages,
): Task<ProtocolError | undefined> {
  const isStillActing = (each: RoleProgress): boolean =>
    areStepsEnough ? !each.hasNoWorkLeft : each.completion === undefined;
  const error = yield* awaitDeciders(role, label, isStillActing, deadline, awaited);
  return error === "late" ? holdTimeoutError(role, label) : error;
}

/**
 * Waits briefly for peers that only have to receive, so that a cancellation in flight still counts.
 */
function* awaitReceivers(
  role: Finishing,
  label: string,
  epochs: number,
): Task<ProtocolError | undefined> {
  const deadline = role.env.time.epoch() + epochs;
  const error = yield* awaitDeciders(role, label, (each) => !each.hasFinished, deadline);
  return error === "late" ? undefined : error;
}

/**
 * Waits until the session's side effects are known to be kept, or `isAwaited` holds for none of the
 * roles that decide that. Returns the error if the session fails, and `"late"` at the deadline.
 */
function* awaitDeciders(
  role: Finishing,
  label: string,
  isAwaited: (progress: RoleProgress) => boolean,
  deadline: number,
  awaited?: AwaitedMessages,
): Task<ProtocolError | "late" | undefined> {
  const { env, abort } = role;
  let missing: readonly string[] = [];
  const check = (): ProtocolError | "over" | undefined => {
    const { decision, deciders } = sessionDecision(role);
    if (abort.failure !== undefined || decision === "keep") return abort.failure ?? "over";
    const ended =
      deciders.find(({ hasFailed }) => hasFailed) ??
      deciders.find((each) => each.abort !== undefined && !role.records.isLate(each.abort));
    if (ended?.abort !== undefined) return errorOfAbortRecord(role.env, label, ended.abort);
    const outer = abort.caller?.aborts();
    if (outer?.decided === true) return abortedError(outer, placeOf(env, label), []);
    if (decision === "undo") return holdTimeoutError(role, label);
    missing = [...new Set(deciders.filter(isAwaited).map(({ device }) => device))];
    return missing.length === 0 ? "over" : undefined;
  };
  const end = yield* waitPaced({
    ...abort.waitAt(label),
    listen: watchCalls(env),
    check,
    awaited,
    // Stop before the expiry, so that an offline peer that only has to receive cannot turn a
    // finished session into an expired one.
    deadline: Math.min(deadline, (env.session.expires ?? Infinity) - 1),
    atDeadline: () => "late" as const,
    kind: "NewEvents",
    need: 0,
    missing: () => missing,
  });
  return end === "over" ? undefined : end;
}

function holdTimeoutError({ env }: Finishing, label: string): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    reason: env.session.expires === undefined ? "Timeout" : "Expired",
    what: "this role has finished its steps, but no record shows that the other roles have finished theirs",
    todo: checkBeforeRepeat,
    where: placeOf(env, label),
  });
}
