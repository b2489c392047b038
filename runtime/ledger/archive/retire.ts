/** Chooses the finished events that move to the archive. Only a ledger on disk has an archive. */
import { finishedUnits } from "./finished.ts";
import type { KeepPolicy, EventUnit } from "./finished.ts";
import type { History } from "./history.ts";

/**
 * The number of latest arrivals that stay in memory, because more events of their sessions are
 * probably on the way.
 */
const RECENT = 64;

/**
 * Moves the events that the account's state does not depend on, except recent arrivals, from memory
 * to the archive.
 * @throws the store's error if a write fails; no event has moved then
 */
export function archiveFinished(history: History, policy: KeepPolicy): void {
  const recent = new Set(history.memory.events().slice(-RECENT));
  const units = finishedInMemory(history, policy).filter(
    ({ events }) => !events.some((event) => recent.has(event)),
  );
  history.archive.add(units);
  history.memory.evict(units.flatMap(({ events }) => events));
}

/**
 * Returns the events in memory on which the account's state does not depend, oldest first. They are
 * grouped into units that leave memory together, such as a session.
 */
export function finishedInMemory(history: History, policy: KeepPolicy): readonly EventUnit[] {
  const isExpired = (id: string): boolean => history.expiredIds.has(id);
  return finishedUnits({ ...history.memory, events: history.memory.events(), isExpired }, policy);
}
