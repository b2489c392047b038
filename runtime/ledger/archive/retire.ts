/** Chooses the finished history that moves to the archive. Only a stored ledger has one. */
import { finishedUnits } from "./finished.ts";
import type { KeepPolicy, Unit } from "./finished.ts";
import type { History } from "./history.ts";

/** The latest arrivals stay in memory: more events of their sessions are probably on the way. */
const RECENT = 64;

/** @throws what the store throws; then nothing has moved */
export function archiveFinished(history: History, policy: KeepPolicy): void {
  const recent = new Set(history.memory.events().slice(-RECENT));
  const units = finished(history, policy).filter(
    ({ events }) => !events.some((event) => recent.has(event)),
  );
  history.archive.add(units);
  history.memory.evict(units.flatMap(({ events }) => events));
}

export function finished(history: History, policy: KeepPolicy): readonly Unit[] {
  const isExpired = (id: string): boolean => history.expiredIds.has(id);
  return finishedUnits({ ...history.memory, events: history.memory.events(), isExpired }, policy);
}
