/** Node's file system with its folder lock. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { TimeSource } from "../time/time-source.ts";
import { waitUntil } from "../time/wait-until.ts";
import { atOnce } from "./files.ts";
import type { Disk, Files } from "./files.ts";
import { lockFolder, nodeFileAccess } from "./node/index.ts";

export const nodeFiles: Files = Object.freeze({ ...nodeFileAccess, lock: lockFolder });

/**
 * Returns a `Disk` on Node's file system. Its writes are synchronous, so there is never anything to
 * wait for.
 * @throws ProtocolError `Storage` for an empty `folder`, whose subfolders would be at the root of the file system
 */
export function nodeDisk(folder: string): Disk {
  if (typeof folder !== "string" || folder === "")
    throw new ProtocolError({
      code: "Storage",
      what: "the device's folder is not given as a path",
      todo: 'Pass folder as a string that is not empty, such as ".aura/laptop"',
    });
  const settle = async (): Promise<void> => undefined;
  return { files: nodeFiles, afterWriting: atOnce, settle, close: settle };
}

/**
 * The polling interval for a folder's lock, in milliseconds. The operating system does not announce
 * that a lock is free.
 */
const LOCK_POLL_MS = 250;

/**
 * Waits until no process has the folder's lock. Any other failure is left to the attempt to open it.
 *
 * @throws the signal's reason
 */
export async function untilUnlocked(
  folder: string,
  time: TimeSource,
  signal: AbortSignal | undefined,
): Promise<void> {
  for (;;) {
    signal?.throwIfAborted();
    try {
      return lockFolder(folder)();
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.reason !== "AlreadyOpen") return;
    }
    const deadline = { time, epoch: time.epoch() + LOCK_POLL_MS };
    await waitUntil(() => false, { watch: () => () => undefined, deadline, signal });
  }
}
