/**
 * Frees quota at the relay by rewriting the document logs in place (an *eviction*), when there is
 * no space for a second copy. Each data key has a log, and only the *current* key's log is written
 * to.
 *
 * A log is handled one *segment* at a time, a page of messages that the relay can delete. The
 * segment's changes are posted again at the end of the current log, using the relay's *headroom* (a
 * temporary allowance above the quota), and only then is the segment deleted. No change is ever
 * missing from the relay, so an eviction can stop at any point, and any device can restart it.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { batches } from "../../../runtime/ledger/sync/batches.ts";
import { EVICTING } from "./batch.ts";
import type { Batch } from "./batch.ts";
import type { DocumentLibrary } from "./library.ts";
import type { DocumentLog } from "./log.ts";
import { TOMBSTONE, includesAll, isTombstone, partsUpTo, sizeOf } from "./part.ts";
import type { DocumentPart, Part } from "./part.ts";
import { partsIn } from "./segments.ts";
import type { Segment, Upload } from "./segments.ts";

const BATCH_BYTES = 64 * 1024;

interface EvictionOptions {
  readonly library: DocumentLibrary;
  /** The log of the current data key, to which the changes are posted again. */
  readonly current: DocumentLog;
  /** The document logs of all data keys but the current one. */
  readonly old: readonly DocumentLog[];
  /**
   * Returns false once the eviction must stop, because the current log has been closed or replaced.
   */
  readonly mayContinue: () => boolean;
  /**
   * Returns true if a recovery would obtain the current log's data key. Until then, older logs must
   * keep their changes.
   */
  readonly isKeyRecoverable: () => boolean;
}

