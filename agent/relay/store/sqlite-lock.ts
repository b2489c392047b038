/** Keeps a second relay off a SQLite database: the two would not forward messages between their devices. */
import { dirname } from "node:path";
import { ProtocolError } from "../../../dsl/errors.ts";
import { fileError } from "../../../dsl/file-error.ts";
import { lockFolder } from "../../../runtime/store/folder-lock.ts";
import { nodeFiles } from "../../../runtime/store/node-files.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { pause } from "./database.ts";
import { mayLackSpace } from "./sqlite-errors.ts";
import { DiskSpace } from "./sqlite-space.ts";

/** A relay that is stopping gives its connections two seconds to close. */
const [WAIT_MS, POLL_MS] = [2500, 250];

/** Returns how to unlock. */
export async function lockForServing(path: string, clock: TimeSource): Promise<() => void> {
  const deadline = clock.epoch() + WAIT_MS;
  let refusal: ProtocolError | undefined;
  const inUse = (holder: string): ProtocolError =>
    (refusal = new ProtocolError({
      code: "InvalidInput",
      what: `another relay (${holder}) is using ${dirname(path)}`,
      todo: "Stop it, or use another folder. Several relay processes can share only a PostgreSQL database",
    }));
  // A folder of its own, since the relay's may also hold a ledger.
  nodeFiles.makeFolder(`${path}.lock`);
  for (;;) {
    try {
      return lockFolder(`${path}.lock`, inUse);
    } catch (error) {
      if (mayLackSpace(error) && new DiskSpace(path).releaseReserve()) continue;
      if (error !== refusal || clock.epoch() >= deadline)
        throw fileError("Storage", `the relay cannot take its lock in ${path}.lock`, error);
    }
    await pause(clock, POLL_MS);
  }
}
