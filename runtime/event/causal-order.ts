/** A topological sort of events that stays close to a preferred order. */
import type { SignedEvent } from "./envelope.ts";

/**
 * Keeps the order of `preferred`, but moves each event's predecessors in front of it. Receipts
 * depend on the exact result.
 * @param predecessorsOf returns the hashes of an event's predecessors. Hashes of events outside the
 * list are ignored
 */
export function afterPredecessors(
  preferred: readonly SignedEvent[],
  predecessorsOf: (event: SignedEvent) => readonly string[],
): readonly SignedEvent[] {
  const unvisited = new Map(preferred.map((event) => [event.hash, event]));
  const ordered: SignedEvent[] = [];
  for (const first of preferred) {
    const path = unvisited.delete(first.hash) ? [first] : [];
    for (let event = path.at(-1); event !== undefined; event = path.at(-1)) {
      const earlier = unvisited.get(
        predecessorsOf(event).find((hash) => unvisited.has(hash)) ?? "",
      );
      if (earlier === undefined) ordered.push(...path.splice(-1));
      else if (unvisited.delete(earlier.hash)) path.push(earlier);
    }
  }
  return ordered;
}
