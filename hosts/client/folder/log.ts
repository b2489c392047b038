/** The storage interface for a client session's records, implemented on disk and in the browser. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Fence, LossListener } from "../../../runtime/platform/files.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";

/**
 * The record log of one client session. Records are appended, except that compaction replaces the
 * whole log. It is locked until it is closed.
 */
export interface SessionLog {
  /** The records that the log held when it was opened. */
  readonly records: readonly Uint8Array[];
  /** Present in a browser. */
  readonly fence?: Fence;
  /**
   * Appends records or replaces the whole log, and resolves once the write is durable. After a
   * crash, an append leaves a prefix of its records, and a replacement leaves either the old or the
   * new log.
   */
  write(records: readonly Uint8Array[], isReplacement: boolean): Promise<void>;
  /** Releases the lock, after deleting the log if `isRemoved` is true. */
  close(isRemoved: boolean): Promise<void>;
}

/**
 * Opens and locks the log named `key` in `folder`, and removes the folder's other logs that are
 * abandoned (`expiry.ts`). In a browser, `listener` is notified if another tab
 * deletes or upgrades the database, or takes the session over.
 * @throws ProtocolError with the reason `AlreadyOpen` if it is locked
 */
export type OpenLog = (
  folder: string,
  key: string,
  time: TimeSource,
  listener?: LossListener,
) => Promise<SessionLog>;

export interface Storage {
  readonly open: OpenLog;
  /** Lists the keys of a folder's logs. */
  readonly keys: (folder: string) => Promise<readonly string[]>;
}

export function damaged(folder: string, key: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    what: `the stored ${key} in ${folder} is damaged`,
    todo: "Find out from the server how the session ended. Then delete it, or pass another folder",
  });
}

/**
 * Returns the error for a session whose log is locked. `holder` describes the owner of the lock.
 */
export function alreadyOpen(holder: string, folder: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "AlreadyOpen",
    what: `${holder} is running this session from ${folder}`,
    todo: "Continue there, or close that run first. For a second session, pass other params or another folder",
  });
}

export function stillUndoing(folder: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "AlreadyOpen",
    what: `an earlier call of connect is still undoing the steps of this session in ${folder}`,
    todo: "Connect again when its undo has returned, or pass other params or another folder",
  });
}
