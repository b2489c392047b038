/** Posts what the relay lacks, and deletes there what is superseded. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import { backoff } from "../../../../runtime/time/backoff.ts";
import { onlineMembers } from "../../account/context.ts";
import { partsOf } from "../../account/device.ts";
import { isRecoverableWith } from "../../account/secrets/escrow-steps.ts";
import { writeRecord } from "../../account/secret-records.ts";
import type { OpenDevice } from "../lifecycle.ts";
import { isRetired } from "./authors.ts";
import { announcement } from "./batch.ts";
import type { DocumentLibrary } from "./library.ts";
import type { DocumentLog } from "./log.ts";
import type { DocumentLogs } from "./logs.ts";
import { sizeOf } from "./part.ts";
import type { DocumentPart } from "./part.ts";
import { PIECE_BYTES } from "./pieces.ts";
import { partsIn } from "./segments.ts";

/** A log may be this much more than twice the size of the documents. */
const SLACK_BYTES = 32 * 1024;
/** The size of a batch once the relay has refused one. */
const LAST_BYTES = 4096;
const EVICTION_ATTEMPTS = 3;
/** The following are in epochs. */
const MAX_RETRY = 30;
/** After a survey, each online device waits this much longer than the one before it, which may post the same. */
const NEXT_AFTER = 2;
const MAX_HOLD = 60;

export interface UploaderOptions {
  readonly open: OpenDevice;
  readonly library: DocumentLibrary;
  readonly logs: DocumentLogs;
  /** Asks for `update` to be called, at once or in that epoch. */
  readonly wake: (epoch?: number) => void;
  /** Has the `Repo` relate this device's parts of a document to the relay's. */
  readonly reconcile: (id: string) => void;
}

export class Uploader {
  /** Set from a refusal until the relay has everything. */
  error: ProtocolError | undefined;
  refusals = 0;
  isBusy = false;
  /** Counts tasks. */
  finished = 0;
  readonly #options: UploaderOptions;
  #notBefore = -Infinity;
  #failures = 0;
  #hold: { readonly end: number; pieces: number } | undefined;
  /** Until the relay has everything, another eviction gains nothing unless the documents have shrunk. */
  #sizeAtEviction = Infinity;
  #failedEvictions = 0;
  #stopWatching: (() => void) | undefined;
  /** The library does not track which detached parts the relay has, so a survey posts them all. */
  #owesDetached = false;
  /** Whether the relay has refused a batch since space was last freed. */
  #isFull = false;
  /** The size of the log after a rewrite that failed. The next one waits until the log has grown. */
  #failedRewriteAt = -Infinity;

  constructor(options: UploaderOptions) {
    this.#options = options;
  }

