/**
 * Counts a store's sessions by state for `aura sessions`, keeping in memory only those that will be
 * shown. A store can hold the sessions of several services, each with one protocol. A session's
 * stored state is its *manifest*.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { NEVER } from "../../hosts/server/state/manifest.ts";
import type { Manifest } from "../../hosts/server/state/manifest.ts";
import { hasOrphans } from "../../hosts/server/state/orphans.ts";
import type { ServiceReader } from "../../hosts/server/store/store-reader.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { entryOf, playersOf, stateOf } from "./entry.ts";
import type { Entry, State } from "./entry.ts";

/** The states of a session, in the order of the listing. */
export const STATES: readonly State[] = ["stalled", "blocked", "open", "ended"];

export interface Filter {
  readonly state?: State;
  readonly protocol?: string;
  readonly user?: string;
  /** The most sessions to list of each state. */
  readonly limit: number;
}

export interface Listing {
  readonly sessions: readonly Entry[];
  /** The number of matching sessions in each state, including those not listed. */
  readonly counts: Readonly<Record<string, number>>;
  /** The unreadable sessions, counted by error code, with the first message of each. */
  readonly unreadable: readonly { readonly count: number; readonly error: string }[];
}

interface Found {
  readonly id: string;
  readonly manifest: Manifest;
  readonly protocol: string | undefined;
}

/**
 * A session that may be shown, with its sort rank. It holds the summary instead of the manifest,
 * which may be large.
 */
interface Ranked {
  readonly rank: number;
  readonly entry: Entry;
}

/** The sessions of one state: how many match, and the best-ranked candidates so far. */
interface Group {
  count: number;
  kept: Ranked[];
  /** The sort rank at and above which a session cannot be among those that the listing shows. */
  cutOff: number;
}

/**
 * Counts the matching sessions, and returns the first `limit` of each state. It trims each state's
 * candidates whenever they reach twice that number.
 */
export async function listingOf(
  services: readonly ServiceReader[],
  filter: Filter,
): Promise<Listing> {
  const states = filter.state === undefined ? STATES : [filter.state];
  const groups = new Map<State, Group>(
    states.map((state) => [state, { count: 0, kept: [], cutOff: Infinity }]),
  );
  const unreadable = new Map<string, { count: number; error: string }>();
  const bestRanked = (ranked: readonly Ranked[]): Ranked[] =>
    ranked.toSorted((a, b) => a.rank - b.rank).slice(0, filter.limit);
  for await (const found of matching(services, filter)) {
    if (found instanceof ProtocolError) {
      getOrMake(unreadable, found.code, () => ({ count: 0, error: found.message })).count += 1;
      continue;
    }
    const group = groups.get(stateOf(found.manifest));
    if (group === undefined) continue;
    group.count += 1;
    const rank = rankOf(found.manifest);
    if (rank >= group.cutOff) continue;
    group.kept.push({ rank, entry: entryOf(found.id, found.manifest, found.protocol) });
    if (group.kept.length <= 2 * filter.limit) continue;
    group.kept = bestRanked(group.kept);
    group.cutOff = group.kept.at(-1)?.rank ?? -Infinity;
  }
  const shown = [...groups.values()].flatMap(({ kept }) => bestRanked(kept));
  return {
    sessions: shown.map(({ entry }) => entry),
    counts: Object.fromEntries([...groups].map(([state, { count }]) => [state, count])),
    unreadable: [...unreadable.values()],
  };
}

/**
 * Yields the sessions that match the filter's protocol and user, and an error for each unreadable
 * one. The caller filters by state, which here only avoids reading ended sessions needlessly.
 */
async function* matching(
  services: readonly ServiceReader[],
  filter: Filter,
): AsyncGenerator<Found | ProtocolError> {
  const { state = "ended", user: wanted } = filter;
  const hasUser = (manifest: Manifest): boolean =>
    wanted === undefined ||
    playersOf(manifest).some(({ user, name }) => [user, name].includes(wanted));
  for (const service of services) {
    const protocol = await service.protocol();
    // Include a service whose protocol is unknown, since it may be the requested one.
    if (protocol !== undefined && protocol !== (filter.protocol ?? protocol)) continue;
    for await (const row of service.sessions(state === "ended" ? "all" : "active"))
      if (row instanceof ProtocolError) yield row;
      else if (hasUser(row.manifest)) yield { ...row, protocol };
  }
}

/**
 * Returns a session's sort rank, lowest first: ended sessions by most recent end, and all
 * others by earliest start. Ended ones that keep orphans come first, so that no limit hides them.
 */
function rankOf(manifest: Manifest): number {
  // `order` is the creation time in microseconds. Version 0.2 stored only `since`, in seconds.
  const { since, order = since * 1e6, overAt = since } = manifest;
  if (stateOf(manifest) !== "ended") return order;
  return hasOrphans(manifest) ? -overAt - NEVER : -overAt;
}
