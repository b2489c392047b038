/** Translates SQLite failures into errors with advice for an operator. */
import { isError } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileFault } from "../../dsl/errors/file-error.ts";
import type { Fault } from "../../dsl/errors/file-error.ts";
import { errorCode } from "../../runtime/platform/node-host.ts";
import { unusable } from "./owner.ts";
import type { DatabaseOwner } from "./owner.ts";
import type { Conflict } from "./sqlite-rescue.ts";

export function noSpaceToGrow({ freeSpace }: DatabaseOwner): Fault {
  return { what: "the disk is full", todo: `Free space on that disk, or ${freeSpace}` };
}

export function noSpaceToRewrite(lackingBytes: number): Fault {
  return {
    what: "the disk has no space to rewrite it, so parts of deleted data remain in it",
    todo: `Free ${Math.ceil(lackingBytes / 1e6) + 4} MB on that disk`,
  };
}

export const LONG_READ: Fault = {
  what: "another program keeps reading it, so parts of deleted data remain in it",
  todo: "End that program's transaction, or wait for its backup to finish",
};

export function fileReplaced({ program }: DatabaseOwner): Fault {
  return {
    what: "the file was moved, replaced or deleted while it was open",
    todo: `Restart the ${program}. Without the file it begins empty, so to keep the data, stop it and put the file back first. A -wal file that belongs to another copy would damage it, so move that away`,
  };
}

export function logRemoved({ program }: DatabaseOwner): Fault {
  return {
    what: "its -wal or -shm file was deleted or replaced while it was open",
    todo: `Close other connections to it, and restart the ${program}. Make backups from another process`,
  };
}

export function logConflict({ program }: DatabaseOwner, conflict: Conflict): Fault {
  const loss =
    conflict === "keptOurs"
      ? "That program's changes were discarded"
      : `The ${program}'s latest writes may be lost`;
  return {
    what: `its -wal file was deleted while it was open, and another program then wrote to it. ${loss}`,
    todo: `Close that program, and restart the ${program}. If \`PRAGMA integrity_check\` reports damage, restore a backup`,
  };
}

/**
 * The fault for a process that wants to open a database while the running relay or server still
 * uses one of its files that is missing from the folder.
 */
export function servedWithoutFile({ program }: DatabaseOwner): Fault {
  return {
    what: `it, or its -wal or -shm file, was moved or deleted while a running ${program} has it open`,
    todo: `Stop the ${program}, which saves its latest writes, then try again`,
  };
}

/** SQLite's primary result codes: https://www.sqlite.org/rescode.html */
const BUSY = 5;
const READONLY = 8;
const IOERR = 10;
const CORRUPT = 11;
const FULL = 13;
const CANTOPEN = 14;
const NOTADB = 26;
/**
 * The result codes that suggest altered tables: ERROR (as for a missing column), CONSTRAINT and
 * MISMATCH.
 */
const ABOUT_TABLES: ReadonlySet<number> = new Set([1, 19, 20]);
const NO_ACCESS: Fault = {
  what: "it or its folder is not writable",
  todo: "Give this user write access to the folder and its files",
};
const FAULTS: ReadonlyMap<number, Fault> = new Map([
  [
    BUSY,
    {
      what: "another program has kept it locked",
      todo: "End that program's transaction, then try again",
    },
  ],
  [READONLY, NO_ACCESS],
  [CANTOPEN, NO_ACCESS],
  [
    IOERR,
    {
      what: "the disk failed to read or write it",
      todo: "Check the disk, its free space and this user's disk quota",
    },
  ],
  [FULL, noSpaceToWrite(0)],
]);
const DAMAGE: ReadonlyMap<number, string> = new Map([
  [CORRUPT, "it is damaged"],
  [NOTADB, "it is not a SQLite database"],
]);

/**
 * The fault for a full disk. It asks for the size of the write-ahead log plus a margin, because a
 * checkpoint may need that much.
 */
export function noSpaceToWrite(logBytes: number): Fault {
  return {
    what: "the disk is full",
    todo: `Free ${Math.ceil(logBytes / 1e6) + 4} MB on that disk, and end any long read of the database by another program`,
  };
}

export function isBusy(error: unknown): boolean {
  return resultCode(error) === BUSY;
}

/**
 * Returns true for errors that a read-only connection should retry. It gets READONLY until the
 * writer has set up the WAL index.
 */
export function isTransientForReader(error: unknown): boolean {
  return [BUSY, READONLY].includes(resultCode(error));
}

/**
 * Returns true if the error may mean a full disk. SQLite reports an exceeded quota, or no space for
 * its WAL index, as an I/O error.
 */
export function mayLackSpace(error: unknown): boolean {
  return (
    [FULL, IOERR].includes(resultCode(error)) || ["ENOSPC", "EDQUOT"].includes(errorCode(error))
  );
}

/**
 * Converts any failure of the database at `path` into a `ProtocolError`, with advice chosen by
 * SQLite's result code.
 */
export function sqliteError(owner: DatabaseOwner, path: string, cause: unknown): ProtocolError {
  if (cause instanceof ProtocolError) return cause;
  const code = resultCode(cause);
  const what = DAMAGE.get(code);
  if (what !== undefined)
    return unusable(owner, path, {
      what,
      todo: `Stop the ${owner.program} and check the disk, since a failed read looks the same. If \`PRAGMA integrity_check\` reports damage, restore its folder from a backup or move the file away`,
    });
  return unusable(
    owner,
    path,
    FAULTS.get(code) ?? (ABOUT_TABLES.has(code) ? changedTables(cause) : fileFault(cause)),
  );
}

function changedTables(cause: unknown): Fault {
  return {
    what: fileFault(cause).what,
    todo: "Check that no other program has changed its tables",
  };
}

function resultCode(error: unknown): number {
  return isError(error) && "rawCode" in error ? Number(error.rawCode) & 0xff : 0;
}
