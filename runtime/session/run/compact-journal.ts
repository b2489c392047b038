/** Drops a journal's old entries. The others are first written to new pages, so a crash loses none. */
import { HEADER, settled, stored } from "../bridge/runtime.ts";
import type { Task } from "../../task.ts";
import type { Journal } from "../journal/journal.ts";

/** The page at which each journal has doubled since its last compaction. */
const dueAt = new WeakMap<Journal, number>();

/** Does nothing unless the journal has grown enough. */
export function* compact(
  journal: Journal,
  isNeeded: (key: string, has: (key: string) => boolean) => boolean,
): Task<void> {
  yield* journal.flush();
  const [store, name, start, page, recovered, recorded] = journal.parts;
  const [first, { stale }] = [page.index + 1, start];
  if (recorded === undefined || first < (dueAt.get(journal) ?? 2)) return;
  // A stream in another parallel block shares the journal.
  dueAt.set(journal, Infinity);
  Object.assign(page, { index: first, text: HEADER });
  const all = new Map([...recovered, ...recorded]);
  for (const [key, entry] of all) {
    if (isNeeded(key, (other) => all.has(other))) journal.write(key, entry);
    else for (const entries of [recovered, recorded]) entries.delete(key);
  }
  yield* journal.flush();
  const header = `${HEADER.slice(0, -1)},"first":${first},"stale":${stale}}`;
  yield* stored(store.save(`${name}-journal-0`, new TextEncoder().encode(header)));
  for (let index = stale; index < first; index += 1) {
    const old = `${name}-journal-${index}`;
    yield* settled(store.discard === undefined ? store.erase(old) : store.discard(old));
  }
  Object.assign(start, { first, stale: first });
  dueAt.set(journal, 2 * journal.parts[3].index - first + 3);
}
