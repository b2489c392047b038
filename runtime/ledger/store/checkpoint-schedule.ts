/**
 * Decides when to write a checkpoint, the saved index that makes a ledger quick to reopen. A
 * checkpoint's cost grows with the number of events, in memory and archived, so a larger ledger
 * waits for more new events between checkpoints.
 */
import type { Checkpoint } from "../archive/checkpoint.ts";
import type { StoredLedger } from "./stored-ledger.ts";
import { LEAF_BYTES } from "../archive/expiry.ts";

const MIN_EVENTS_WHILE_OPEN = 512;
const MIN_EVENTS_ON_CLOSE = 128;

export class CheckpointSchedule {
  readonly #ledger: StoredLedger;
  #inMemoryAtCheckpoint = 0;
  #expiredAtCheckpoint = 0;
  #constitutionAtCheckpoint = "";

  constructor(ledger: StoredLedger, last: Checkpoint | undefined) {
    this.#ledger = ledger;
    if (last !== undefined) {
      this.#inMemoryAtCheckpoint = last.admitted.length;
      // Table 2 lists the expired events, in entries of `LEAF_BYTES` each.
      this.#expiredAtCheckpoint = (last.tables[2]?.length ?? 0) / LEAF_BYTES;
      this.#constitutionAtCheckpoint = last.constitution;
    }
  }

  /**
   * Whether to write a checkpoint now. `isClosing` lowers the number of new events that it takes.
   */
  isDue(isClosing: boolean): boolean {
    const { history, state, total } = this.#ledger;
    // Checkpoint at once after old events have expired, so that they leave the disk. Do so too
    // after a membership change, because replaying a member's removal on the next opening would
    // read the whole archive.
    if (history.expired.size !== this.#expiredAtCheckpoint) return true;
    if (
      history.archive.segments.size > 0 &&
      state.constitution.hash !== this.#constitutionAtCheckpoint
    )
      return true;
    const added = this.#countInMemory() - this.#inMemoryAtCheckpoint;
    return (
      added >=
      (isClosing
        ? MIN_EVENTS_ON_CLOSE
        : Math.max(MIN_EVENTS_WHILE_OPEN, this.#inMemoryAtCheckpoint / 2, total / 256))
    );
  }

  /**
   * Restarts the count of new events after a checkpoint attempt, even a failed one, so that a full
   * disk is not retried at every event.
   */
  reset(): void {
    const { history, state } = this.#ledger;
    this.#inMemoryAtCheckpoint = this.#countInMemory();
    this.#expiredAtCheckpoint = history.expired.size;
    this.#constitutionAtCheckpoint = state.constitution.hash;
  }

  #countInMemory(): number {
    return this.#ledger.size - this.#ledger.history.archive.events.size;
  }
}
