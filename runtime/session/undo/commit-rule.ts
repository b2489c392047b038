/**
 * Decides from the ledger which commit points have taken effect, and whether another may follow. A
 * commit point is a message after which earlier side effects are never undone, so a failed role
 * must know all of them before it undoes. For example, a bank charges a card, sends `Paid` and then
 * fails. The shop's commit point `Invoice` may be in flight, so the bank cannot refund until it has
 * the invoice or the shop's end record. `docs/internals/outcomes.md` states the rule.
 */
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { CONTINUED } from "../../event/continued.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { openedStep, recordStep } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { fold, skip } from "../../interpreter/fold.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import { hasCommitPoint } from "../../monitor/local-types.ts";
import { isServer, serverEnd, serverRoles } from "../finish/server-rule.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * A message with `commits`, after which earlier side effects are never undone, as one role sees it.
 * It is journalled, because a restart may not have the scripts.
 */
export interface CommitPoint {
  readonly label: string;
  /** The role that sends it, as named in the outermost session. */
  readonly role: string;
  readonly device: string;
  /**
   * True if the commit point is a single event: outside loops and calls, and not one for each
   * member of a family.
   */
  readonly isSingle: boolean;
  /** True if the commit point may be in a call, or in a segment of a stream. */
  readonly isNested: boolean;
  /**
   * The labels of the messages that this device's role must send before the commit point can be
   * sent.
   */
  readonly needs: readonly string[];
}

/** The parts of a role's environment that are needed to judge commit points. */
export type CommitEnv = Pick<RoleEnv, "ledger" | "session" | "hosting" | "device" | "past">;

/**
 * The number of epochs by which a device's clock may be behind the session opener's. It bounds the
 * search back through an author's events.
 */
const MAX_SKEW = 3600;

/** Lists the commit points of all roles' scripts, including those in calls. */
export function commitPointsOf({ scripts, session, script: own }: RoleEnv): readonly CommitPoint[] {
  if (!Object.values(scripts).some(hasCommitPoint)) return [];
  return Object.values(scripts).flatMap(({ role, steps, streams }) =>
    steps.flatMap((node, at) =>
      pointsIn([node], true, streams !== undefined).map(({ label, isSingle, isNested }) => ({
        label,
        role,
        device: membersOf(session.participants, role).join(),
        isSingle,
        isNested,
        needs: requiredMessagesFrom(own.role, steps.slice(0, at)),
      })),
    ),
  );
}

type Points = readonly Pick<CommitPoint, "label" | "isSingle" | "isNested">[];

/**
 * Lists the commit points in a body. `isSingle` and `isNested` describe the body's own position, as
 * in `CommitPoint`.
 */
function pointsIn(body: ScriptBody, isSingle: boolean, isNested: boolean): Points {
  const inside = (node: ScriptNode, points: Points): Points => [
    ...points,
    ...pointsIn(bodiesIn<ScriptNode>(node).flat(), isSingle, isNested),
  ];
  return fold<Points>(body, [], {
    WriteToLedger: ({ label, commits, toEach }, points) =>
      commits
        ? [...points, { label, isSingle: isSingle && toEach === undefined, isNested }]
        : points,
    RunSubProtocol: ({ script }, points) => [...points, ...pointsIn(script.steps, false, true)],
    Loop: ({ steps }, points) => [...points, ...pointsIn(steps, false, isNested)],
    Branch: inside,
    Fork: inside,
    Race: inside,
    AwaitEvent: skip,
    AwaitThreshold: skip,
    Compute: skip,
    GetLedgerState: skip,
    GetCurrentEpoch: skip,
    CheckForEvent: skip,
    WaitEpochs: skip,
    Again: skip,
    Abort: skip,
    AwaitAbort: skip,
    Return: skip,
  });
}

/**
 * Returns the labels of the messages from `role` that these steps always wait for. It looks no
 * further than the first loop, because that may be a stream, whose later messages are in other
 * sessions.
 */
