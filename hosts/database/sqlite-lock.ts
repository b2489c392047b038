/** Keeps a second process from serving a SQLite database: neither would hear of the other's writes. */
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
import { createWriteTurn } from "./sqlite-turn.ts";

const POLL_MS = 250;

/** A new connection would create a missing file, and then disagree with the serving process about the database's contents. */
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

function isServed(path: string): boolean {
  const refusal = new Error("in use");
  try {
    if (existsSync(`${path}.lock/lock`)) lockFolder(`${path}.lock`, () => refusal)();
    return false;
  } catch (error) {
    return error === refusal;
  }
}

/** Returns how to unlock. */
export async function lockForServing(
  path: string,
  clock: TimeSource,
  owner: DatabaseOwner,
): Promise<() => void> {
  const deadline = clock.epoch() + owner.lockWaitMs;
  let refusal: ProtocolError | undefined;
  const inUse = (holder: string): ProtocolError => (refusal = owner.inUse(holder, dirname(path)));
  // A folder of its own, since the database's may also hold a ledger.
  nodeFiles.makeFolder(`${path}.lock`);
  for (;;) {
    try {
      createWriteTurn(path);
      return lockFolder(`${path}.lock`, inUse);
    } catch (error) {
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
