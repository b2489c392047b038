/** Chooses the finished history that moves to the archive or expires. Only a stored ledger does either. */
import type { SignedEvent } from "../../event/envelope.ts";
import { leafOf } from "../snapshot.ts";
import { MAX_LEAVES, readManifest } from "./expiry.ts";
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

/** The oldest finished events from before the epoch, as many as fit a manifest. */
export function expirable(
  history: History,
  before: number,
  policy: KeepPolicy,
): readonly SignedEvent[] {
  const segments = [...history.archive.segments.values()]
    .filter(({ oldest }) => oldest < before)
    .sort((a, b) => b.oldest - a.oldest);
  const old = (): readonly Unit[] =>
    finished(history, policy).filter(({ epoch }) => epoch < before);
  let units = old();
  for (
    ;
    segments.length > 0 && units.flatMap(({ events }) => events).length < MAX_LEAVES;
    units = old()
  )
    history.unarchive(segments.pop());
  const chosen: SignedEvent[] = [];
  for (const { session, events } of units) {
    if (chosen.length + events.length <= MAX_LEAVES) chosen.push(...events);
    // A long session takes several manifests.
    else if (chosen.length === 0 && session !== undefined) return events.slice(0, MAX_LEAVES);
  }
  return chosen;
}

/** Whether this replica holds all that the manifest lists, finished before the epoch. */
export function canExpire(
  history: History,
  manifest: SignedEvent,
  before: number,
  policy: KeepPolicy,
): boolean {
  const { leaves, sessions } = readManifest(manifest);
  const listed = new Set(leaves);
  const isListed = (event: SignedEvent): boolean => listed.has(leafOf(event));
  history.unarchiveLeaves(leaves);
  const units = finished(history, policy).filter(
    ({ epoch, events }) => epoch < before && events.some(isListed),
  );
  const ids = units.flatMap(({ session }) => session ?? []);
  return (
    listed.size > 0 &&
    units.flatMap(({ events }) => events.filter(isListed)).length === leaves.length &&
    units.every(({ session, events }) => session !== undefined || events.every(isListed)) &&
    ids.sort().join() === sessions.toSorted().join()
  );
}

function finished(history: History, policy: KeepPolicy): readonly Unit[] {
  const isExpired = (id: string): boolean => history.expiredIds.has(id);
  return finishedUnits({ ...history.memory, events: history.memory.events(), isExpired }, policy);
}
