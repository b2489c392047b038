/** Deadlines that a restart does not begin again. */
import { drive } from "../../task.ts";
import type { Journal } from "./journal.ts";

/** Returns the deadline of the named wait: `proposed`, unless an earlier run of the role had one that is not to be replaced. */
export type KeepDeadline = (name: string, proposed: number, mode?: "replace") => number;

export function journalledDeadlines(journal: Journal, session: string): KeepDeadline {
  return (name, proposed, mode) => {
    const key = `deadline ${session} ${name}`;
    const earlier = journal.recovered(key);
    if (earlier !== undefined && mode !== "replace") return Number(earlier);
    journal.record(key, String(proposed));
    // If this fails, so does the role's next flush.
    drive(journal.flush()).catch(() => undefined);
    return proposed;
  };
}
