/** Journals the events that `accept` accepted, so that a check that reads a clock or a database cannot blame their authors on replay. */
import type { Awaitable, Verdict } from "../../../dsl/action.ts";
import { andThen } from "../../task.ts";
import type { Journal } from "./journal.ts";

/** Built-in checks that give the same verdict on every replay, and so need no write to the disk for each event. */
export const pureChecks: WeakSet<object> = new WeakSet();

/** Whether an earlier run accepted the event with this hash. */
export function wasAccepted(journal: Journal, hash: string): boolean {
  return journal.recovered(`accepted ${hash}`) !== undefined;
}

/** Passes the verdict on. It is durable after the journal's next flush. */
export function lastingVerdict(
  journal: Journal,
  hash: string,
  answer: Awaitable<Verdict>,
): Awaitable<Verdict> {
  return andThen(answer, (verdict) => {
    if (verdict.accepted) journal.record(`accepted ${hash}`, "");
    return verdict;
  });
}
