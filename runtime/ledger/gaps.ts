/**
 * Detects that this replica lacks some of an author's recent events. Each event names its author's
 * previous one by hash, so an event that arrives out of order reveals the gap. A caller whose
 * lookup on the ledger finds nothing can then wait for replication and try again.
 */
import type { Ledger } from "./ledger.ts";

/**
 * Whether one of the author's latest events names a predecessor that has not arrived. Older gaps do not count: after a
 * restore from a backup, one can stay for good.
 *
 * @param epochs how far to look back from the author's newest event, by the author's clock
 */
export function hasRecentGap(ledger: Ledger, author: string, epochs: number): boolean {
  const ends = ledger.ends(author).flatMap((hash) => ledger.get(hash) ?? []);
  const since = ends.reduce((newest, { epoch }) => Math.max(newest, epoch), 0) - epochs;
  const recent = new Set(ends);
  for (const { epoch, previous } of recent) {
    if (epoch < since || previous === undefined) continue;
    if (ledger.lacks?.(previous) === true) return true;
    const before = ledger.get(previous);
    if (before !== undefined) recent.add(before);
  }
  return false;
}
