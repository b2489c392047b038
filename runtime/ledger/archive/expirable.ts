/**
 * Chooses the old events to delete, and builds the manifest that lists them and the vote for it.
 * `expiry.ts` has the rules.
 */
import type { AccountPayload } from "../../account/events.ts";
import { fromHex, joinBytes } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { leafOf } from "../snapshot.ts";
import { MARK, MAX_LEAVES, readManifest } from "./expiry.ts";
import type { ManifestPayload } from "./expiry.ts";
import type { KeepPolicy, Unit } from "./finished.ts";
import type { History } from "./history.ts";
import { finished } from "./retire.ts";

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

/**
 * Whether this replica may vote for a manifest: it holds every listed event, and all were finished
 * before the epoch.
 */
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

export function manifestFor(events: readonly SignedEvent[]): ManifestPayload {
  const sessions = events.flatMap(({ session, account }) => (session === account ? [] : [session]));
  return {
    leaves: joinBytes(events.map(leafOf).map(fromHex)),
    sessions: joinBytes([...new Set(sessions)].map(fromHex)),
  };
}

/**
 * Returns the vote for a manifest, encoded as a snapshot that "closes" the manifest's hash under a
 * fixed root.
 */
export function expiryVote({ hash, iteration }: SignedEvent): AccountPayload<"CommitSnapshot"> {
  return { before: iteration, stateHash: MARK, closed: [{ session: hash, events: MARK }] };
}
