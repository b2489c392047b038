/** Finds the sessions of a receipt: its own session, and that session's calls to any depth. */
import { afterPredecessors } from "../event/causal-order.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { openedStep, readRecord } from "../event/record.ts";
import { callSiteOf } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import { getOrMake } from "../get-or-make.ts";

/** A session as its opening record describes it. Its id is the hash of that description. */
export interface OpenedSession extends Omit<Session, "account" | "origin"> {
  /**
   * The parent session, step and iteration that called this session. `undefined` unless it is a
   * call.
   */
  readonly site: ReturnType<typeof callSiteOf>;
  /** The devices that have signed the session's opening record. */
  readonly openers: readonly string[];
}

export interface SessionInTree extends OpenedSession {
  /** The labels of the calls that lead from the root session to this one. */
  readonly path: readonly string[];
}

/** The sessions that these events open, in the order of their first records. */
export function openedBy(events: readonly SignedEvent[]): readonly OpenedSession[] {
  const sessions = new Map<string, OpenedSession & { readonly openers: string[] }>();
  for (const event of events) {
    const record = event.step === openedStep ? readRecord(event) : undefined;
    if (record?.kind !== "opened") continue;
    const { session, origin } = record;
    const make = () => ({ ...session, site: callSiteOf(origin), openers: [] });
    getOrMake(sessions, session.id, make).openers.push(event.author);
  }
  return [...sessions.values()];
}

/**
 * Returns the root, followed by the sessions that it calls, directly or not. Segments, the nested
 * sessions in which an unbounded loop runs, are left out.
 */
export function treeOf(
  root: OpenedSession,
  all: readonly OpenedSession[],
): readonly SessionInTree[] {
  const byCaller = new Map<string, OpenedSession[]>();
  for (const session of all)
    if (session.site !== undefined && session.segment === undefined)
      getOrMake(byCaller, session.site.parent, () => []).push(session);
  const tree: SessionInTree[] = [{ ...root, path: [] }];
  for (const caller of tree)
    for (const callee of byCaller.get(caller.id) ?? [])
      if (isCalledBy(caller, callee))
        tree.push({ ...callee, path: [...caller.path, callee.site?.label ?? ""] });
  return tree;
}

/**
 * Whether a call is genuine: a participant of the caller opened it, and all its participants are
 * the caller's. Any member of the account could sign a session that merely names another as its
 * caller.
 */
function isCalledBy(caller: OpenedSession, { participants, openers }: OpenedSession): boolean {
  const players = new Set(Object.values(caller.participants).flat());
  const isPlayer = (device: string): boolean => players.has(device);
  return openers.some(isPlayer) && Object.values(participants).flat().every(isPlayer);
}

/**
 * Sorts the events of several sessions by epoch, but puts none before its parents or its author's
 * previous event, which may be in another session. This order is part of the receipt format.
 */
export function inCausalOrder(
  events: readonly SignedEvent[],
  tree: readonly SessionInTree[],
): readonly SignedEvent[] {
  const depths = new Map(tree.map(({ id, path }) => [id, path.length]));
  const depthOf = ({ session }: SignedEvent): number => depths.get(session) ?? 0;
  return afterPredecessors(
    events.toSorted(
      (a, b) => a.epoch - b.epoch || depthOf(a) - depthOf(b) || (a.hash < b.hash ? -1 : 1),
    ),
    ({ parents, previous }) => [...parents, previous ?? ""],
  );
}
