/** Puts the events of a session and of its calls in one order. */
import { afterPredecessors } from "../../event/causal-order.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Ledger } from "../../ledger/ledger.ts";

/**
 * By time, but never before an event that the author had seen or written. No event names a parent in another session.
 * Within one epoch a caller's events come first, since those that follow the call also follow their author's end of it.
 */
export function inHistoryOrder(
  ledger: Ledger,
  events: readonly SignedEvent[],
  depthOf: (event: SignedEvent) => number,
): readonly SignedEvent[] {
  const all = new Set(events.map(({ hash }) => hash));
  return afterPredecessors(
    events.toSorted((a, b) => a.epoch - b.epoch || depthOf(a) - depthOf(b)),
    (event) => [...event.parents, previousAmong(ledger, event, all)],
  );
}

/** Skips the author's events in unrelated sessions, as long as their time does not settle the order. */
function previousAmong(ledger: Ledger, event: SignedEvent, all: ReadonlySet<string>): string {
  let hash = event.previous ?? "";
  while (!all.has(hash)) {
    const earlier = ledger.get(hash);
    if (earlier?.epoch !== event.epoch || earlier.session === event.session) return "";
    hash = earlier.previous ?? "";
  }
  return hash;
}