export class Eviction {
  readonly #options: EvictionOptions;
  /** The current log's count of reconnections and gaps when the eviction began. */
  readonly #interruptionsAtStart: number;
  /**
   * For each document id, its parts (chunks of changes) in the segments not yet deleted, in log
   * order, each with the log that holds it.
   */
  readonly #partsAtRelay = new Map<string, Map<Part, DocumentLog>>();
  readonly #repostedParts = new Set<Part>();
  #isKeyRecoverable = false;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#interruptionsAtStart = options.current.interruptions;
  }

  /**
   * Frees relay quota by rewriting the document logs, and returns true if it has rewritten all of
   * them. Two empty batches enclose the work: `remaining: EVICTING` makes the other devices stop
   * posting, and the last one lets them resume and gives them the log's new size.
   */
  async run(): Promise<boolean> {
    const { current, old } = this.#options;
    await this.#post({ parts: [], remaining: EVICTING });
    await falseIfOverQuota(current.abandonUploads());
    const isDone = await this.#rewrite([...old, current]);
    return (await this.#post({ parts: [], remaining: current.bytes })) && isDone;
  }

  /**
   * Rewrites the relay's document logs in place: indexes them, posts the tombstones, erases useless
   * segments (pages of messages), and then moves the remaining ones. Returns false at the first one
   * that cannot be moved.
   */
  async #rewrite(logs: readonly DocumentLog[]): Promise<boolean> {
    const indexes = new Map<DocumentLog, readonly Segment[]>();
    for (const log of logs) {
      await log.index();
      if (log.segments === undefined) return false;
      indexes.set(log, [...log.segments]);
      for (const upload of new Set(log.segments.flatMap(({ uploads }) => [...uploads])))
        for (const { id, part } of upload.counts ? upload.parts : [])
          getOrMake(this.#partsAtRelay, id, () => new Map()).set(part, log);
    }
    const tombstones = [...this.#options.library.documents.keys()]
      .filter((id) => this.#isRemoved(id))
      .map((id) => ({ id, part: TOMBSTONE }));
    // A tombstone marks a document as removed. Post them all again first, so that the segments with
    // the old ones can be erased. A relay without headroom may refuse them until space has been
    // freed, so they are tried again at the end.
    const areTombstonesPosted = await this.#postAll(tombstones);
    for (const [log, segments] of indexes)
      await this.#eraseWaste(log, segments, areTombstonesPosted);
    for (const [log, segments] of indexes)
      for (const segment of segments)
        if (!(await this.#repostAndDelete(log, segment))) return false;
    return areTombstonesPosted || this.#postAll(tombstones);
  }

  /**
   * Erases the log's segments (pages of messages) that hold only removed documents and interrupted
   * uploads. This comes first, because they could otherwise permanently use up the relay's
   * allowance above the quota.
   */
  async #eraseWaste(
    log: DocumentLog,
    segments: readonly Segment[],
    areTombstonesPosted: boolean,
  ): Promise<void> {
    const isWaste = ({ isOpen, parts }: Upload): boolean =>
      (!isOpen || log !== this.#options.current) &&
      parts.every(
        ({ id, part }) => this.#isRemoved(id) && (areTombstonesPosted || !isTombstone(part)),
      );
    // Never erase the last segment, since readers' cursors point into it.
    for (const [at, { cursor, uploads }] of segments.slice(0, -1).entries())
      if ([...uploads].every(isWaste) && this.#mayDelete(log))
        await log.erase({ after: segments[at - 1]?.cursor ?? "", upTo: cursor });
  }

  /**
   * Posts again the document changes that only this segment (page) of the relay's log holds, and
   * then deletes it. Returns true if it was deleted.
   */
  async #repostAndDelete(log: DocumentLog, segment: Segment): Promise<boolean> {
    const { current, isKeyRecoverable } = this.#options;
    const liveParts = partsIn(segment).filter(({ id }) => !this.#isRemoved(id));
    // Keep a log segment with part of an upload that another device may still complete.
    if (log === current && [...segment.uploads].some(({ isOpen }) => isOpen)) return false;
    // Move changes out of an old log only if a recovery could decrypt them in the current one.
    if (log !== current && liveParts.length > 0 && !(this.#isKeyRecoverable ||= isKeyRecoverable()))
      return false;
    const heads = new Map<string, string[]>();
    for (const { id, part } of liveParts) {
      this.#partsAtRelay.get(id)?.delete(part);
      getOrMake(heads, id, () => []).push(...part.heads);
    }
    const due = [...heads].flatMap(([id, hashes]) => this.#partsToRepost(log, id, hashes));
    if (!(await this.#postAll(due)) || !this.#mayDelete(log)) return false;
    for (const { part } of due) this.#repostedParts.add(part);
    await log.truncate(segment.cursor);
    log.segments?.shift();
    log.bytes = Math.max(0, log.bytes - segment.bytes);
    return true;
  }

  /**
   * Returns the local parts (chunks of changes) of a document up to `heads` that must be posted
   * again before a log segment is deleted, omitting those that the relay also has in a later
   * segment.
   */
  #partsToRepost(log: DocumentLog, id: string, heads: readonly string[]): readonly DocumentPart[] {
    const { library, current } = this.#options;
    const { parts = [], detached = [] } = library.documents.get(id) ?? {};
    const hashesInLaterSegments = new Set<string>();
    // Count copies only in this log and the current one. Another device may be deleting the other
    // old logs in a different order.
    for (const [part, holdingLog] of this.#partsAtRelay.get(id) ?? [])
      if (
        [log, current].includes(holdingLog) &&
        (part.isWhole || includesAll(hashesInLaterSegments, part.base))
      )
        for (const hash of [...part.heads, ...part.base]) hashesInLaterSegments.add(hash);
    const copied = new Set(partsUpTo(parts, hashesInLaterSegments));
    const partIndexes = heads.map((hash) => parts.findIndex((part) => part.heads.includes(hash)));
    // Parts are stored in dependency order, so a prefix suffices. A head that no part lists may be
    // inside any part, so then take all.
    const count = partIndexes.includes(-1) ? parts.length : Math.max(...partIndexes) + 1;
    return [...parts.slice(0, count), ...detached]
      .filter((part) => !copied.has(part) && !this.#repostedParts.has(part))
      .map((part) => ({ id, part }));
  }

  #isRemoved(id: string): boolean {
    return this.#options.library.documents.get(id)?.isRemoved === true;
  }

  /**
   * Returns true if deleting from the log is safe: the connection has been unbroken, so the
   * reposted changes are still at the relay, and the log has no message that this device could not
   * apply.
   */
  #mayDelete(log: DocumentLog): boolean {
    const { current, mayContinue } = this.#options;
    return (
      mayContinue() && current.interruptions === this.#interruptionsAtStart && log.isFullyApplied
    );
  }

  async #postAll(all: readonly DocumentPart[]): Promise<boolean> {
    for (const parts of batches(all, Infinity, BATCH_BYTES, ({ part }) => sizeOf([part])))
      if (!(await this.#post({ parts }))) return false;
    return true;
  }

  async #post(batch: Batch): Promise<boolean> {
    const { current, mayContinue } = this.#options;
    return mayContinue() && falseIfOverQuota(current.post(batch, "headroom"));
  }
}

async function falseIfOverQuota<Result>(request: Promise<Result>): Promise<Result | false> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    return false;
  }
}
