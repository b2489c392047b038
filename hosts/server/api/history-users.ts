/**
 * Relates users to a session's history: whose messages a user may read, and which user sent each
 * message. Events are signed by *parties*, not users. A party is a client, whose *seat* records its
 * user, or an identity under which the server plays a role for a user named in `service.start`.
 * The *manifest*, the session's stored state, has both lists, and records each `service.reassign`
 * that has given a role on the server to another user.
 */
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { Viewer } from "../../../runtime/session/history/status.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { assigneeAt } from "../state/manifest.ts";
import type { Manifest } from "../state/manifest.ts";
import { reassignmentsAt } from "../state/reassignments.ts";
import type { StoredSession } from "../store/session-store.ts";

/** A history entry with the user who sent its message, if that is known. */
export type ServedEntry = HistoryEntry & { readonly user?: unknown };

/**
 * Checks whether a user plays this role on this party, and so may read its history. `owner` is the
 * hash of the user's id. A role that was reassigned away from the user does not count.
 */
export function isPlayedBy(manifest: Manifest, owner: string, { role, device }: Viewer): boolean {
  const seat = manifest.seats.find(({ id, roles }) => id === device && roles.includes(role));
  return (seat ?? assigneeAt(manifest, { party: device, role }))?.owner === owner;
}

/**
 * Returns a function that finds the user on whose behalf an event was written, given its role in
 * the outermost session. If the role has been reassigned, each event belongs to the user who had
 * the role at that point.
 */
export function sendersIn({
  record: { users: authenticatedUsers },
  manifest,
  events,
}: StoredSession): (event: SignedEvent, role: string) => unknown {
  // Number each party's events from 1, counting all that log compaction has dropped first.
  const counts = new Map(Object.entries(manifest.dropped?.counts ?? {}));
  const ordinals = new Map<string, number>();
  for (const { author, hash } of events) {
    const count = (counts.get(author) ?? 0) + 1;
    counts.set(author, count);
    ordinals.set(hash, count);
  }
  return ({ author: party, epoch, hash }, role) => {
    // A reassigned role may still send answers that its former user gave, so time alone does not
    // show whose event this is. It is the former user's in any of three cases:
    // - it was written before the reassignment;
    // - the reassignment has no `counts` yet, so none of the new user's events has begun;
    // - its ordinal is within `counts`, the party's number of events when the former user's last
    //   answer had been sent.
    // The ordinal alone is not enough either, since it is too high for an event that compaction
    // kept while dropping later ones.
    const former = reassignmentsAt(manifest, { party, role }).find(
      (reassignment) =>
        epoch < Math.floor(reassignment.at) ||
        reassignment.counts === undefined ||
        (ordinals.get(hash) ?? 0) <= (reassignment.counts[party] ?? 0),
    );
    const { user } =
      former ??
      assigneeAt(manifest, { party, role }) ??
      manifest.seats.find(({ id }) => id === party) ??
      {};
    // Prefer the value that `authenticate` returned for a client to the manifest's serialized copy.
    return authenticatedUsers.get(party) ?? (user === undefined ? undefined : restore(user));
  };
}
