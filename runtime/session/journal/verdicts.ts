/** Journals the events that `accept` accepted, so that a check that reads a clock or a database cannot blame their authors on replay. */
import { accepted } from "../../../dsl/action.ts";
import type { Awaitable, Verdict } from "../../../dsl/action.ts";
import { andThen } from "../../task.ts";
import type { Journal } from "./journal.ts";

/** Built-in checks that give the same verdict on every replay, and so need no write to the disk for each event. */
export const pureChecks: WeakSet<object> = new WeakSet();

/** The verdict on the event with this hash. It is durable after the journal's next flush. */
export function lastingVerdict(
  journal: Journal,
  hash: string,
  answer: Awaitable<Verdict>,
): Awaitable<Verdict> {
  const key = `accepted ${hash}`;
  return andThen(answer, (verdict) => {
    if (journal.recovered(key) !== undefined) return accepted;
    if (verdict.accepted) journal.record(key, "");
    return verdict;
  });
}
