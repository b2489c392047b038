/**
 * Finds the deadlines of later steps that also limit a prompt (a step that a person answers), so
 * that the deadline shown to the person is not too late. If A's prompt leads to a message to B, and
 * C waits for B's next message, C can time out before B does, and so end the session.
 *
 * A *stop* is the first required step that a role cannot pass while the prompt is unanswered. On
 * its path there, the role may wait in vain for optional messages, its `omitted` waits. A *date*
 * (`until`) is an absolute deadline. A *call* runs another choreography as a nested session. A
 * step's *path* is the labels of the calls around it and its own label, joined by spaces.
 */
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { CallingNode, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { messageLabel, wonStep } from "../../event/race.ts";
import { delaysOf, usesParams } from "../../interpreter/amount.ts";
import { datesIn } from "../../interpreter/dates.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { turnIn } from "../../interpreter/turns.ts";
import { nowOf } from "../../time/time-source.ts";
import { calleesOf } from "../role/callees.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { pathOf, stopsWithout } from "./blocked-roles.ts";
import type { Place, Stop } from "./blocked-roles.ts";
import { endOfWait, pathsTo, totalWaitEpochs, withoutOtherBranches } from "./peers-deadline.ts";

/**
 * Returns the epochs at which the roles that wait for a later step time out, in this session and in
 * its callers.
 * @param unsent the paths of the messages that the prompt leads to
 */
export function laterDeadlines(
  env: RoleEnv,
  state: InterpreterState,
  unsent: readonly string[],
): readonly number[] {
  const { session, scripts, call, time } = env;
  // The waits for the prompt's own message are left to `peersDeadline`.
  const isBeyondNextMessage = ({ node, calls }: Stop): boolean =>
    !unsent.some((path) => path.split(" ")[0] === (calls[0] ?? node).label);
  const ends = [...stopsWithout(unsent, scripts)].flatMap(([role, stops]) => {
    // Ignore a family (a role with several devices), because the session can continue after one
    // member has timed out.
    if (typeof session.participants[role] !== "string") return [];
    const latest = new Map<unknown, number>();
    for (const stop of stops) {
      const end = isBeyondNextMessage(stop) ? timeoutAtStop(env, state, stop, role) : Infinity;
      // At a choice, a peer waits as long as the slowest branch allows.
      const wait = stop.choice ?? stop;
      latest.set(wait, Math.max(end, latest.get(wait) ?? end));
    }
    return [...latest.values()];
  });
  // Ignore an estimate in the past. The session is still running, so that role must have been
  // offline and begun to wait later.
  const ahead = ends.filter((end) => end > nowOf(time));
  if (call?.from === undefined) return ahead;
  const { from } = call;
  const paths = unsent.map((path) => `${from.label} ${path}`);
  return [...ahead, ...laterDeadlines(from.env, from.state, paths)];
}

/**
 * Estimates the epoch at which a role times out at its stop: the time of its last event, plus its
 * sleeps, its `omitted` waits and the stop's own timeout. Returns `Infinity` if that is unknown, or
 * would not end the session.
 */
function timeoutAtStop(env: RoleEnv, state: InterpreterState, stop: Stop, role: string): number {
  const { node, calls, omitted } = stop;
  const turn = turnIn(state);
  // The session can continue after an optional call or one member's call has timed out.
  if (calls.some(({ onAbort, each }) => (onAbort ?? each) !== undefined)) return Infinity;
  // A deadline that depends on a call's params is unknown here, because only the call's roles know
  // them.
  if (calls.some(({ script }) => usesParams(script))) return Infinity;
  if ([...omitted, stop].some((each) => hasUnknownEnd(each, each === stop && calls.length === 0)))
    return Infinity;
  const [path] = pathsTo((each) => each === (calls[0] ?? node), env.scripts[role]?.steps ?? []);
  if (path === undefined) return Infinity;
  // Leave out the omitted waits, because `totalWait` counts their time.
  const before = path[1].filter((each) => !omitted.some((wait) => wait.node === each));
  if (!hasReachedStop(env, stop, before)) return Infinity;
  const totalWait = [...omitted, stop].reduce(
    (sum, each) => sum + waitLengthAt(env, turn, each, role),
    0,
  );
  const eventsIn = (precedingNodes: readonly CallingNode[]): readonly SignedEvent[] =>
    precedingNodes.flatMap((each) => messagesIn(env, each));
  return endOfWait(
    { env, turn, state, eventsIn, isAwaited: () => false },
    [path[0], before],
    role,
    totalWait,
  );
}

/**
 * Checks whether a wait's end cannot be estimated. An interrupt has no deadline, and a wait that
 * depends on a date needs that date's value.
 * @param isEvaluated true if `endOfWait` evaluates this wait's own date
 */
function hasUnknownEnd({ node, calls }: Place, isEvaluated: boolean): boolean {
  const delays = [node, ...calls].flatMap((each) =>
    Object.values("delays" in each ? each.delays : {}),
  );
  const isDated = "until" in node || ("delay" in node && datesIn(node.delay).length > 0);
  return "interrupts" in node || delays.flatMap(datesIn).length > 0 || (isDated && !isEvaluated);
}

/**
 * Checks that the ledger shows that the role has reached its stop, or has only sleeps left before
 * it. Otherwise the start of its wait is unknown.
 * @param before the nodes that can precede the stop in the role's own script, or precede the
 * outermost call around it
 */
function hasReachedStop(env: RoleEnv, { node, calls, choice }: Stop, before: ScriptBody): boolean {
  // A race counts as one step, which the record of its winner shows to be done.
  const nodesInRaces = new Set(
    before.filter(isRaceNode).flatMap((race) => allNodes<ScriptNode>([race]).slice(1)),
  );
  const precedingNodes = [...before.filter((each) => !nodesInRaces.has(each)), ...calls];
  const events = [
    ...env.ledger.events({ session: env.session.id }),
    ...precedingNodes.flatMap((each) => ("script" in each ? messagesIn(env, each) : [])),
  ];
  const labels = new Set(events.map(({ step }) => messageLabel(step)));
  const steps = precedingNodes.flatMap((each) =>
    "script" in each ? allNodes(each.script.steps) : each,
  );
  const taken = withoutOtherBranches(steps, events);
  const lastRecorded = taken.findLastIndex((each) =>
    isRaceNode(each) ? labels.has(wonStep(each.label)) : "event" in each && labels.has(each.label),
  );
  // Sleeps (`epochs`) in `before` do not count, because `endOfWait` adds their length. It does not
  // add those inside a call.
  const takesTime = (each: ScriptNode): boolean =>
    "epochs" in each
      ? !before.includes(each)
      : "event" in each || isRaceNode(each) || ["Compute", "Branch"].includes(each.instruction);
  // Find the first step that takes time after the last one that the ledger shows.
  const next = taken.slice(lastRecorded + 1).find(takesTime);
  // A role that waits to learn another role's choice (`from`) is already waiting for the first
  // messages of its branches.
  return next === undefined || next === node || (next === choice && "from" in next);
}

/**
 * Returns the length, in epochs, of a role's wait at a stop or an omitted message. Each enclosing
 * call can add a delay, because its roles enter it at different times. At a race, the slowest block
 * counts, and the result is `Infinity` if the race lists no block's duration.
 */
function waitLengthAt(env: RoleEnv, turn: number, { node, calls }: Place, role: string): number {
  const { session, call } = env;
  const delayOf = (...block: readonly string[]): number => {
    const pathFrom = (depth: number): string =>
      [pathOf({ node, calls: calls.slice(depth) }), ...block].join(" ");
    return calls.reduce(
      (sum, { delays = {} }, depth) =>
        sum + (delaysOf(delays, session, turn).get(pathFrom(depth + 1)) ?? 0),
      call?.delayAt?.(pathFrom(0), role) ?? 0,
    );
  };
  if (!isRaceNode(node)) return totalWaitEpochs([node], env, turn) + delayOf();
  const spans = delaysOf(node.delays ?? {}, session, turn);
  return spans.size === 0
    ? Infinity
    : Math.max(...Array.from(spans, ([block, totalWait]) => totalWait + delayOf(block)));
}

/**
 * Returns the messages that a role has sent or received in a call. Returns none if the ledger has
 * no `state` that lists its sessions.
 */
function messagesIn(env: RoleEnv, { label, script }: CallingNode): readonly SignedEvent[] {
  const labels = new Set(scriptFacts(script).nodes.map((node) => node.label));
  return ("state" in env.ledger ? calleesOf(env.ledger, env.session.id, label) : [])
    .flatMap((callee) => env.ledger.events({ session: callee.session.id }))
    .filter(({ step }) => labels.has(messageLabel(step)));
}
