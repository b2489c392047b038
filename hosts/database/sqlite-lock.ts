/**
 * Keeps a second process from *serving* the same SQLite database, that is, from running a relay or
 * server on it, since neither would be notified of the other's writes.
 */
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import { lockFolder } from "../../runtime/platform/node/index.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { pause } from "./connection.ts";
import { unusable } from "./owner.ts";
import type { DatabaseOwner } from "./owner.ts";
import { mayLackSpace, servedWithoutFile } from "./sqlite-errors.ts";
import { DiskSpace } from "./sqlite-space.ts";
import { createWriteLock } from "./sqlite-write-lock.ts";

const POLL_MS = 250;

/**
 * Waits while another process serves the database although its main, -wal or -shm file is missing,
 * and throws after `owner.lockWaitMs`. A new connection would recreate the file, and then disagree
 * with the serving process about the contents.
 */
export async function waitForServedFiles(
  path: string,
  clock: TimeSource,
  owner: DatabaseOwner,
): Promise<void> {
  const deadline = clock.epoch() + owner.lockWaitMs;
  while (["", "-wal", "-shm"].some((end) => !existsSync(path + end)) && isServed(path)) {
    if (clock.epoch() >= deadline) throw unusable(owner, path, servedWithoutFile(owner));
    await pause(clock, POLL_MS);
  }
}

/**
 * Returns true if a process holds the serving lock. It finds out by taking the lock and releasing
 * it at once.
 */
function isServed(path: string): boolean {
  const refusal = new Error("in use");
  try {
    if (existsSync(`${path}.lock/lock`)) lockFolder(`${path}.lock`, () => refusal)();
    return false;
  } catch (error) {
    return error === refusal;
  }
}

/**
 * Takes the exclusive lock for serving a database, and returns a function that releases it. It
 * waits up to `owner.lockWaitMs` for another holder to stop. It also creates the file of the
 * `WriteLock`, in the same folder.
 */
export async function lockForServing(
  path: string,
  clock: TimeSource,
  owner: DatabaseOwner,
): Promise<() => void> {
  const deadline = clock.epoch() + owner.lockWaitMs;
  let refusal: ProtocolError | undefined;
  const inUse = (holder: string): ProtocolError => (refusal = owner.inUse(holder, dirname(path)));
  // Use a separate folder for the lock, since the database's folder may also hold a ledger with its
  // own lock.
  nodeFiles.makeFolder(`${path}.lock`);
  for (;;) {
    try {
      createWriteLock(path);
      return lockFolder(`${path}.lock`, inUse);
    } catch (error) {
      // On a full disk, delete the reserve file to make room for the lock files, and try again.
      if (mayLackSpace(error) && new DiskSpace(path).releaseReserve()) continue;
      if (error !== refusal || clock.epoch() >= deadline)
        throw fileError(
          "Storage",
          `the ${owner.program} cannot take its lock in ${path}.lock`,
          error,
        );
    }
    await pause(clock, POLL_MS);
  }
}
