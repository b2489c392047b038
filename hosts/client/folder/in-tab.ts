/**
 * Stores client sessions in a browser. The records are in the folder's IndexedDB database, and each
 * session has its own lock and its own generation (`tab-database.ts`).
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileFault, remedyOf } from "../../../dsl/errors/file-error.ts";
import type { LossListener } from "../../../runtime/platform/files.ts";
import { TabClaim } from "../../../runtime/platform/tab-claim.ts";
import { TabDatabase, removal } from "../../../runtime/platform/tab-database.ts";
import type { FileChange, FilePart } from "../../../runtime/platform/tab-database.ts";
import { TabLock } from "../../../runtime/platform/tab-lock.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { noteEnded } from "./absence.ts";
import { isAbandoned } from "./expiry.ts";
import { alreadyOpen } from "./log.ts";
import type { SessionLog, Storage } from "./log.ts";

/**
 * The time to wait for a session's lock. A reloaded page can start before the browser has released
 * the previous page's locks.
 */
const RELOAD_SECONDS = 2;

export const inTab: Storage = {
  open: openTabLog,
  keys: async (folder) => {
    try {
      const database = new TabDatabase(databaseName(folder));
      const parts = await database.read().finally(() => database.close());
      return [...new Set(parts.map(({ path }) => path).filter((path) => path === sessionOf(path)))];
    } catch (cause) {
      throw unusable(cause);
    }
  },
};

/**
 * Locks the session `key` and reads its records. It also deletes the folder's other sessions that
 * are unlocked and abandoned.
 */
async function openTabLog(
  folder: string,
  key: string,
  time: TimeSource,
  listener?: LossListener,
): Promise<SessionLog> {
  const name = databaseName(folder);
  const clock = wallClock({ epochMs: 1 });
  const lockTimeout = new AbortController();
  const cancelTimer = time.at(time.epoch() + RELOAD_SECONDS, () => lockTimeout.abort());
  const database = new TabDatabase(name, { ...listener, isShared: true });
  let claim: TabClaim | undefined;
  try {
    const lock = await TabLock.take(
      `${name}/${key}`,
      { ifOpen: "wait", signal: lockTimeout.signal },
      [`${name}/${generationPath(key)}`],
    ).finally(cancelTimer);
    const fence = (claim = new TabClaim(database, lock, () => database.giveWay()));
    const parts = await fence.take(generationPath(key));
    const recordsOf = (session: string): readonly Uint8Array[] =>
      parts.flatMap(({ path, bytes }) => (path === session ? [bytes] : []));
    const own = parts.filter(({ path }) => path === key);
    // A record's number is its write time in milliseconds, increased if necessary to stay unique.
    let number = own.at(-1)?.number ?? 0;
    const put = (bytes: Uint8Array): FileChange => {
      const part: FilePart = {
        path: key,
        number: (number = Math.max(number + 1, clock.epoch())),
        bytes,
      };
      return (store) => store.put(part);
    };
    // The parts are sorted by path, so a session's records come after its generation.
    for (const [path, used] of new Map(parts.map((part) => [sessionOf(part.path), part.number])))
      if (path !== key && isAbandoned(clock.epoch() - used, () => recordsOf(path)))
        await TabLock.take(`${name}/${path}`).then(
          async (other) => {
            await database.write([removalIfUnused(path, used)]).catch(() => undefined);
            return other.release();
          },
          () => undefined,
        );
    return {
      records: recordsOf(key),
      fence,
      write: (records, isReplacement) =>
        database.write([...(isReplacement ? [removal(key)] : []), ...records.map(put)]),
      close: async (isRemoved) => {
        if (isRemoved && number > 0) noteEnded(folder, key);
        try {
          if (isRemoved) await database.write([sessionRemoval(key)]);
        } finally {
          await fence.release();
        }
      },
    };
  } catch (cause) {
    await claim?.release();
    if (lockTimeout.signal.aborted) throw alreadyOpen("another tab or run", folder);
    throw unusable(cause);
  }
}

/**
 * Deletes a session's records unless one was added after number `last`, which means that another
 * tab has resumed the session.
 */
function removalIfUnused(path: string, last: number): FileChange {
  return (store) => {
    const later = store.getKey(IDBKeyRange.bound([path, last], [path, []], true));
    later.addEventListener("success", () => later.result ?? sessionRemoval(path)(store));
  };
}

function sessionRemoval(key: string): FileChange {
  return (store) => [key, generationPath(key)].forEach((path) => removal(path)(store));
}

function generationPath(key: string): string {
  return `generation(${key})`;
}

/** Returns the key of the session that a file belongs to. */
function sessionOf(path: string): string {
  return /^generation\((.*)\)$/.exec(path)?.[1] ?? path;
}

function databaseName(folder: string): string {
  return `aura-client/${folder}`;
}

function unusable(cause: unknown): ProtocolError {
  if (cause instanceof ProtocolError && cause.code === "Outdated") return cause;
  const fault = fileFault(cause);
  return new ProtocolError({
    code: "Storage",
    what: `this page cannot store the session: ${fault.what}`,
    todo: `${remedyOf(fault)}, or pass folder: false`,
    cause,
  });
}
