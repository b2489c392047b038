/**
 * Decides when to write a checkpoint, the saved index that makes a ledger quick to reopen. Its cost
 * grows with the events in memory and with the archive's index, so the number of new events that it
 * waits for grows too.
 */
import type { Checkpoint } from "../archive/checkpoint.ts";
import type { StoredLedger } from "./stored-ledger.ts";
import { LEAF_BYTES } from "../archive/expiry.ts";

const MIN_EVENTS_WHILE_OPEN = 512;
const MIN_EVENTS_ON_CLOSE = 128;

export class CheckpointSchedule {
  readonly #ledger: StoredLedger;
  #inMemory = 0;
  #expired = 0;
  #constitution = "";

  constructor(ledger: StoredLedger, last: Checkpoint | undefined) {
    this.#ledger = ledger;
    if (last !== undefined) {
      this.#inMemory = last.admitted.length;
      this.#expired = (last.tables[2]?.length ?? 0) / LEAF_BYTES;
      this.#constitution = last.constitution;
    }
  }

  isDue(isClosing: boolean): boolean {
    const { history, state, total } = this.#ledger;
    // Checkpoint at once after an expiry, so that deleted events leave the disk, and after a
    // membership change, because replaying a removal reads the whole archive.
    if (history.expired.size !== this.#expired) return true;
    if (history.archive.segments.size > 0 && state.constitution.hash !== this.#constitution)
      return true;
    const added = this.#countInMemory() - this.#inMemory;
    return (
      added >=
      (isClosing
        ? MIN_EVENTS_ON_CLOSE
        : Math.max(MIN_EVENTS_WHILE_OPEN, this.#inMemory / 2, total / 256))
    );
  }

  /**
   * Restarts the count after a checkpoint attempt, even a failed one, so that a full disk is not
   * retried at every event.
   */
  reset(): void {
    const { history, state } = this.#ledger;
    this.#inMemory = this.#countInMemory();
    this.#expired = history.expired.size;
    this.#constitution = state.constitution.hash;
  }

  #countInMemory(): number {
    return this.#ledger.size - this.#ledger.history.archive.events.size;
  }
}
