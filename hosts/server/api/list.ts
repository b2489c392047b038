/** `service.prompts` and `service.list`, which read from the store without waking any session. */
import {
  requireOptions,
  invalidArgument,
  optionalText,
  requireOwner,
  requireRole,
  requireText,
  unknownSession,
} from "./arguments.ts";
import { entryForUser } from "./list-user.ts";
import { storedEvents } from "./stored-messages.ts";
import type { ListedSession, OpenSession } from "../options/serve-options.ts";
import type { ServiceContext } from "../options/context.ts";
import { detailsOf, toServedPrompt } from "../views.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { assigneeAt, hasLeft, isOpen } from "../state/manifest.ts";
import { openPrompts, storedIdOf } from "../state/inbox.ts";
import { ownersOf, promptList, sessionList, sessionPlace } from "../state/lists.ts";
import type { ManifestRow } from "../store/session-row.ts";
import type { ServedPrompt } from "../options/workflow-types.ts";

interface Filter {
  readonly id: string | undefined;
  /** The hash of the id of the user whose prompts or sessions are listed. */
  readonly owner: string | undefined;
  readonly limit: number;
  /** The id of the previous page's last entry. */
  readonly after: string | undefined;
}

const COMMON = ["id", "user", "limit", "after"];

/** Lists a page of the open prompts that match a filter, oldest first. */
export async function listPrompts(
  context: ServiceContext,
  sessions: ServedSessions,
  given: unknown,
): Promise<readonly ServedPrompt[]> {
  const { served, time } = context;
  const fields = requireOptions("prompts", given, [...COMMON, "role"]);
  const filter = parseFilter(fields);
  const role = optionalText("role", fields["role"]);
  const { id, owner, limit } = filter;
  // A public `promptId` may have a suffix that the stored id, which orders the list, lacks.
  const after = storedIdOf(filter.after ?? "");
  if (role !== undefined) requireRole(served, role);
  if (!/^(?:[\da-f]{14,}-[\da-f]{12})?$/.test(after))
    throw invalidArgument(
      "the option after is not a promptId",
      "Pass the promptId of the previous page's last prompt",
    );
  const promptsOf = (
    { id: rowId, manifest }: ManifestRow,
    place?: string,
  ): readonly ServedPrompt[] =>
    openPrompts(manifest, time.epoch())
      .filter((prompt) => prompt.id === (place ?? prompt.id) && prompt.id > after)
      .filter((prompt) => prompt.role === (role ?? prompt.role) && !hasLeft(manifest, prompt.party))
      .filter((prompt) => owner === undefined || assigneeAt(manifest, prompt)?.owner === owner)
      .toSorted((one, other) => (one.id < other.id ? -1 : 1))
      .map((prompt) => toServedPrompt(context, rowId, manifest, prompt));
  if (id === undefined)
    return collectPage(sessions, promptList(owner, role), { limit, after }, promptsOf);
  const row = await findManifest(sessions, id);
  return row === undefined ? [] : promptsOf(row).slice(0, limit);
}

/** Lists the sessions that are open, stalled or blocked, or keep orphans, oldest first. */
export async function listActive(sessions: ServedSessions): Promise<readonly OpenSession[]> {
  const byPlace = new Map<string, OpenSession>();
  for await (const row of sessions.store.active())
    byPlace.set(sessionPlace(row.id, row.manifest), sessions.listed(row));
  return [...byPlace]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([, session]) => session);
}

/**
 * Lists a page of the sessions that match a filter, with their params, users and outcomes. Ended
 * sessions are listed in reverse order.
 */
export async function listSessions(
  context: ServiceContext,
  sessions: ServedSessions,
  given: unknown,
): Promise<readonly ListedSession[]> {
  const fields = requireOptions("list", given, [...COMMON, "ended"]);
  const { id, owner, limit, after } = parseFilter(fields);
  const { ended } = fields;
  if (ended !== undefined && typeof ended !== "boolean")
    throw invalidArgument("the option ended is invalid", "Pass true or false");
  // List open sessions by default. A lookup by id finds an open or an ended one (`undefined`).
  const isEnded = ended ?? (id === undefined ? false : undefined);
  const entriesOf = async (row: ManifestRow | undefined): Promise<readonly ListedSession[]> => {
    if (row === undefined || isOpen(row.manifest) === isEnded) return [];
    if (owner === undefined) return [await describeSession(context, sessions, row)];
    if (!ownersOf(row.manifest).includes(owner)) return [];
    return [await entryForUser(context, sessions, row, owner)];
  };
  // A lookup by id has at most one entry, so any later page is empty.
  if (id !== undefined)
    return after === undefined ? entriesOf(await findManifest(sessions, id)) : [];
  const last = after === undefined ? undefined : await findManifest(sessions, after);
  if (after !== undefined && last === undefined) throw unknownSession(after);
  const range = { limit, after: last && sessionPlace(last.id, last.manifest), isReversed: ended };
  // Sessions that earlier releases stored are missing from the index until this has run once.
  await sessions.store.indexEarlier();
  return collectPage(sessions, sessionList(ended === true, owner), range, entriesOf);
}

async function describeSession(
  context: ServiceContext,
  sessions: ServedSessions,
  row: ManifestRow,
): Promise<ListedSession> {
  const details = await detailsOf(context, row.manifest, () => storedEvents(sessions, row.id));
  return { ...sessions.listed(row), ...details };
}

/**
 * Validates a filter. An `id` or `user` that is present but empty is an error, so that a request
 * without a login cannot get everybody's entries.
 */
function parseFilter(fields: Readonly<Record<string, unknown>>): Filter {
  const { id, user, after, limit = Infinity } = fields;
  if (typeof limit !== "number" || limit < 1 || Math.floor(limit) !== limit)
    throw invalidArgument("the option limit is invalid", "Pass a whole number, at least 1");
  return {
    id: "id" in fields ? requireText("session's id", id) : undefined,
    owner: "user" in fields ? requireOwner("the user", user) : undefined,
    limit,
    after: optionalText("option after", after),
  };
}

function findManifest(sessions: ServedSessions, id: string): Promise<ManifestRow | undefined> {
  return sessions.lookUp(id, (rowId) => sessions.store.manifest(rowId));
}

/**
 * Collects a page of items from the store's index. The keys of one list begin with `list`, and the
 * rest of a key (its *place*) gives the order. The index only finds candidates, and `itemsOf`
 * decides from a session's stored state (manifest) what is listed. Items must not reference the
 * manifest, which may be large.
 */
async function collectPage<Item>(
  sessions: ServedSessions,
  list: string,
  range: Pick<Filter, "limit" | "after"> & { readonly isReversed?: boolean | undefined },
  itemsOf: (row: ManifestRow, place: string) => readonly Item[] | Promise<readonly Item[]>,
): Promise<readonly Item[]> {
  const { limit, isReversed = false } = range;
  const items: Item[] = [];
  // `~` sorts after every place, and so marks the end of a list.
  let last = range.after ?? (isReversed ? "~" : "");
  const [above, below] = isReversed ? [list, list + last] : [list + last, `${list}~`];
  for await (const { key, row } of sessions.store.indexed({ above, below, isReversed, limit })) {
    const place = key.slice(list.length);
    if (row !== undefined && place !== last) items.push(...(await itemsOf(row, place)));
    if (items.length >= limit) break;
    last = place;
  }
  return items.slice(0, limit);
}
