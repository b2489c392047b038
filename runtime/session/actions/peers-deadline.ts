/**
 * Estimates when the peers stop waiting for a role's next message. The estimate gives a prompt its
 * `deadline`, and limits how long a replay may take.
 *
 * Peers do not announce their deadlines. But a peer begins to wait after the last event that it
 * wrote or received, so its deadline follows from its script and the ledger, and is the same after
 * a restart. A peer that was busy or offline began later, and waits longer than the estimate.
 *
 * Terms:
 * - A *date* (`until`) is an absolute deadline.
 * - A *delay* is extra time that a wait inside a call gets from its caller.
 * - An *outage* is a period in which a server did not run its roles. It extends waits.
 */
import { allNodes, bodiesIn, isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type { CallingNode, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { wonStep, messageLabel } from "../../event/race.ts";
import { openedStep } from "../../event/record.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import { latestDate } from "../../interpreter/dates.ts";
import { foldBack, skip, visit } from "../../interpreter/fold.ts";
import type { Cases } from "../../interpreter/fold.ts";
import { remaining } from "../../interpreter/frames.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { turnIn } from "../../interpreter/turns.ts";
import { timesOf } from "../../interpreter/wait-times.ts";
import { calledScripts, nodesWithin } from "../../monitor/local-types.ts";
import { nowOf } from "../../time/time-source.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import { endOf, latenessOf } from "../../wait/watch.ts";
import { awaitedOnServer } from "../role/awaited.ts";
import { nodesOf } from "../role/computed.ts";
import { datedWait, outageOver } from "../role/deadline.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { PromptRequest } from "./asking.ts";

/** A peer's wait, with the nodes that the peer may have performed before it. */
type WaitPath = readonly [wait: ScriptNode, before: ScriptBody];

/** The position of the sending role, from which its peers' deadlines are computed. */
interface SenderPosition extends Pick<PromptRequest, "env"> {
  /** Returns the events that show when the peer finished these calls. */
  readonly eventsIn: (calls: readonly CallingNode[]) => readonly SignedEvent[];
  /** The current loop iteration, on which the length of a wait may depend. */
  readonly turn: number;
  /** The role's interpreter state. Absent during a replay, when the role knows no dates yet. */
  readonly state?: InterpreterState | undefined;
  /**
   * Returns true if the peer still waits for this iteration of the step. Such an event does not
   * mark the start of the peer's wait.
   */
  readonly isAwaited: (label: string, iteration: number) => boolean;
  /** The epoch at which the peer is taken to begin its wait, in place of the ledger's evidence. */
  readonly begunAt?: number;
}

/**
 * Returns the earliest future epoch at which a peer may stop waiting for any message that this role
 * has yet to send, or the session expires. Used during a replay, when the role does not know its
 * next message yet.
 */
export function nextDeadline(env: RoleEnv): number {
  const { ledger, session, script, scripts, device, time } = env;
  const now = nowOf(time);
  const { nodes, writes, looped } = scriptFacts(script);
  const own = ledger.events({ session: session.id, authors: [device.id] });
  const ownLabels = new Set(own.map(({ step }) => labelOf(step)));
  const unsentWrites = writes.filter((node) => !ownLabels.has(node.label) || looped.includes(node));
  const labels = unsentWrites.map(({ label }) => label);
  // The role's position is unknown during a replay, so assume the first iteration, and ignore the
  // events of calls.
  const position = { env, eventsIn: () => [], turn: 0, isAwaited: () => false };
  const ends = Object.values(scripts).flatMap(({ role, steps }) =>
    pathsTo(isWaitFor(labels), steps).map((path) => endOfWait(position, path, role)),
  );
  // A peer may be waiting inside a call, whose session is not known yet. Assume that such a wait
  // begins at this moment.
  const called = nodes.flatMap(({ label = "" }) => Object.values(calledScripts(scripts, label)));
  const inCalls = nodesWithin(called)
    .filter(isEventWait)
    .map((node) => {
      const amounts = amountsOf(node, session, 0);
      // `what` marks a duration that cannot be evaluated here, which sets no limit.
      return "what" in amounts ? Infinity : now + amounts.within;
    });
  return Math.min(...[...ends, ...inCalls, session.expires ?? Infinity].filter((end) => end > now));
}

/**
 * Returns the epoch at which the first peer stops waiting for a prompt's message, or `Infinity` if
 * none waits.
 * @param openedAt an epoch at which the prompt opened although the session had outlived an
 * estimate. That peer was offline or held back, so its wait counts from then. A date does not move,
 * so a wait whose date had passed sets no limit.
 */
export function peersDeadline(request: PromptRequest, openedAt = -Infinity): number {
  const { env, state, watch } = request;
  const labels = nextMessages(state);
  const position: SenderPosition = {
    env,
    eventsIn: () => request.callees().flatMap((id) => env.ledger.events({ session: id })),
    turn: turnIn(state),
    state,
    isAwaited: (label, iteration) =>
      labels.includes(label) && iteration >= iterationOf(state.performed, "write", label),
  };
  const byRole = Object.values(env.scripts).map(({ role, steps }) => {
    const paths = pathsTo(isWaitFor(labels), steps);
    const estimates = paths.map((path) => endOfWait(position, path, role));
    if (estimates.some((end) => end > openedAt)) return estimates;
    return paths
      .filter(([wait]) => !("until" in wait))
      .map((path) => endOfWait({ ...position, begunAt: openedAt }, path, role));
  });
  // At a choice, a peer waits as long as the slowest branch allows.
  const ends = byRole.flatMap((each) => (each.length === 0 ? [] : Math.max(...each)));
  return Math.min(endOf(watch), ...ends);
}

/** Returns the labels of the messages that the role may send next. */
export function nextMessages(state: InterpreterState): readonly string[] {
  return firstWrites(remaining([...state.outer, ...state.frames]));
}

/**
 * Returns the labels that the role may write first in a list of steps. The search does not continue
 * past a call, or into a loop's next iteration.
 */
function firstWrites(body: ScriptBody): readonly string[] {
  const inside = (node: ScriptNode, later: readonly string[]): readonly string[] => {
    const labels = bodiesIn<ScriptNode>(node).flatMap(firstWrites);
    return labels.length > 0 ? labels : later;
  };
  return foldBack<readonly string[]>(body, [], {
    WriteToLedger: ({ label }) => [label],
    Abort: ({ label }) => [label],
    RunSubProtocol: () => [],
    Again: () => [],
    Branch: inside,
    Loop: inside,
    Fork: inside,
    Race: inside,
    AwaitEvent: skip,
    AwaitThreshold: skip,
    Compute: skip,
    GetLedgerState: skip,
    GetCurrentEpoch: skip,
    CheckForEvent: skip,
    WaitEpochs: skip,
    AwaitAbort: skip,
    Return: skip,
  });
}

/**
 * Returns a test for the nodes at which a peer waits, with a timeout, for one of these messages.
 */
function isWaitFor(labels: readonly string[]): (node: ScriptNode) => boolean {
  return (node) =>
    labels.includes(node.label ?? "") && "within" in node && node.instruction !== "WriteToLedger";
}

/**
 * Finds the nodes that satisfy `isWanted` in a peer's steps, each with the nodes that can precede
 * it. `earlier` has the nodes that can precede `body`.
 */
export function pathsTo(
  isWanted: (node: ScriptNode) => boolean,
  body: ScriptBody,
  earlier: ScriptBody = [],
): WaitPath[] {
  const none = (): WaitPath[] => [];
  const inside = (node: ScriptNode, before: ScriptBody): WaitPath[] =>
    bodiesIn<ScriptNode>(node).flatMap((inner) => pathsTo(isWanted, inner, before));
  // An earlier iteration of a loop precedes a wait, but a parallel block does not.
  const parallel = (node: ScriptNode, priorSteps: ScriptBody): WaitPath[] => {
    const blocks = allNodes([node]);
    return inside(node, [...earlier.filter((each) => !blocks.includes(each)), ...priorSteps]);
  };
  const cases: Cases<ScriptBody, WaitPath[]> = {
    Branch: (node, priorSteps) => inside(node, [...earlier, ...priorSteps]),
    Loop: (node, priorSteps) =>
      inside(node, [...earlier, ...allNodes<ScriptNode>([node]), ...priorSteps]),
    Fork: parallel,
    Race: parallel,
    AwaitEvent: none,
    AwaitThreshold: none,
    AwaitAbort: none,
    RunSubProtocol: none,
    WriteToLedger: none,
    Compute: none,
    GetLedgerState: none,
    GetCurrentEpoch: none,
    CheckForEvent: none,
    WaitEpochs: none,
    Again: none,
    Abort: none,
    Return: none,
  };
  return body.flatMap((node, index): WaitPath[] => {
    if (!allNodes([node]).some(isWanted)) return [];
    const priorSteps = allNodes(body.slice(0, index));
    return isWanted(node) ? [[node, [...earlier, ...priorSteps]]] : visit(node, priorSteps, cases);
  });
}

/**
 * Estimates the epoch at which a peer's wait times out, in three steps:
 * 1. The wait starts at the latest event of the steps before it, or at present if there is none,
 *    plus any sleeps since.
 * 2. It ends after its length, or later if the message's author first waits for a date.
 * 3. Outages and stalls (waits for an operator's retry) extend that end.
 *
 * A wait with its own date ends at that date. A wait for an interrupt has no deadline.
 * @param span the length of the wait in epochs, if its node alone does not give it
 */
export function endOfWait(
  { env, eventsIn, turn, state, isAwaited, begunAt }: SenderPosition,
  [wait, before]: WaitPath,
  peer: string,
  span?: number,
): number {
  const { ledger, session, time, call } = env;
  if ("interrupts" in wait) return Infinity;
  if ("until" in wait) return state ? latestDate(wait.until, state) : Infinity;
  const priorSteps = new Set([
    openedStep,
    ...before.map((node) => (isRaceNode(node) ? wonStep(node.label) : node.label)),
  ]);
  const delay = call?.delayAt?.(wait.label ?? "", peer) ?? 0;
  const openings = ledger.events({ session: session.id, step: openedStep });
  const events = ledger.events({ session: session.id }).filter(({ step, iteration, epoch }) => {
    // Count only the call's earliest opening record if the peer's wait includes a delay, because
    // the peer may have entered the call first and begun to wait then.
    if (step === openedStep && delay > 0) return openings.every((each) => each.epoch >= epoch);
    const label = messageLabel(step);
    return priorSteps.has(label) && !isAwaited(label, iteration);
  });
  const calls = before.filter((node) => node.instruction === "RunSubProtocol");
  const called = calls.length > 0 ? eventsIn(calls) : [];
  const seen = [...events, ...called];
  // Cap the time at the present, because an author's clock may be ahead of this device's.
  const lastEventEpoch = Math.min(latestEpoch(seen) ?? Infinity, time.epoch());
  const finishedNodes = [
    ...allNodes<ScriptNode>(before.filter(isRaceNode)),
    ...(called.length > 0 ? calls : []),
  ];
  // A member of a family (a role with several devices) writes its own contribution just before it
  // waits for the others'. That write has the wait's label, and is not an earlier message.
  const earlier = before.at(-1)?.label === wait.label ? before.slice(0, -1) : before;
  const past = { env, turn, state, peer, events: seen, lastEventEpoch, finishedNodes };
  const { start, sleeps } =
    begunAt === undefined
      ? lastMessageEnd(past, withoutOtherBranches(earlier, events))
      : { start: begunAt, sleeps: [] };
  const timeout = totalWaitEpochs([wait], env, turn);
  const length = span ?? delay + timeout;
  const deadline = Math.max(
    afterWaits({ env, turn, state }, start, sleeps) + length,
    endAfterAuthorsDates({ env, state }, wait, peer, { timeout, delay }),
  );
  // Stalls and outages extend the deadline only if they come after `since`. A date does not move,
  // so with dates only the last `length` epochs count, as in the peer's own `deadlineFor`: an
  // outage on Monday must not extend a wait that ends an hour after Friday noon. Without dates,
  // count from `start`, because a stall also extends the sleeps before the wait.
  const since = state?.script.dates ? deadline - length : start;
  const author = "from" in wait ? (wait.from ?? peer) : peer;
  const awaited = awaitedOnServer(env, [peer, author], since, [wait.label ?? ""]);
  const timing = { deadline, awaited, backlog: env.backlog };
  // If the peer has skipped an optional message, its start is only an estimate, because the ledger
  // does not show which outages extended the skipped wait. If this server runs the peer's wait, its
  // outage tracker has the exact deadline.
  const outageTracker =
    begunAt === undefined && start > lastEventEpoch ? latenessOf(timing) : undefined;
  return outageTracker?.endOfWait(session.id, wait.label ?? "") ?? endOf(timing);
}

/**
 * Returns the epoch until which a peer must wait because the message's author first waits for a
 * date. A missing date counts as epoch 0.
 *
 * For example, the author sleeps until noon and then sends a message with a timeout of 10 minutes.
 * A peer that begins to wait at 9:00 times out at 12:10, and not at 9:10. The same holds if the
 * author sleeps in a calling session, and the message is in the call that follows.
 * @param timeout the wait's length according to its own script
 * @param delay the extra time that the wait gets from its callers
 */
function endAfterAuthorsDates(
  { env, state }: Pick<SenderPosition, "env" | "state">,
  wait: ScriptNode,
  peer: string,
  { timeout, delay }: { readonly timeout: number; readonly delay: number },
): number {
  const endInThisSession = (state && timesOf(wait, state, timeout).notBefore?.()) ?? 0;
  const authorEntersCall = env.call?.afterDatesAt?.(wait.label ?? "", peer) ?? 0;
  return Math.max(endInThisSession + delay, authorEntersCall + timeout);
}

/**
 * Removes the nodes of branches that were not taken: those that have messages, none of which is
 * among these events.
 */
export function withoutOtherBranches(
  nodes: ScriptBody,
  events: readonly SignedEvent[],
): ScriptBody {
  const labels = new Set(events.map(({ step }) => messageLabel(step)));
  const others = nodes
    .flatMap((node) => (node.instruction === "Branch" ? bodiesIn<ScriptNode>(node) : []))
    .map((body) => allNodes<ScriptNode>(body))
    .filter((body) => body.some((node) => "event" in node))
    .filter((body) => !body.some(({ label = "" }) => labels.has(label)));
  return nodes.filter((node) => !others.some((body) => body.includes(node)));
}

/** The evidence of how far a peer had come before its wait. */
interface PeerProgress extends Pick<SenderPosition, "env" | "turn" | "state"> {
  readonly peer: string;
  /** The epoch of the latest event that the peer wrote or received before its wait. */
  readonly lastEventEpoch: number;
  /** The events that the peer wrote or received before its wait. */
  readonly events: readonly SignedEvent[];
  /**
   * The earlier races, with their steps, and the earlier calls whose events are known. Like a
   * message, each has ended by `lastEventEpoch`, so the sleeps before it must not be added again.
   */
  readonly finishedNodes: ScriptBody;
}

/**
 * Returns the epoch at which the peer finished its last message among these nodes (`start`), and
 * the sleeps that follow that message. Normally `start` is `lastEventEpoch`. But if an optional
 * step timed out, no event shows that, so `start` is that step's deadline.
 */
function lastMessageEnd(
  past: PeerProgress,
  nodes: ScriptBody,
): { start: number; sleeps: ScriptBody } {
  const { env, state, peer, events, lastEventEpoch, finishedNodes } = past;
  const index = nodes.findLastIndex((node) => "event" in node || finishedNodes.includes(node));
  const sleeps = nodes.slice(index + 1).filter((node) => "epochs" in node);
  const node = nodes[index];
  if (node === undefined || !(isEventWait(node) || isEventWrite(node)) || !node.onTimeout)
    return { start: lastEventEpoch, sleeps };
  const { label } = node;
  // The step began after the events of the other steps. Its own earlier ones are of past iterations.
  const others = events.filter(({ step }) => messageLabel(step) !== label);
  const begunAt = Math.min(lastEventEpoch, latestEpoch(others) ?? lastEventEpoch);
  const arrived = events.filter(
    ({ step, epoch }) => messageLabel(step) === label && epoch >= begunAt,
  );
  const isWaitedOut = isEventWait(node) || nodesOf(env.script, label).some(isEventWait);
  if (!isWaitedOut || arrived.length >= eventsNeeded(node, past))
    return { start: lastEventEpoch, sleeps };
  // A member of a family writes its contribution just before it waits for the others'.
  const earlier = nodes.slice(0, nodes[index - 1]?.label === label ? index - 1 : index);
  const before = lastMessageEnd({ ...past, events: others, lastEventEpoch: begunAt }, earlier);
  const since = afterWaits(past, before.start, before.sleeps);
  const deadline = afterWaits(past, since, [node]);
  const now = env.time.epoch();
  if (deadline > now) return { start: lastEventEpoch, sleeps };
  const roles = isEventWait(node) ? [peer, node.from] : [peer];
  const awaitedSince = (from: number): AwaitedMessages | undefined =>
    awaitedOnServer(env, roles, from, [label]);
  const date = node.until === undefined || !state ? undefined : latestDate(node.until, state);
  const wait =
    date === undefined
      ? { deadline, awaited: awaitedSince(since) }
      : datedWait(date, Math.min(since, outageOver(env, date, since) ?? since), awaitedSince);
  const end = endOf({ ...wait, backlog: env.backlog });
  return { start: Math.max(lastEventEpoch, Math.min(now, end)), sleeps };
}

/** Returns the number of events that end a step before its deadline. */
function eventsNeeded(node: ScriptNode, { env, turn }: PeerProgress): number {
  const amounts = amountsOf(node, env.session, turn);
  return node.instruction !== "AwaitThreshold" || "what" in amounts ? 1 : amounts.atLeast;
}

function latestEpoch(events: readonly SignedEvent[]): number | undefined {
  return events.length === 0
    ? undefined
    : events.reduce((last, { epoch }) => Math.max(last, epoch), 0);
}

/** Returns the epoch at which a peer that begins at `start` has waited out these nodes. */
function afterWaits(
  { env, turn, state }: Pick<SenderPosition, "env" | "turn" | "state">,
  start: number,
  nodes: ScriptBody,
): number {
  return nodes.reduce(
    (at, node) =>
      "until" in node && state
        ? Math.max(at, latestDate(node.until, state))
        : at + totalWaitEpochs([node], env, turn),
    start,
  );
}

/**
 * Returns the total epochs of these nodes' timeouts and sleeps. A node with an invalid duration
 * adds nothing.
 */
export function totalWaitEpochs(nodes: ScriptBody, { session }: RoleEnv, turn: number): number {
  return nodes.reduce((span, node) => {
    const amounts = amountsOf(node, session, turn);
    return "what" in amounts ? span : span + amounts.within + amounts.epochs;
  }, 0);
}
