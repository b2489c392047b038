/**
 * Computes the index keys by which `service.list` and `service.prompts` find sessions and prompts.
 * An index key is a list's name followed by a *place*, a sort key that orders the list by age. An
 * *owner* is the hash of a user's id.
 *
 * A session's stored state is encrypted, so the database cannot filter or sort by it. Instead, each
 * list is one range of these keys. For example, a user's open sessions are those with the keys
 * `open OWNER:TIME-ID`, and all open sessions those with `open :TIME-ID`.
 */
import { nowOf } from "../../../runtime/time/time-source.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { assigneeAt, isOpen } from "./manifest.ts";
import type { Manifest } from "./manifest.ts";
import { openPrompts } from "./inbox.ts";
import { hasOrphans } from "./orphans.ts";

/** The name of the list of the sessions that keep orphans. */
export const ORPHAN_LIST = "orphans :";

/** Returns a clock that gives strictly increasing times in microseconds. */
export function orderClock(time: TimeSource): () => number {
  let last = 0;
  return () => (last = Math.max(last + 1, Math.floor(nowOf(time) * 1e6)));
}

/**
 * Builds a sort key from a time in microseconds.
 * @param name distinguishes items with the same time
 */
export function placeAt(order: number, name: string): string {
  return `${order.toString(16).padStart(14, "0")}-${name.slice(-12)}`;
}

/** Extracts the creation time in seconds from a sort key. */
export function secondOf(place: string): number {
  return Math.floor(Number.parseInt(place, 16) / 1e6);
}

/** Returns a session's sort key in its lists. */
export function sessionPlace(id: string, { since, order = since * 1e6 }: Manifest): string {
  return placeAt(order, id);
}

/**
 * Returns the name of the list of open or ended sessions, for all users or for the one with this id
 * hash.
 */
export function sessionList(isEnded: boolean, owner = ""): string {
  return `${isEnded ? "ended" : "open"} ${owner.slice(0, 24)}:`;
}

/**
 * Returns the name of the list of one user's prompts or, without a user, of one role's or all
 * prompts.
 */
export function promptList(owner: string | undefined, role = ""): string {
  return owner === undefined ? `role ${role}:` : `inbox ${owner.slice(0, 24)}:`;
}

export function ownersOf({ start, seats }: Manifest): readonly string[] {
  return [...new Set([...(start?.users ?? []), ...seats].flatMap(({ owner }) => owner ?? []))];
}

/** Returns every index key of a session and of its open prompts. */
export function indexKeys(id: string, manifest: Manifest): readonly string[] {
  const place = sessionPlace(id, manifest);
  const sessions = ["", ...ownersOf(manifest)].map(
    (owner) => sessionList(!isOpen(manifest), owner) + place,
  );
  const prompts = openPrompts(manifest).flatMap((prompt) => {
    const { owner } = assigneeAt(manifest, prompt) ?? {};
    const lists = [promptList(undefined), promptList(undefined, prompt.role), promptList(owner)];
    return [...new Set(lists)].map((list) => list + prompt.id);
  });
  return [...sessions, ...prompts, ...(hasOrphans(manifest) ? [ORPHAN_LIST + place] : [])];
}
