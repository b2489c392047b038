/** Detects that an author's events have arrived out of order. */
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
