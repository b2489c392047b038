/**
 * Rewrites the logs when the quota has no space for a second copy. It deletes them one segment at a time, and posts that
 * segment's changes again: beforehand if they fit, and otherwise as soon as they do. So the relay lacks only a few at any time.
 */
import { ProtocolError } from "../../../../dsl/errors.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import { EVICTING } from "./batch.ts";
import type { Batch } from "./batch.ts";
import type { DocumentLibrary } from "./library.ts";
import type { DocumentLog } from "./log.ts";
import { sizeOf } from "./part.ts";
import type { DocumentPart, Part } from "./part.ts";
import { PIECE_BYTES } from "./pieces.ts";

/** What encoding and the relay add to a batch, at most. */
const OVERHEAD = { factor: 1.005, bytes: 4096 };
const BATCH_BYTES = 64 * 1024;

export class Eviction {
  readonly #library: DocumentLibrary;
  readonly #log: DocumentLog;
  readonly #isCurrent: () => boolean;
  readonly #seen = new Set<Part>();
  readonly #due: DocumentPart[] = [];
  /** The space that has been freed and not used again. */
  #free = 0;
  #isAnnounced = false;

  /** @param isCurrent whether `log` is still the one to post to */
  constructor(library: DocumentLibrary, log: DocumentLog, isCurrent: () => boolean) {
    [this.#library, this.#log, this.#isCurrent] = [library, log, isCurrent];
  }

  /**
   * Returns whether the relay has all the documents that it had before.
   *
   * @param logs indexed, with the current one last
   * @param mayStop asked whenever nothing is missing
   */
  async run(logs: readonly DocumentLog[], mayStop: () => boolean): Promise<boolean> {
    const { interruptions } = this.#log;
    const all = logs.flatMap((log) => (log.segments ?? []).map((one) => [log, one] as const));
    for (const [log, { cursor, bytes, documents }] of all) {
      if (this.#due.length === 0 && mayStop()) break;
      for (const [id, heads] of documents) this.#require(id, heads);
      await this.#postDue(false);
      const isUndisturbed = this.#isCurrent() && this.#log.interruptions === interruptions;
      if (!isUndisturbed || !log.isUnderstood) return false;
      await log.truncate(cursor);
      log.segments?.shift();
      log.bytes = Math.max(0, log.bytes - bytes);
      this.#free += bytes;
      await this.#postDue(mayStop() && log.segments?.[0]?.isContinuation !== true);
    }
    await this.#postDue(true);
    return this.#due.length === 0 && this.#post({ parts: [], remaining: this.#log.bytes });
  }

  /** The parts come from the library, because a log also holds messages that do not count. */
  #require(id: string, heads: readonly string[]): void {
    const { parts = [], detached = [] } = this.#library.documents.get(id) ?? {};
    const places = heads.map((hash) => parts.findIndex((part) => part.heads.includes(hash)));
    // Each part follows those that it needs, and any may hide a head that none names.
    const count = places.includes(-1) ? parts.length : Math.max(...places) + 1;
    for (const part of [...parts.slice(0, count), ...detached]) {
      if (!this.#seen.has(part)) this.#due.push({ id, part });
      this.#seen.add(part);
    }
  }

  /** A refused batch of several pieces wastes space, so it waits until it is sure to fit, or this is its last chance. */
  async #postDue(isLast: boolean): Promise<void> {
    if (!this.#isAnnounced)
      this.#isAnnounced = await this.#post({ parts: [], remaining: EVICTING });
    for (const parts of batches(this.#due, Infinity, BATCH_BYTES, ({ part }) => sizeOf([part]))) {
      const size = sizeOf(parts.map(({ part }) => part)) * OVERHEAD.factor + OVERHEAD.bytes;
      if (!isLast && size > Math.max(this.#free, PIECE_BYTES)) return;
      if (!(await this.#post({ parts }))) return;
      this.#due.splice(0, parts.length);
    }
  }

  async #post(batch: Batch): Promise<boolean> {
    const { bytes } = this.#log;
    try {
      const isPosted = this.#isCurrent() && (await this.#log.post(batch));
      this.#free = Math.max(0, this.#free - (this.#log.bytes - bytes));
      return isPosted;
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      this.#free = 0;
      return false;
    }
  }
}
