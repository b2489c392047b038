/**
 * Posts the document changes that the relay lacks. The relay has one log for each data key. Changes
 * go to the *current* key's log, and the *old* logs are those of the other keys. A key's *escrow*
 * is the copy of it that a recovery can decrypt. Escrows reach the relay through `storedSets`, the
 * account's records that the relay keeps without expiry, under the same quota.
 *
 * To stay within the relay's quota, this also deletes superseded messages in four ways:
 * - A *rewrite* posts every document whole, and deletes everything before that.
 * - *Retiring* deletes an old log once the current log has its documents.
 * - *Trimming* deletes the start of an old log while its documents are still being moved.
 * - An *eviction* rewrites the logs in place, page by page, when the quota is full.
 *
 * The changes come from the *library*, this device's copy of the documents, which holds them as
 * *parts*, opaque chunks of Automerge changes. A part is *detached* if the library does not know
 * the changes that it builds on. After a new key, a new relay or lost messages, the device makes a
 * *survey*: it marks all parts as unsent, and reads the log to learn which of them the relay has.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { batches } from "../../../runtime/ledger/sync/batches.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import { onlineMembers } from "../account/context.ts";
import { writeRecord } from "../account/secret-records.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { isRetired } from "./authors.ts";
import { announcement } from "./batch.ts";
import type { DocumentLibrary } from "./library.ts";
import { announceUse, isWrappedForKits } from "./log-use.ts";
import type { DocumentLog } from "./log.ts";
import type { DocumentLogs } from "./logs.ts";
import { sizeOf } from "./part.ts";
import type { DocumentPart } from "./part.ts";
import { PIECE_BYTES } from "./pieces.ts";
import { partsIn } from "./segments.ts";
import { hasUnsentKit } from "../account/kit-services.ts";

/** A log is rewritten when it exceeds twice the size of the documents by this many bytes. */
const SLACK_BYTES = 32 * 1024;
/**
 * The maximum size of a batch after the relay has refused one, so that the last of the quota can
 * still be used.
 */
const SMALL_BATCH_BYTES = 4096;
/**
 * After this many evictions (in-place rewrites of the logs when the quota is full) have failed in a
 * row, the next waits for a new connection or for the documents to shrink.
 */
const EVICTION_ATTEMPTS = 3;
/** The longest backoff after a failed task, in epochs. */
const MAX_BACKOFF = 30;
/**
 * Epochs that each online device waits longer than the previous one before it posts after a
 * *survey*, in which a device finds out again what the relay lacks. The others probably survey too,
 * and would post the same changes.
 */
const STAGGER_EPOCHS = 2;
/**
 * The most epochs that this device waits for another one's upload after finding out again what the
 * relay lacks, or for the next message of another's eviction (an in-place rewrite of the logs).
 */
const MAX_PEER_WAIT_EPOCHS = 60;

export interface UploaderOptions {
  readonly open: DeviceContext;
  readonly library: DocumentLibrary;
  readonly logs: DocumentLogs;
  /** Schedules a call of `update`, at once or in the given epoch. */
  readonly wake: (epoch?: number) => void;
  /** Has the `Repo` work out how this device's parts of a document relate to the relay's. */
  readonly reconcile: (id: string) => void;
}

export class Uploader {
  /**
   * The quota error, from the relay's first refusal of an upload until it has all document changes.
   */
  error: ProtocolError | undefined;
  /** Counts the quota refusals that freeing space did not resolve. */
  refusals = 0;
  /** True while an upload task is running. */
  isBusy = false;
  /** The number of upload tasks that have ended, with or without success. */
  finished = 0;
  readonly #options: UploaderOptions;
  /** The epoch before which no task starts, because of a backoff or the delay after a survey. */
  #notBefore = -Infinity;
  #failures = 0;
  /**
   * The delay before posting after a survey of what the relay lacks: its latest `end`, and the
   * number of other devices' messages (`pieces`) at the last check. It is extended while that
   * number grows in the middle of an upload.
   */
  #surveyDelay: { readonly end: number; pieces: number } | undefined;
  /**
   * The documents' size at the last eviction, an in-place rewrite of the relay's logs to free
   * quota. Until the relay has all changes, another gains nothing unless the documents have shrunk
   * since.
   */
  #sizeAtEviction = Infinity;
  #failedEvictions = 0;
  #stopAwaitingReconnect: (() => void) | undefined;
  /**
   * True if the detached parts (changes whose predecessors this device lacks) must be posted again.
   * This device does not track which of them the relay has, so it posts all after a survey, which
   * reads the relay's log to learn what it holds.
   */
  #mustRepostDetached = false;
  /** True if the relay has refused a batch since space was last freed. */
  #isQuotaFull = false;
  /** The size of the log after a rewrite that failed. The next one waits until the log has grown. */
  #logSizeAtFailedRewrite = -Infinity;

