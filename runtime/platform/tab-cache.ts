/**
 * Keeps IndexedDB transactions out of WebKit's back/forward cache. WebKit neither ends a cached
 * page's transaction nor evicts the page, so that transaction would block its database for every
 * page. Other browsers need no help, and may still commit the last write of a page that is left.
 */
import { isSuspensionEvent } from "./page-events.ts";

const live = new Set<IDBTransaction>();
const interrupted = new WeakSet<IDBTransaction>();
/** Present from the moment that the page is about to be cached until it is restored. */
let restoring: Promise<void> | undefined;

/** Returns a promise if no transaction may start now. It resolves when the page is restored. */
export function whileCached(): Promise<void> | undefined {
  // The HTML standard fixes this value for WebKit. Workers have no `vendor`.
  if (
    typeof navigator !== "undefined" &&
    Reflect.get(navigator, "vendor") === "Apple Computer, Inc."
  )
    globalThis.addEventListener("pagehide", onPageHide, true);
  return restoring;
}

/** Aborts the transaction if the page is cached before it ends. Call `whileCached` first. */
export function abortIfCached(transaction: IDBTransaction): void {
  live.add(transaction);
  for (const type of ["complete", "abort"])
    transaction.addEventListener(type, () => live.delete(transaction));
}

/** Whether the transaction was aborted because the page was cached. */
export function wasInterrupted(transaction: IDBTransaction): boolean {
  return interrupted.has(transaction);
}

function onPageHide(event: Event): void {
  if (!isSuspensionEvent(event)) return;
  restoring ??= new Promise((resolve) => {
    const onPageShow = (shown: Event): void => {
      if (!isSuspensionEvent(shown)) return;
      globalThis.removeEventListener("pageshow", onPageShow, true);
      resolve((restoring = undefined));
    };
    globalThis.addEventListener("pageshow", onPageShow, true);
  });
  for (const transaction of live) {
    try {
      transaction.abort();
      interrupted.add(transaction);
    } catch {
      // The transaction is already committing or aborting, which needs no help from the page.
    }
  }
}