  /** Ends the pause after a failure. */
  retry(): void {
    if (this.#failures > 0) this.#notBefore = -Infinity;
  }

  update(): void {
    const { open, library, logs, wake } = this.#options;
    const log = logs.current;
    if (this.error !== undefined && library.unsent().length === 0) {
      this.error = undefined;
      this.#isFull = false;
    }
    if (this.isBusy || log === undefined || !this.#mayPost(log)) return;
    if (log.isEvictedByOther) {
      const givesUpAt = log.lastForeignAt + MAX_HOLD;
      return open.time.epoch() < givesUpAt ? wake(givesUpAt) : logs.readAgain();
    }
    this.#holdBack(log);
    if (open.time.epoch() < this.#notBefore) return wake(this.#notBefore);
    const task = this.#nextTask(log);
    if (task === undefined || !logs.confirmMembers()) return;
    this.isBusy = true;
    void this.#run(task).finally(() => {
      this.isBusy = false;
      this.finished = this.finished + 1;
      wake();
    });
  }

  /** Returns whether it has deleted anything at the relay. */
  async #makeSpace(): Promise<boolean> {
    for (const old of this.#options.logs.old)
      if (old.bytes > 0 && old.segments === undefined) await old.index();
    return (await this.#trim()) || (this.#mayEvict() && this.#evict());
  }

  #mayPost(log: DocumentLog): boolean {
    const { open, logs } = this.#options;
    const isReady = logs.current === log && logs.isCurrent && logs.knowsMembers;
    return isReady && !log.shutsOutDevice && open.catchUp === undefined;
  }

  /** After a survey, leaves time for the `Repo` to show what the relay has after all, and for others to post it. */
  #holdBack(log: DocumentLog): void {
    const { open, library, logs, reconcile } = this.#options;
    const now = open.time.epoch();
    const unsent = library.unsent();
    if (logs.isSurveying && unsent.length > 0) {
      const { voters } = open.ledger.state.constitution;
      const online = onlineMembers(partsOf(open.account));
      const rank = voters.filter(({ id }) => id < open.device.id && online.includes(id)).length;
      this.#hold = { end: now + MAX_HOLD, pieces: log.foreignPieces };
      this.#notBefore = now + 1 + NEXT_AFTER * rank;
      for (const id of unsent)
        if (library.documents.get(id)?.postedHeads.length !== 0) reconcile(id);
    }
    this.#owesDetached ||= logs.isSurveying && this.#detached().length > 0;
    logs.isSurveying = false;
    const hold = this.#hold;
    if (hold === undefined || now < this.#notBefore) return;
    const isOtherPosting = !log.isBetweenUploads && log.foreignPieces > hold.pieces;
    hold.pieces = log.foreignPieces;
    if (isOtherPosting && now < hold.end) this.#notBefore = now + NEXT_AFTER;
    else this.#hold = undefined;
  }

  /** A task returns whether it has achieved its aim. */
  #nextTask(log: DocumentLog): (() => Promise<boolean>) | undefined {
    const { open, library, logs } = this.#options;
    // Only a device that has made the log grow rewrites it, so that its readers do not all do so at once.
    if (library.unsent().length > 0)
      return async () => (await this.#postUnsent(log)) && this.#rewriteIfBloated(log);
    if (open.isClosed) return undefined;
    if (this.#owesDetached) return () => this.#postDetached(log);
    if (log.hadUnverified && this.#mayCut(log)) return () => this.#rewrite(log);
    const old = logs.old.find(({ bytes, isUnderstood }) => bytes > 0 && isUnderstood);
    if (old !== undefined && this.#mayRetire()) return () => this.#retire(old, log);
    // Removed documents can fill the quota although the relay has every change.
    const isRefused = open.relay?.accountChannel.storedSets.isRefused === true;
    return isRefused && this.#mayEvict() ? () => this.#evict() : undefined;
  }

  async #run(task: () => Promise<boolean>): Promise<void> {
    const { open } = this.#options;
    try {
      if (await task()) return void (this.#failures = 0);
    } catch (error) {
      const code = error instanceof ProtocolError ? error.code : undefined;
      if (error instanceof ProtocolError && code === "Storage") {
        this.#isFull = !(await this.#makeSpace().catch(() => false));
        if (!this.#isFull) return;
        if (this.#options.library.unsent().length > 0)
          this.error ??= overQuota(open, error, this.#awaitsGuardians());
        this.refusals += 1;
      } else if (code !== "Aborted") open.options.onError(error);
    }
    this.#notBefore = open.time.epoch() + backoff(this.#failures, { first: 1, max: MAX_RETRY });
    this.#failures += 1;
  }

  /**
   * Posts one batch, of the smallest documents, so that a large one holds up no other. It announces the new documents
   * that have to wait, because it may link to them. Documents leave an old log in its order instead: see `#trim`.
   */
  async #postUnsent(log: DocumentLog): Promise<boolean> {
    const { open, library, logs } = this.#options;
    const isMoving = !logs.keepsOld && logs.old.some(({ bytes }) => bytes > 0);
    const indexed = logs.old.flatMap(({ segments = [] }) =>
      segments.flatMap(partsIn).map(({ id }) => id),
    );
    const unsent = [...new Set([...indexed, ...library.unsent()])].flatMap((id) => {
      const history = library.documents.get(id);
      return history?.hasUnsent === true ? { id, history, size: history.unsentSize } : [];
    });
    if (!isMoving || this.#isFull) unsent.sort((a, b) => a.size - b.size);
    const limit = this.#isFull ? LAST_BYTES : PIECE_BYTES;
    const [first = []] = batches(unsent, Infinity, limit, ({ size }) => size);
    const waiting = (this.#isFull ? [] : unsent.slice(first.length)).filter(
      ({ id, history }) => !log.announced.has(id) && history.postedHeads.length === 0,
    );
    const parts = first.map(({ id, history }) => ({ id, part: history.unsent() }));
    // The key's escrow comes first, because the documents may use up the quota.
    if (log.bytes === 0) open.relay?.accountChannel.storedSets.flush();
    if (!(await log.post({ parts: [...parts, ...waiting.map(({ id }) => announcement(id))] })))
      return false;
    if (first.length === unsent.length) this.#sizeAtEviction = Infinity;
    await this.#trim();
    return true;
  }

  /** Deletes the start of each indexed log as far as the current one has its documents, so the two need little more space than one. */
  async #trim(): Promise<boolean> {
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
      if (count === 0 || !old.isUnderstood || !this.#mayRetire()) continue;
      const gone = segments.splice(0, count);
      await old.truncate(gone.at(-1)?.cursor ?? "");
      old.bytes = Math.max(0, old.bytes - gone.reduce((sum, { bytes }) => sum + bytes, 0));
      isTrimmed = true;
      this.#isFull = false;
    }
    return isTrimmed;
  }

  async #rewriteIfBloated(log: DocumentLog): Promise<boolean> {
    const { open, library } = this.#options;
    const { bytes } = log;
    const { size } = library;
    const isBloated = bytes > 2 * size + SLACK_BYTES;
    // A rewrite that is cut short only adds to the log.
    const hasTime = !open.isClosed || size <= PIECE_BYTES;
    const isDue = isBloated && hasTime && bytes >= this.#failedRewriteAt + SLACK_BYTES;
    return !isDue || !this.#mayCut(log) || this.#rewrite(log);
  }

  #mayCut(log: DocumentLog): boolean {
    return log.isUnderstood && log.isBetweenUploads && this.#mayPost(log);
  }

  /** The relay deletes only from the start of a log, so all documents are posted again first. */
  async #rewrite(log: DocumentLog): Promise<boolean> {
    const { library } = this.#options;
    const { cursor, bytes } = log;
    log.hadUnverified = false;
    const wholes = [...library.documents]
      .filter(([, { parts }]) => parts.length > 0)
      .map(([id, history]) => ({ id, part: history.whole() }));
    const posting = this.#postAll(log, [...wholes, ...this.#detached()]);
    if (!(await posting.finally(() => (this.#failedRewriteAt = log.bytes)))) return false;
    this.#failedRewriteAt = -Infinity;
    await log.truncate(cursor);
    return log.post({ parts: [], remaining: Math.max(0, log.bytes - bytes) });
  }

  async #retire(old: DocumentLog, log: DocumentLog): Promise<boolean> {
    const { cursor, bytes } = old;
    if (!(await this.#postDetached(log))) return false;
    await old.truncate(cursor);
    old.bytes = Math.max(0, old.bytes - bytes);
    const { open } = this.#options;
    if (this.#mayPost(log) && !open.isClosed && !isRetired(open, old.key))
      writeRecord(partsOf(open.account), "RetiredLog", { id: old.key.id });
    if (!old.hadUnverified) return true;
    old.hadUnverified = false;
    return old.post({ parts: [], remaining: 0 });
  }

  /**
   * Over the quota, the logs are rewritten only if all documents fit in their place. A single log must also shrink, and either
   * take only one message or hold removed documents.
   */
  #mayEvict(): boolean {
    const { open, library, logs } = this.#options;
    const log = logs.current;
    const { size } = library;
    const isSafe = logs.all.every(({ isUnderstood }) => isUnderstood) && this.#mayDropOldKeys();
    if (log === undefined || !this.#mayPost(log) || !isSafe || open.isClosed) return false;
    if (log.isEvictedByOther || this.#sizeAtEviction < size + SLACK_BYTES) return false;
    const total = logs.all.reduce((sum, { bytes }) => sum + bytes, 0);
    if (total > log.bytes) return size <= total + SLACK_BYTES;
    const isBrief = library.postedSize <= PIECE_BYTES;
    const isAsked = [...library.documents.values()].some(({ isRemoved }) => isRemoved);
    return log.bytes >= size + SLACK_BYTES && (isBrief || isAsked);
  }

  async #evict(): Promise<boolean> {
    const { open, library, logs } = this.#options;
    const log = logs.current;
    const { size } = library;
    if (log === undefined) return false;
    // The documents leave an old log only once the relay has the escrow of their new key.
    await open.relay?.accountChannel.storedSets.flushOverQuota();
    const isDone = await logs.evict(log, () => this.#isKeyKept());
    open.relay?.accountChannel.storedSets.flush();
    this.#failedEvictions = isDone ? 0 : this.#failedEvictions + 1;
    if (isDone || this.#failedEvictions % EVICTION_ATTEMPTS === 0) this.#sizeAtEviction = size;
    this.#stopWatching?.();
    // The next connection may be steadier, or lead to an upgraded relay.
    if (!isDone) this.#stopWatching = log.logs.onConnect(() => (this.#sizeAtEviction = Infinity));
    return true;
  }

  /** Whether the current log can stand in for the old ones, even if this device is lost. */
  #mayRetire(): boolean {
    const { library, logs } = this.#options;
    return this.#isKeyKept() && logs.isCurrent && !library.hasUnsaved && this.#mayDropOldKeys();
  }

  /** Whether the relay or the guardians have the escrow of the current key. */
  #isKeyKept(): boolean {
    const { open } = this.#options;
    const { packages, recoverySet } = partsOf(open.account);
    return (
      open.relay?.accountChannel.storedSets.isComplete === true ||
      open.ledger.state.constitution.keys
        .flatMap(({ keyset }) => packages.recoverable(keyset) ?? [])
        .some((shared) => recoverySet.isAcknowledgedFor(shared))
    );
  }

  /** A recovery must find the current key before the log of an old one goes. */
  #mayDropOldKeys(): boolean {
    const { open, logs } = this.#options;
    const isNeeded = logs.old.some(({ bytes }) => bytes > 0);
    if (this.#awaitsGuardians()) return false;
    const { isComplete, isRefused } = open.relay?.accountChannel.storedSets ?? {};
    // Over the quota, the eviction posts the escrow.
    return !isNeeded || isComplete === true || isRefused === true;
  }

  #awaitsGuardians(): boolean {
    const { open, logs } = this.#options;
    if (logs.old.every(({ bytes }) => bytes === 0)) return false;
    return logs.keepsOld || !isRecoverableWith(partsOf(open.account), logs.current?.key.id ?? "");
  }

  async #postDetached(log: DocumentLog): Promise<boolean> {
    this.#owesDetached = !(await this.#postAll(log, this.#detached()));
    return !this.#owesDetached;
  }

  #detached(): readonly DocumentPart[] {
    return [...this.#options.library.documents].flatMap(([id, { detached }]) =>
      detached.map((part) => ({ id, part })),
    );
  }

  async #postAll(log: DocumentLog, all: readonly DocumentPart[]): Promise<boolean> {
    const { interruptions } = log;
    for (const parts of batches(all, Infinity, PIECE_BYTES, ({ part }) => sizeOf([part])))
      if (!(await log.post({ parts }))) return false;
    return log.interruptions === interruptions;
  }
}

function overQuota(
  open: OpenDevice,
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
