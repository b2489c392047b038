/** Puts the events of a session and of its calls in one order. */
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
  const unvisited = new Map(events.map((event) => [event.hash, event]));
  const all = new Set(unvisited.keys());
  const earlierThan = (event: SignedEvent): SignedEvent | undefined => {
    const hashes = [...event.parents, previousAmong(ledger, event, all)];
    return unvisited.get(hashes.find((hash) => unvisited.has(hash)) ?? "");
  };
  const ordered: SignedEvent[] = [];
  for (const first of events.toSorted((a, b) => a.epoch - b.epoch || depthOf(a) - depthOf(b))) {
    const path = unvisited.delete(first.hash) ? [first] : [];
    for (let event = path.at(-1); event !== undefined; event = path.at(-1)) {
      const earlier = earlierThan(event);
      if (earlier === undefined) ordered.push(...path.splice(-1));
      else if (unvisited.delete(earlier.hash)) path.push(earlier);
    }
  }
  return ordered;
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
