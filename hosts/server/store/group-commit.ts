/** Lets the writes of one event loop iteration share a commit, and so one fsync and one round trip. */
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { soon } from "../../../runtime/time/wall-clock.ts";
import { DEADLINE_MS, ROW_BYTES } from "../../database/connection.ts";
import type { SessionWrite } from "./session-tables.ts";

export interface ServiceWrite {
  readonly service: string;
  readonly write: SessionWrite;
}

interface Pending extends ServiceWrite {
  readonly resolve: (isWritten: boolean) => void;
  readonly reject: (error: unknown) => void;
}

interface Committer {
  /** Splits the writes that are due into those that can share a commit. */
  readonly batchesOf: <Write extends ServiceWrite>(due: Write[]) => readonly Write[][];
  /** Commits a batch, and says for each write whether it took effect. */
  readonly commit: (batch: readonly ServiceWrite[]) => Promise<readonly boolean[]>;
  /** Whether a batch that has failed with this error may be tried again. */
  readonly mayRetry: (error: unknown) => boolean;
}

export class GroupCommit {
  readonly #committer: Committer;
  readonly #clock: TimeSource;
  readonly #pending: Pending[] = [];

  constructor(committer: Committer, clock: TimeSource) {
    this.#committer = committer;
    this.#clock = clock;
  }

  /** Queues a write for the next commit. Resolves with false if its version or its room is taken. */
  add(service: string, write: SessionWrite): Promise<boolean> {
    if (this.#pending.length === 0)
      soon(() => {
        for (const batch of this.#committer.batchesOf(this.#pending.splice(0)))
          void this.#commit(batch);
      });
    return new Promise((resolve, reject) =>
      this.#pending.push({ service, write, resolve, reject }),
    );
  }

  async #commit(batch: readonly Pending[]): Promise<void> {
    const deadline = this.#clock.epoch() + DEADLINE_MS;
    try {
      const results = await this.#committer.commit(batch);
      batch.forEach(({ resolve }, at) => resolve(results[at] === true));
    } catch (error) {
      // Retry a failed batch one write at a time, since the cause may be a single write, such as
      // one too large for the disk. A batch that has used up its deadline is not retried.
      const retriesSingly =
        batch.length > 1 && this.#clock.epoch() < deadline && this.#committer.mayRetry(error);
      for (const pending of batch) {
        if (retriesSingly) void this.#commit([pending]);
        else pending.reject(error);
      }
    }
  }
}

export function sizeOf({ head, events, secrets }: SessionWrite): number {
  return ROW_BYTES + head.length + (events?.length ?? 0) + (secrets?.length ?? 0);
}
