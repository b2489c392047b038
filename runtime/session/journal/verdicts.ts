/**
 * Journals the verdicts of `accept`, the application's check of a received message. After a
 * restart, a role replays its script and reaches the same messages again. A check that reads a
 * clock or a database could then reject a message that it first accepted, such as an offer that has
 * expired since, and blame an honest author. The journalled verdict prevents that.
 */
import type { Awaitable, Verdict } from "../../../dsl/model/action.ts";
import { andThen } from "../../task.ts";
import type { Journal } from "./journal.ts";

/**
 * The built-in `accept` functions that give the same verdict on every replay. Their verdicts are
 * not journalled, which saves a disk write for each event.
 */
export const pureChecks: WeakSet<object> = new WeakSet();

/** Adds a check to `pureChecks` and returns it, so that a bundler can still drop one that a role does not run. */
export function pureCheck<Check extends object>(check: Check): Check {
  pureChecks.add(check);
  return check;
}

/** Checks whether an earlier run accepted the event with this hash. */
export function wasAccepted(journal: Journal, hash: string): boolean {
  return journal.recovered(`accepted ${hash}`) !== undefined;
}

/**
 * Checks whether an earlier run left the event uncounted in a race: ignored it, without blaming its
 * author.
 */
export function wasUncounted(journal: Journal, hash: string): boolean {
  return journal.recovered(`uncounted ${hash}`) !== undefined;
}

/**
 * Journals the verdict of `accept` on the event `hash`, and returns it. An acceptance is always
 * journalled, and a rejection never. An uncounted event is journalled only in a race, and not if
 * its author computed a different value than this device (`differs`). The entry is durable after
 * the journal's next flush.
 * @param isInRace true if the step is in a race's block. The session can then outlive an uncounted
 * event that the step needs, so a replay reaches the event again
 */
export function journalVerdict(
  journal: Journal,
  hash: string,
  answer: Awaitable<Verdict>,
  isInRace: boolean,
): Awaitable<Verdict> {
  return andThen(answer, (verdict) => {
    if (verdict.accepted) journal.record(`accepted ${hash}`, "");
    else if (isInRace && verdict.reason === undefined && !("differs" in verdict))
      journal.record(`uncounted ${hash}`, "");
    return verdict;
  });
}
