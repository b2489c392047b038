/**
 * Chooses the old events to delete, and builds the expiry list that names them and the vote for
 * that list. Each event is named by its leaf: its hash and its predecessor's hash.
 * Only finished events expire: those on which the account's state does not depend. They expire in
 * units, such as a session or the votes for one counter value, and only a session's unit may be
 * split over several lists.
 */
import type { AccountPayload } from "../../account/events.ts";
import { fromHex, joinBytes } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { leafOf } from "../snapshot.ts";
import { EXPIRY_ROOT, MAX_LEAVES, readExpiryList } from "./expiry.ts";
import type { ExpiryListPayload } from "./expiry.ts";
import type { KeepPolicy, EventUnit } from "./finished.ts";
import type { History } from "./history.ts";
import { finishedInMemory } from "./retire.ts";

/**
 * Returns the oldest finished events from before the epoch `before`, as many as fit an expiry list.
 * Moves archive segments back into memory to examine them.
 */
export function chooseEventsToExpire(
  history: History,
  before: number,
  policy: KeepPolicy,
): readonly SignedEvent[] {
  const segments = [...history.archive.segments.values()]
    .filter(({ oldest }) => oldest < before)
    .sort((a, b) => b.oldest - a.oldest);
  const expirableUnits = (): readonly EventUnit[] =>
    finishedInMemory(history, policy).filter(({ epoch }) => epoch < before);
  let units = expirableUnits();
  for (
    ;
    segments.length > 0 && units.flatMap(({ events }) => events).length < MAX_LEAVES;
    units = expirableUnits()
  )
    history.unarchive(segments.pop());
  const chosen: SignedEvent[] = [];
  for (const { session, events } of units) {
    if (chosen.length + events.length <= MAX_LEAVES) chosen.push(...events);
    // A session that is too long for one expiry list is deleted over several.
    else if (chosen.length === 0 && session !== undefined) return events.slice(0, MAX_LEAVES);
  }
  return chosen;
}

/**
 * Whether this replica may vote for an expiry list: it holds every listed event, and all were
 * finished before the epoch `before`.
 */
export function canExpire(
  history: History,
  expiryList: SignedEvent,
  before: number,
  policy: KeepPolicy,
): boolean {
  const { leaves, sessions } = readExpiryList(expiryList);
  const listed = new Set(leaves);
  const isListed = (event: SignedEvent): boolean => listed.has(leafOf(event));
  history.unarchiveLeaves(leaves);
  const units = finishedInMemory(history, policy).filter(
    ({ epoch, events }) => epoch < before && events.some(isListed),
  );
  const ids = units.flatMap(({ session }) => session ?? []);
  // In order: the list is not empty; each leaf names a distinct event that may expire; only a
  // session's unit is listed in part; and the list names exactly the sessions of those events.
  return (
    listed.size > 0 &&
    units.flatMap(({ events }) => events.filter(isListed)).length === leaves.length &&
    units.every(({ session, events }) => session !== undefined || events.every(isListed)) &&
    ids.sort().join() === sessions.toSorted().join()
  );
}

/**
 * Builds the payload of an expiry list: the events' leaves, and the ids of their protocol sessions.
 */
export function expiryListFor(events: readonly SignedEvent[]): ExpiryListPayload {
  const sessions = events.flatMap(({ session, account }) => (session === account ? [] : [session]));
  return {
    leaves: joinBytes(events.map(leafOf).map(fromHex)),
    sessions: joinBytes([...new Set(sessions)].map(fromHex)),
  };
}

/**
 * Returns the payload of a vote for an expiry list. It reuses the snapshot vote, `CommitSnapshot`:
 * the list's hash takes the place of a closed session's id, and `EXPIRY_ROOT` that of its Merkle
 * root.
 */
export function expiryVote({ hash, iteration }: SignedEvent): AccountPayload<"CommitSnapshot"> {
  return {
    before: iteration,
    stateHash: EXPIRY_ROOT,
    closed: [{ session: hash, events: EXPIRY_ROOT }],
  };
}
