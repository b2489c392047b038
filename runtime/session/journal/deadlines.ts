/** Journals deadlines, so that a restart does not reset them. */
import { drive } from "../../task.ts";
import type { Journal } from "./journal.ts";

/**
 * Returns the deadline of the named wait: the one that an earlier run journalled, or else
 * `proposed`. With `"replace"`, it always takes `proposed`.
 */
export type KeepDeadline = (name: string, proposed: number, mode?: "replace") => number;

export function journalledDeadlines(journal: Journal, session: string): KeepDeadline {
  return (name, proposed, mode) => {
    const key = `deadline ${session} ${name}`;
    const earlier = journal.recovered(key);
    if (earlier !== undefined && mode !== "replace") return Number(earlier);
    journal.record(key, String(proposed));
    // A failure can be ignored here, because the role's next flush fails too.
    drive(journal.flush()).catch(() => undefined);
    return proposed;
  };
}