  constructor(options: UploaderOptions) {
    this.#options = options;
  }

  /** Ends the backoff after a failed upload. */
  retry(): void {
    if (this.#failures > 0) this.#notBefore = -Infinity;
  }

  /**
   * Starts the next upload task, unless one is running, the logs are not fully read, another device
   * is evicting, or a delay has not passed.
   */
  update(): void {
    const { open, library, logs, wake } = this.#options;
    const log = logs.current;
    if (this.error !== undefined && library.unsent().length === 0) {
      this.error = undefined;
      this.#isQuotaFull = false;
    }
    if (this.isBusy || log === undefined || !this.#mayPost(log)) return;
    if (log.isEvictedByOther) {
      const waitsUntil = log.lastForeignAt + MAX_PEER_WAIT_EPOCHS;
      return open.time.epoch() < waitsUntil ? wake(waitsUntil) : logs.readAgain();
    }
    this.#delayAfterSurvey(log);
    if (open.time.epoch() < this.#notBefore) return wake(this.#notBefore);
    const task = this.#nextTask(log);
    if (task === undefined || !logs.confirmMembers()) return;
    if (!announceUse(open, log)) return wake(open.time.epoch() + 1);
    this.isBusy = true;
    void this.#run(task).finally(() => {
      this.isBusy = false;
      this.finished = this.finished + 1;
      wake();
    });
  }

  /**
   * Tries to free quota by trimming old logs, or else by an eviction. Returns false if neither is
   * possible.
   */
  async #makeSpace(): Promise<boolean> {
    for (const old of this.#options.logs.old)
      if (old.bytes > 0 && old.segments === undefined) await old.index();
    return (await this.#trimOldLogs()) || (this.#mayEvict() && this.#evict());
  }

  /**
   * Returns true if this is the current log, all logs and the membership are up to date, and this
   * device is neither removed nor catching up after a restore.
   */
  #mayPost(log: DocumentLog): boolean {
    const { open, logs } = this.#options;
    const isReady = logs.current === log && logs.isCurrent && logs.knowsMembers;
    return isReady && !log.shutsOutDevice && open.standing().restoring === undefined;
  }

  /**
   * Delays posting after this device has found out again which changes the relay lacks, so that the
   * `Repo` can find changes that the relay has after all, and other devices can post first.
   */
  #delayAfterSurvey(log: DocumentLog): void {
    const { open, library, logs, reconcile } = this.#options;
    const now = open.time.epoch();
    const unsent = library.unsent();
    if (logs.isSurveying && unsent.length > 0) {
      const { voters } = open.ledger.state.constitution;
      const online = onlineMembers(open.account);
      const rank = voters.filter(({ id }) => id < open.device.id && online.includes(id)).length;
      this.#surveyDelay = { end: now + MAX_PEER_WAIT_EPOCHS, pieces: log.foreignPieces };
      this.#notBefore = now + 1 + STAGGER_EPOCHS * rank;
      for (const id of unsent)
        if (library.documents.get(id)?.postedHeads.length !== 0) reconcile(id);
    }
    this.#mustRepostDetached ||= logs.isSurveying && this.#detachedParts().length > 0;
    logs.isSurveying = false;
    const delay = this.#surveyDelay;
    if (delay === undefined || now < this.#notBefore) return;
    const isOtherPosting = !log.isBetweenUploads && log.foreignPieces > delay.pieces;
    delay.pieces = log.foreignPieces;
    if (isOtherPosting && now < delay.end) this.#notBefore = now + STAGGER_EPOCHS;
    else this.#surveyDelay = undefined;
  }

  /** Returns the most urgent upload task, if any. A task resolves with true if it succeeded. */
  #nextTask(log: DocumentLog): (() => Promise<boolean>) | undefined {
    const { open, library, logs } = this.#options;
    // Check for bloat only after posting, so that only the device that made the log grow rewrites
    // it, and not all its readers at once.
    if (library.unsent().length > 0)
      return async () => (await this.#postUnsent(log)) && this.#rewriteIfBloated(log);
    if (open.isClosed) return undefined;
    if (this.#mustRepostDetached) return () => this.#postDetached(log);
    // Changes by a removed or unknown author have been accepted or discarded here. Delete them from
    // the log, so that other devices stop asking their users.
    if (log.hadUnverified && this.#mayTruncate(log)) return () => this.#rewrite(log);
    const old = logs.old.find(({ bytes, isFullyApplied }) => bytes > 0 && isFullyApplied);
    if (old !== undefined && this.#mayRetire()) return () => this.#retireOldLog(old, log);
    // If the relay refuses the account's own records, removed documents may be filling the quota
    // even though nothing is unsent.
    const isRefused = open.relay?.accountChannel.storedSets.isRefused === true;
    return isRefused && this.#mayEvict() ? () => this.#evict() : undefined;
  }

  /**
   * Runs an upload task. If the relay refuses it for lack of quota, tries to free space, and sets
   * `error` if that fails. Any remaining failure starts a backoff.
   */
  async #run(task: () => Promise<boolean>): Promise<void> {
    const { open } = this.#options;
    try {
      if (await task()) return void (this.#failures = 0);
    } catch (error) {
      const code = error instanceof ProtocolError ? error.code : undefined;
      if (error instanceof ProtocolError && code === "Storage") {
        this.#isQuotaFull = !(await this.#makeSpace().catch(() => false));
        if (!this.#isQuotaFull) return;
        if (this.#options.library.unsent().length > 0)
          this.error ??= overQuotaError(open, error, this.#awaitsGuardians());
        this.refusals += 1;
      } else if (code !== "Aborted") open.options.onError(error);
    }
    this.#notBefore = open.time.epoch() + backoff(this.#failures, { first: 1, max: MAX_BACKOFF });
    this.#failures += 1;
  }

  /**
   * Posts one batch with the smallest unsent documents, so that a large one blocks no other. The
   * batch also lists the ids of the new documents that must wait, so that a reader that follows a
   * link to one knows that it is coming. While documents move out of an old log, they go in that
   * log's order instead, so that `#trimOldLogs` can delete its start.
   */
  async #postUnsent(log: DocumentLog): Promise<boolean> {
    const { open, library, logs } = this.#options;
    const isLeavingOldLog = !logs.keepsOld && logs.old.some(({ bytes }) => bytes > 0);
    const idsInOldLogOrder = logs.old.flatMap(({ segments = [] }) =>
      segments.flatMap(partsIn).map(({ id }) => id),
    );
    const unsent = [...new Set([...idsInOldLogOrder, ...library.unsent()])].flatMap((id) => {
      const history = library.documents.get(id);
      return history?.hasUnsent === true ? { id, history, size: history.unsentSize } : [];
    });
    if (!isLeavingOldLog || this.#isQuotaFull) unsent.sort((a, b) => a.size - b.size);
    const limit = this.#isQuotaFull ? SMALL_BATCH_BYTES : PIECE_BYTES;
    const [first = []] = batches(unsent, Infinity, limit, ({ size }) => size);
    const waiting = (this.#isQuotaFull ? [] : unsent.slice(first.length)).filter(
      ({ id, history }) => !log.announced.has(id) && history.postedHeads.length === 0,
    );
    const parts = first.map(({ id, history }) => ({ id, part: history.unsent() }));
    // Before the first post to a log, send its data key's escrow (the copy that a recovery can
    // decrypt), because the documents may use up the quota.
    if (log.bytes === 0) open.relay?.accountChannel.storedSets.flush();
    if (!(await log.post({ parts: [...parts, ...waiting.map(({ id }) => announcement(id))] })))
      return false;
    if (first.length === unsent.length) this.#sizeAtEviction = Infinity;
    await this.#trimOldLogs();
    return true;
  }

  /**
   * Deletes the leading pages of each old log whose documents the current log already has, so that
   * two logs need little more space than one. It skips a log whose pages `index` has not listed.
   * Returns true if it deleted any.
   */
  async #trimOldLogs(): Promise<boolean> {
    const { library, logs } = this.#options;
    const isNeeded = (id: string): boolean => {
      const history = library.documents.get(id);
      if (history === undefined || history.isRemoved) return false;
      return history.hasUnsent || history.detached.length > 0;
    };
    let isTrimmed = false;
    for (const old of logs.old) {
      const { segments = [] } = old;
      const end = segments.findIndex((one) => partsIn(one).some(({ id }) => isNeeded(id)));
      const count = end < 0 ? segments.length : end;
      if (count === 0 || !old.isFullyApplied || !this.#mayRetire()) continue;
      const gone = segments.splice(0, count);
      await old.truncate(gone.at(-1)?.cursor ?? "");
      old.bytes = Math.max(0, old.bytes - gone.reduce((sum, { bytes }) => sum + bytes, 0));
      isTrimmed = true;
      this.#isQuotaFull = false;
    }
    return isTrimmed;
  }

  /**
   * Rewrites the log if it has grown to more than twice the documents' size. Returns false only if
   * a rewrite was tried and failed.
   */
  async #rewriteIfBloated(log: DocumentLog): Promise<boolean> {
    const { open, library } = this.#options;
    const { bytes } = log;
    const { size } = library;
    const isBloated = bytes > 2 * size + SLACK_BYTES;
    // While closing, start only a small rewrite, since an interrupted one just adds to the log.
    const hasTime = !open.isClosed || size <= PIECE_BYTES;
    const isDue = isBloated && hasTime && bytes >= this.#logSizeAtFailedRewrite + SLACK_BYTES;
    return !isDue || !this.#mayTruncate(log) || this.#rewrite(log);
  }

  #mayTruncate(log: DocumentLog): boolean {
    return log.isFullyApplied && log.isBetweenUploads && this.#mayPost(log);
  }

  /**
   * Compacts a log by posting every document whole, and then deleting everything before that. A
   * last, empty batch announces the log's new size to the other readers.
   */
  async #rewrite(log: DocumentLog): Promise<boolean> {
    const { library } = this.#options;
    const { cursor, bytes } = log;
    log.hadUnverified = false;
    const wholes = [...library.documents]
      .filter(([, { parts }]) => parts.length > 0)
      .map(([id, history]) => ({ id, part: history.whole() }));
    const posting = this.#postAll(log, [...wholes, ...this.#detachedParts()]);
    if (!(await posting.finally(() => (this.#logSizeAtFailedRewrite = log.bytes)))) return false;
    this.#logSizeAtFailedRewrite = -Infinity;
    await log.truncate(cursor);
    return log.post({ parts: [], remaining: Math.max(0, log.bytes - bytes) });
  }

  /**
   * Deletes an old key's log once the current log has all documents, and records that on the
   * ledger.
   */
  async #retireOldLog(old: DocumentLog, log: DocumentLog): Promise<boolean> {
    const { cursor, bytes } = old;
    if (!(await this.#postDetached(log))) return false;
    await old.truncate(cursor);
    old.bytes = Math.max(0, old.bytes - bytes);
    const { open } = this.#options;
    if (this.#mayPost(log) && !open.isClosed && !isRetired(open, old.key))
      writeRecord(open.account, "RetiredLog", { id: old.key.id });
    if (!old.hadUnverified) return true;
    old.hadUnverified = false;
    // Announce that the log is empty, so that other devices read it again and drop its unverified
    // changes.
    return old.post({ parts: [], remaining: 0 });
  }

  /**
   * Returns true if an eviction, which rewrites the relay's document logs in place to free quota,
   * is safe and worthwhile. With logs of old data keys, all documents must fit in the space that
   * the logs take now. A single log must be sure to shrink, and either hold removed documents or be
   * small enough to repost in one message.
   */
  #mayEvict(): boolean {
    const { open, library, logs } = this.#options;
    const log = logs.current;
    const { size } = library;
    const isSafe =
      logs.all.every(({ isFullyApplied }) => isFullyApplied) && this.#mayAbandonOldLogs();
    if (log === undefined || !this.#mayPost(log) || !isSafe || open.isClosed) return false;
    if (log.isEvictedByOther || this.#sizeAtEviction < size + SLACK_BYTES) return false;
    const total = logs.all.reduce((sum, { bytes }) => sum + bytes, 0);
    if (total > log.bytes) return size <= total + SLACK_BYTES;
    const fitsOneMessage = library.postedSize <= PIECE_BYTES;
    const hasRemovedDocuments = [...library.documents.values()].some(({ isRemoved }) => isRemoved);
    return log.bytes >= size + SLACK_BYTES && (fitsOneMessage || hasRemovedDocuments);
  }

  /**
   * Frees relay quota by rewriting the document logs in place. Returns true if that was attempted,
   * even if it did not finish.
   */
  async #evict(): Promise<boolean> {
    const { open, library, logs } = this.#options;
    const log = logs.current;
    const { size } = library;
    if (log === undefined) return false;
    // Send the new key's escrow first, since documents may leave an old log only once the relay has
    // it.
    await open.relay?.accountChannel.storedSets.flushOverQuota();
    const isDone = await logs.evict(log, () => this.#isKeyEscrowed());
    open.relay?.accountChannel.storedSets.flush();
    this.#failedEvictions = isDone ? 0 : this.#failedEvictions + 1;
    if (isDone || this.#failedEvictions % EVICTION_ATTEMPTS === 0) this.#sizeAtEviction = size;
    this.#stopAwaitingReconnect?.();
    // After a failed eviction, allow another on the next connection, which may be steadier.
    if (!isDone)
      this.#stopAwaitingReconnect = log.logs.onConnect(() => (this.#sizeAtEviction = Infinity));
    return true;
  }

  /**
   * Returns true if the document logs of earlier data keys may be deleted, because a recovery could
   * read the current key's log even if this device is lost.
   */
  #mayRetire(): boolean {
    const { library, logs } = this.#options;
    return (
      this.#isKeyEscrowed() && logs.isCurrent && !library.hasUnsaved && this.#mayAbandonOldLogs()
    );
  }

  /**
   * Returns true if the relay or the guardians have the current data key's escrow, the copy that a
   * recovery can decrypt. Each recovery kit must also find the key at the relay.
   */
  #isKeyEscrowed(): boolean {
    const { open, logs } = this.#options;
    const id = logs.current?.key.id ?? "";
    if (!isWrappedForKits(open, id) || hasUnsentKit(open.account)) return false;
    return (
      open.relay?.accountChannel.storedSets.isComplete === true ||
      open.account.rewrap.escrow.areAcknowledged([id])
    );
  }

  /**
   * Returns true if the old logs are empty, or a recovery would obtain the current key. An escrow
   * that the relay has refused for lack of quota counts, unlike in `#isKeyEscrowed`.
   */
  #mayAbandonOldLogs(): boolean {
    const { open, logs } = this.#options;
    const isNeeded = logs.old.some(({ bytes }) => bytes > 0);
    if (this.#awaitsGuardians()) return false;
    const { isComplete, isRefused } = open.relay?.accountChannel.storedSets ?? {};
    // It is no obstacle if the relay refused the data key's escrow (its copy for a recovery), since
    // the eviction posts it above the quota.
    return !isNeeded || isComplete === true || isRefused === true;
  }

  /**
   * Returns true if old logs must stay, because a recovery through the guardians would not obtain
   * the current data key yet.
   */
  #awaitsGuardians(): boolean {
    const { open, logs } = this.#options;
    if (logs.old.every(({ bytes }) => bytes === 0)) return false;
    return (
      logs.keepsOld || !open.account.rewrap.escrow.isRecoverableWith(logs.current?.key.id ?? "")
    );
  }

  async #postDetached(log: DocumentLog): Promise<boolean> {
    this.#mustRepostDetached = !(await this.#postAll(log, this.#detachedParts()));
    return !this.#mustRepostDetached;
  }

  #detachedParts(): readonly DocumentPart[] {
    return [...this.#options.library.documents].flatMap(([id, { detached }]) =>
      detached.map((part) => ({ id, part })),
    );
  }

  /**
   * Posts document changes to the relay's log in batches. Returns true only if all were read back
   * and the connection was not interrupted meanwhile.
   */
  async #postAll(log: DocumentLog, all: readonly DocumentPart[]): Promise<boolean> {
    const { interruptions } = log;
    for (const parts of batches(all, Infinity, PIECE_BYTES, ({ part }) => sizeOf([part])))
      if (!(await log.post({ parts }))) return false;
    return log.interruptions === interruptions;
  }
}

function overQuotaError(
  open: DeviceContext,
  cause: ProtocolError,
  awaitsGuardians: boolean,
): ProtocolError {
  const first = awaitsGuardians ? "bring the guardians online for their new shares and " : "";
  return new ProtocolError({
    code: "Storage",
    reason: "LimitExceeded",
    what: "documents are not syncing: the account is over its quota at the relay",
    todo: `Ask the relay's operator to raise the quota, or ${first}remove documents (the oldest first, if the relay has version 0.3 or earlier). This device keeps the changes and sends them when there is space`,
    where: { device: open.device.id },
    cause,
  });
}