function requiredMessagesFrom(role: string, body: ScriptBody): readonly string[] {
  const end = body.findIndex((node) =>
    allNodes([node]).some((each) => each.instruction === "Loop"),
  );
  return body
    .slice(0, end < 0 ? undefined : end)
    .flatMap((node) =>
      node.instruction === "AwaitEvent" &&
      node.from === role &&
      (node.onTimeout ?? node.only) === undefined
        ? node.label
        : [],
    );
}

/**
 * Checks whether a commit point has taken effect. If the server has a role, a client's commit point
 * does so only once the server has received it, which a later event of the server proves. Any other
 * does so at once. Use this only until the server's final record, which lists the effective commit
 * points, has arrived.
 */
export function isBinding(env: CommitEnv, commit: SignedEvent): boolean {
  const { ledger, hosting, past } = env;
  const { server = "" } = hosting.rule;
  if (isServer(env) || commit.author === server || serverEnd(env) === "completed") return true;
  // The stream segment has been dropped with the server's events that would prove receipt, so
  // assume it.
  if (ledger.hasExpired?.(commit.session) === true) return true;
  const reply = ledger
    .events({ session: commit.session, authors: [server] })
    .findLast((event) => recordStep(event.step)?.kind !== "aborted" && past.isComplete(event));
  return reply !== undefined && past.isBefore(commit.hash, reply.hash);
}

/** Returns the abort record of one of the server's roles, if there is one. */
export function serverAbort(env: CommitEnv): SignedEvent | undefined {
  const { server = "" } = env.hosting.rule;
  return serverRoles(env).flatMap((role) => causalRecords(env).endOf(role, server).abort ?? [])[0];
}

/**
 * Returns the devices that a stopped role must still hear from before it can undo, because they may
 * yet reveal a commit point.
 */
export function awaitedCommitters(
  env: CommitEnv,
  role: string,
  points: readonly CommitPoint[],
): readonly string[] {
  const { server = "" } = env.hosting.rule;
  const open = points.filter((point) => !isSettled(env, point));
  if (open.length === 0) return [];
  // Until a server with a role completes, it alone decides which commit points take effect. Where
  // no server has a role, `serverEnd` is always "completed".
  if (serverEnd(env) !== "completed") return isServer(env) || serverAbort(env) ? [] : [server];
  const awaited = open.filter((point) => point.role !== role && !hasSenderEnded(env, point));
  return [...new Set(awaited.map(({ device }) => device))];
}

/**
 * Checks whether a commit point needs no more waiting: it is a single event that has taken effect,
 * or it can never be sent.
 */
function isSettled(env: CommitEnv, { label, device, isSingle, needs }: CommitPoint): boolean {
  if (needs.some((step) => messagesOf(env, env.device.id, step).length === 0)) return true;
  return isSingle && messagesOf(env, device, label).some((commit) => isBinding(env, commit));
}

/**
 * Checks whether a commit point's sender is past its last step, and any commit point that it wrote
 * has arrived.
 */
function hasSenderEnded(env: CommitEnv, { role, device, isNested }: CommitPoint): boolean {
  const end = causalRecords(env).endOf(role, device).afterLastStep;
  return end !== undefined && (!isNested || hasEarlierEvents(env, end));
}

/**
 * Checks that the events before an end record have arrived, because the record can overtake its
 * author's events in nested sessions. It follows the author's hash chain back to the session's
 * start. In a stream it stops at the last change of segment (`CONTINUED`), because older segments
 * may be permanently gone.
 */
function hasEarlierEvents({ ledger, session, past }: CommitEnv, end: SignedEvent): boolean {
  const [{ epoch: start } = end] = ledger.events({ session: session.id, step: openedStep });
  let event = end;
  while (event.previous !== undefined && event.epoch >= start - MAX_SKEW) {
    if (event.type === CONTINUED) return past.isComplete(event);
    const before = ledger.get(event.previous);
    if (before === undefined) return ledger.lacks?.(event.previous) !== true;
    event = before;
  }
  return true;
}

/** Returns an author's events of a step whose causal past has arrived. */
function messagesOf(
  { ledger, session, past }: CommitEnv,
  author: string,
  step: string,
): readonly SignedEvent[] {
  return ledger
    .events({ session: session.id, step, authors: [author] })
    .filter((event) => past.isComplete(event));
}
