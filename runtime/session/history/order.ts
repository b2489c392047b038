/** Puts the events of a session and of its calls in one order. */
import { afterPredecessors } from "../../event/causal-order.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Ledger } from "../../ledger/ledger.ts";

/**
 * Sorts events by time, but never before an event that their author had seen or written. An event's
 * parents are all in its own session, so they do not order a call against its caller. Within one
 * epoch, a caller's events come first by default. Those written after the call still follow it,
 * because each follows its author's previous event.
 * @param depthOf returns how deeply the event's session is nested in calls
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

/**
 * Returns the hash of the author's previous event among `all`, or `""` if none is found. The search
 * skips the events of unrelated sessions only within the same epoch, where time does not settle the
 * order.
 */
function previousAmong(ledger: Ledger, event: SignedEvent, all: ReadonlySet<string>): string {
  let hash = event.previous ?? "";
  while (!all.has(hash)) {
    const earlier = ledger.get(hash);
    if (earlier?.epoch !== event.epoch || earlier.session === event.session) return "";
    hash = earlier.previous ?? "";
  }
  return hash;
}
