/** A receipt's `doubts`, for display. Their stored wording cannot change, because every release verifies it. */
import type { Receipt } from "./receipt.ts";

export function warningsOf({ history, doubts, unproved }: Receipt): readonly string[] {
  const risk =
    unproved.length === 0 ? "" : `, so anybody could have signed as ${unproved.join(", ")}`;
  const unvoted = history
    .filter(({ height, votedBy }) => height > 0 && votedBy.length === 0)
    .map(({ says }) => `the receipt has no votes for the change "${says}"${risk}`);
  // `doubts` begins with one entry for each of these changes.
  return [...unvoted, ...doubts.slice(unvoted.length)];
}
