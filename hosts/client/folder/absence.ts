/**
 * Tells a page which sessions the other pages of its tab have ended while it was in the back/forward
 * cache. A run that leaves before it has taken a generation cannot learn that from the database,
 * where an ended session leaves no trace. The list of keys is in `sessionStorage`, which a page can
 * still write as it leaves, and exists only while such a page is away.
 */
import { isSuspensionEvent } from "../../../runtime/platform/page-events.ts";

/** Runs `open`, and also returns the keys of the folder's sessions that ended while the page was away. */
export async function watchingAbsence<Result>(
  folder: string,
  open: () => Promise<Result>,
): Promise<{ readonly opened: Result; readonly ended: readonly string[] }> {
  const ended: string[] = [];
  // Not null if the list belongs to another cached page.
  let before: string | null = null;
  const onEvent = (event: Event): void => {
    if (!isSuspensionEvent(event)) return;
    update(folder, (list) => {
      if (event.type === "pagehide") return (before = list) ?? "";
      ended.push(...(list ?? "").slice(before?.length).split(" "));
      return before === null ? null : list;
    });
  };
  const types = ["pagehide", "pageshow"] as const;
  for (const type of types) globalThis.addEventListener(type, onEvent);
  try {
    return { opened: await open(), ended };
  } finally {
    for (const type of types) globalThis.removeEventListener(type, onEvent);
  }
}

export function noteEnded(folder: string, key: string): void {
  update(folder, (list) => (list === null ? null : `${list} ${key}`));
}

function update(folder: string, change: (list: string | null) => string | null): void {
  const name = `aura-client/${folder}`;
  try {
    const list = change(sessionStorage.getItem(name));
    if (list === null) sessionStorage.removeItem(name);
    else sessionStorage.setItem(name, list);
  } catch {
    // A worker has no `sessionStorage`, and a page's may be full or denied.
  }
}
