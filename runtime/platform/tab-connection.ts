/** Opens a connection to a browser's database: IndexedDB 3.0, section 5.1. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { newerFormat } from "../format.ts";
import { wallClock } from "../time/wall-clock.ts";
import { abortIfCached } from "./tab-cache.ts";

/** The name of the database's only object store, which holds the chunks of files. */
export const PARTS = "parts";

/**
 * If opening the IndexedDB database takes longer than this, the attempt is checked for being
 * blocked.
 */
const SLOW_MS = 1000;
/**
 * How long an attempt to open the database may stay blocked. A failed reconnection (`again`) ends a
 * device that is already running, so it gets more time than the first attempt.
 */
const BLOCKED_MS = { first: 8000, again: 60_000 };
/**
 * The database name for probing whether the browser's storage responds. No device's database has
 * this name.
 */
const PROBE_DATABASE = "aura-probe";

/** Opens the database. Resolves to `undefined` if it does not exist and may not be created. */
export function openConnection(name: string, mayCreate: boolean): Promise<IDBDatabase | undefined> {
  return new Promise((resolve, reject) => {
    if (typeof indexedDB === "undefined") throw missingApiError("IndexedDB");
    const opening = indexedDB.open(name, 1);
    // An open request cannot be cancelled. If it proceeds after the timeout, it must create no
    // database and keep no connection.
    let isAbandoned = false;
    whenBlocked(opening, mayCreate ? BLOCKED_MS.first : BLOCKED_MS.again, () => {
      isAbandoned = true;
      reject(
        storageFailure(
          `the browser database "${name}" does not open, as when another tab blocks its deletion`,
          "Close this site's other tabs, then try again",
        ),
      );
    });
    opening.addEventListener("upgradeneeded", () => {
      if (opening.transaction !== null) abortIfCached(opening.transaction);
      if (mayCreate && !isAbandoned)
        return void opening.result.createObjectStore(PARTS, { keyPath: ["path", "number"] });
      opening.transaction?.abort();
      resolve(undefined);
    });
    opening.addEventListener("success", () =>
      isAbandoned ? opening.result.close() : resolve(opening.result),
    );
    opening.addEventListener("error", (event) => {
      // Otherwise Firefox would also report the error to `window.onerror`.
      event.preventDefault();
      reject(opening.error?.name === "VersionError" ? newerDatabaseError(name) : errorOf(opening));
    });
  });
}

/**
 * Calls `onBlocked` if an open request stays pending for `limitMs`. A timer is needed because a
 * request queued behind a blocked deletion gets no event. The timer starts only once the browser
 * has answered a request on another database, because its storage can be slow to start. It runs in
 * steps of `SLOW_MS`, so that a period in which the page is frozen counts as one step.
 */
function whenBlocked(opening: IDBOpenDBRequest, limitMs: number, onBlocked: () => void): void {
  const ifPendingAfter = (ms: number, then: () => void): void =>
    void afterDelay(SLOW_MS, () => {
      if (opening.readyState !== "pending") return;
      if (ms > SLOW_MS) ifPendingAfter(ms - SLOW_MS, then);
      else then();
    });
  ifPendingAfter(SLOW_MS, () => {
    const probe = indexedDB.deleteDatabase(PROBE_DATABASE);
    for (const type of ["success", "error"])
      probe.addEventListener(type, () => ifPendingAfter(limitMs, onBlocked));
  });
}

/**
 * Runs a callback after a delay in real time, whatever clock the application uses. Returns a
 * function that cancels it.
 */
export function afterDelay(ms: number, then: () => void): () => void {
  const clock = wallClock({ epochMs: 1 });
  return clock.at(clock.epoch() + ms, then);
}

export function newerDatabaseError(name: string): ProtocolError {
  return newerFormat(`the browser database "${name}"`);
}

export function errorOf({ error }: IDBRequest | IDBTransaction): Error {
  return error ?? new DOMException("the browser gives no reason", "AbortError");
}

/**
 * Returns the error for a missing browser API. Browsers hide some APIs from pages served over plain
 * HTTP.
 */
export function missingApiError(api: string): ProtocolError {
  return "isSecureContext" in globalThis && !isSecureContext
    ? storageFailure("the page is not on https or localhost", "Serve the page over https")
    : storageFailure(
        `${api} is not available here`,
        "Use a platform of docs/reference/platforms.md",
      );
}

export function storageFailure(what: string, todo: string, cause?: unknown): ProtocolError {
  return new ProtocolError({ code: "Storage", what, todo, cause });
}
