/**
 * Adds warnings (`doubts`) to a receipt that covers only part of a run. A long loop continues in
 * segments, and a call belongs to its caller. Each of those is a session of its own, so leaving it
 * out makes no gap in the causal graph. Receipts of earlier releases lack these warnings and must
 * still verify, so they are added only when a receipt is checked.
 */
import { CONTINUED } from "../event/continued.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { printable } from "../event/show.ts";
import type { Receipt } from "./receipt.ts";
import { openedBy } from "./sessions.ts";

/**
 * Returns the receipt with a warning for each session before, after or around it that it lacks.
 * @param events the signed events of the receipt's proof
 */
export function withExtent(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  const doubts = [...doubtsOnCaller(receipt, events), ...doubtsOnLaterSegments(receipt, events)];
  return { ...receipt, doubts: [...new Set([...receipt.doubts, ...doubts.map(printable)])] };
}

function doubtsOnCaller(
  { session, calledBy }: Receipt,
  events: readonly SignedEvent[],
): readonly string[] {
  if (calledBy === undefined) return [];
  const { segment } = openedBy(events).find(({ id }) => id === session) ?? {};
  return [
    segment === undefined
      ? `the receipt covers only a call, and does not show that session ${calledBy} made it or how that session ended`
      : `the receipt covers only one segment of the loop ${segment.loop}, and lacks the earlier messages and the outcome of session ${calledBy}`,
  ];
}

function doubtsOnLaterSegments(
  { calls }: Receipt,
  events: readonly SignedEvent[],
): readonly string[] {
  const paths = new Map(calls?.map(({ session, step }) => [session, `${step}.`]));
  return events.flatMap(({ type, session, step }) => {
    if (type !== CONTINUED) return [];
    const loop = (paths.get(session) ?? "") + step.slice(step.lastIndexOf(".") + 1);
    return `the receipt lacks the later iterations of the loop ${loop}, and every message after that loop`;
  });
}
