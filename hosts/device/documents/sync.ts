/**
 * The main loop of document sync. It keeps a device's local documents (the *library*) and the
 * relay's encrypted logs consistent, with or without an automerge-repo `Repo`.
 *
 * The documents are Automerge documents, which the library holds as *parts*, opaque chunks of
 * changes. Parts come from the application's `Repo`s (`editors`), from the relay's logs (`logs`,
 * one for each of the account's data keys), and from relays that the account has left (`former`).
 * Each iteration of the loop (a *step*) adds the parts that have arrived, saves the library in a
 * file (the *journal*), and has the `uploader` post the parts that the relay lacks. Changes by a
 * removed or unknown device can be *unverified*: they are held back until the user decides.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { inSeconds } from "../../wire/seconds.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { Alarm } from "./alarm.ts";
import { FormerLogs } from "./former-logs.ts";
import { DocumentJournal } from "./journal.ts";
import { KeyRing } from "./key-ring.ts";
import { DocumentLibrary } from "./library.ts";
import type { DocumentLog } from "./log.ts";
import { DocumentLogs } from "./logs.ts";
import { Obstacles } from "./obstacles.ts";
import { UnreadableLogs } from "./unreadable.ts";
import { UnverifiedChanges } from "./unverified.ts";
import type { Ask } from "./unverified.ts";
import { Uploader } from "./uploader.ts";
import { epochsIn } from "../../../runtime/time/durations.ts";
import { knownLoss } from "../account/known-loss.ts";
import type { KnownLoss } from "../account/known-loss.ts";

/**
 * Epochs between two attempts to save on a full disk, and between two saves that would only move a
 * cursor.
 */
const SAVE_INTERVAL_EPOCHS = 5;
/**
 * Seconds after the start within which the first connection is expected. Until then, the device
 * does not count as offline.
 */
const CONNECT_WAIT_SECONDS = 3;
/** Seconds without a page from the relay after which `whileProgressing` stops waiting. */
const STALL_WAIT_SECONDS = 60;
/** The longest time that closing waits for the last changes to upload. */
const CLOSE_WAIT_SECONDS = 3;

/** The sync loop's interface to the application's `Repo`s. */
export interface Editors {
  /**
   * Resolves when the changes that the `Repo`s have made so far are in the library, the device's
   * own copy of the documents.
   */
  readonly collect: () => Promise<void>;
  /**
   * Has the `Repo` work out how this device's parts of a document relate to the relay's, which only
   * Automerge can do.
   */
  readonly reconcile: (id: string) => void;
  /** Asks a `Repo` which of some changes a document already has. */
  readonly ask: Ask;
  readonly close: () => void;
}

export class DocumentSync {
  readonly library: DocumentLibrary;
  readonly keys: KeyRing;
  readonly logs: DocumentLogs;
  /** The readers of the documents at the relays that the account has left. */
  readonly former: FormerLogs;
  readonly uploader: Uploader;
  readonly unreadable: UnreadableLogs;
  /**
   * Detects the conditions under which this device cannot sync at all, such as its removal or a
   * relay without logs.
   */
  readonly obstacles: Obstacles;
  /** The timer that runs the next iteration of the sync loop. */
  readonly alarm: Alarm;
  /** Notified after each iteration of the sync loop, and on closing. */
  readonly steps: Notifier = new Notifier();
  /** The first error in saving the library since the last successful save. */
  diskError: ProtocolError | undefined;
  isClosed = false;
  readonly #open: DeviceContext;
  readonly #unverified: UnverifiedChanges;
  /** The loss that holds the sync back, as of the last step. */
  #loss: KnownLoss | undefined;
  readonly #startedAt: number;
  #editors: Editors | undefined;
  #lastPageAt = -Infinity;
  #nextSave = -Infinity;

  /**
   * Loads the local documents and starts syncing.
   * @throws ProtocolError `Storage` if the device's copy cannot be read, `Outdated` if a newer release wrote it
   */
  constructor(open: DeviceContext) {
    const journal = new DocumentJournal(open.storage.disk.files, open.options.folder, open.device);
    const library = new DocumentLibrary(journal);
    const alarm = new Alarm(open, () => this.#step());
    const wake = (epoch?: number): void => alarm.set(epoch);
    const onPage = (): void => void (this.#lastPageAt = this.#seconds);
    const logs = new DocumentLogs({ open, library, wake, onPage });
    const reconcile = (id: string): void => this.editors?.reconcile(id);
    this.#open = open;
    this.library = library;
    this.alarm = alarm;
    this.logs = logs;
    this.#startedAt = this.#seconds;
    this.keys = new KeyRing(open, wake);
    this.former = new FormerLogs({ open, library, keys: this.keys, wake, onPage });
    this.obstacles = new Obstacles(open, logs);
    this.uploader = new Uploader({ open, library, logs, wake, reconcile });
    this.#unverified = new UnverifiedChanges(open, library, wake);
    const hasFoundNothing = (): boolean =>
      library.documents.size === 0 && this.hasRead && !this.hasSkipped;
    this.unreadable = new UnreadableLogs({ open, keys: this.keys, hasFoundNothing, wake });
    if (library.wasDamaged) open.options.onError(damagedJournalError(open, journal.path));
    open.watch(() => wake());
    open.reconciler.watch(() => this.#loss && wake());
    // Run at once when the relay confirms that no events are unread. That confirmation permits
    // posting for only a second, and a hidden tab's timers take longer.
    open.account.backlog?.watch(() => alarm.ringNow());
    open.onClose(() => this.#close());
    wake();
  }

  /** The application's `Repo`s. Absent if it has none. */
  get editors(): Editors | undefined {
    return this.#editors;
  }

  /** Syncing can begin before the application has a `Repo`, so its `Repo`s join later. */
  attach(editors: Editors): void {
    this.#editors = editors;
    this.alarm.set();
  }

  /** True if the device has reached the end of every log that it has the key to. */
  get hasRead(): boolean {
    return this.logs.isCurrent && !this.former.isReading;
  }

  /**
   * True if a document log has messages that were not applied: unverified changes, or those of a
   * newer release.
   */
  get hasSkipped(): boolean {
    return this.#logsToVerify.some(({ isFullyApplied }) => !isFullyApplied);
  }

  /** True if the library had all the account's documents when the device was last connected. */
  get isCurrent(): boolean {
    const hasEverything =
      this.keys.isComplete && this.unreadable.ids.length === 0 && !this.hasSkipped;
    return (
      this.hasRead && hasEverything && (this.former.error ?? this.obstacles.error) === undefined
    );
  }

  /**
   * An error that keeps document changes from being saved or sent, whatever the relay would answer.
   */
  get lastingError(): ProtocolError | undefined {
    return this.obstacles.error ?? this.diskError ?? this.logs.outdated;
  }

  /** The most serious error that currently affects syncing, for the account's status. */
  get error(): ProtocolError | undefined {
    return (
      this.lastingError ??
      this.uploader.error ??
      this.#unverified.error ??
      this.former.error ??
      this.unreadable.error
    );
  }

  /**
   * Saves and sends now, skipping any backoff. Returns a function that gives the relay's refusal,
   * if there has been one since.
   */
  stepNow(): () => ProtocolError | undefined {
    const { uploader } = this;
    const { refusals } = uploader;
    this.#nextSave = -Infinity;
    uploader.retry();
    this.#step();
    return () => (uploader.refusals === refusals ? undefined : uploader.error);
  }

  /**
   * Resolves once the device's local documents are on disk.
   * @throws ProtocolError `Storage`
   */
  async persist(): Promise<void> {
    if (this.library.hasUnsaved) this.#nextSave = -Infinity;
    this.#step();
    if (this.library.hasUnsaved && this.diskError !== undefined) throw this.diskError;
    await this.#open.storage.disk.settle();
  }

  /**
   * Returns a test for whether the relay has all changes that the library has now. If the upload
   * task that sent them goes on to compact the log, the test waits for that too. Otherwise a
   * program that always flushes and closes would never finish a compaction.
   */
  sentCheck(): () => boolean {
    const { uploader } = this;
    const headsToSend = [...this.library.documents.values()].map(
      (one) => [one, one.heads] as const,
    );
    let tasksFinishedWhenSent: number | undefined;
    return () => {
      const isPosted =
        this.logs.isCurrent && headsToSend.every(([one, heads]) => one.hasPosted(heads));
      tasksFinishedWhenSent = isPosted ? (tasksFinishedWhenSent ?? uploader.finished) : undefined;
      return (
        tasksFinishedWhenSent !== undefined &&
        (!uploader.isBusy || uploader.finished > tasksFinishedWhenSent)
      );
    };
  }

  /**
   * Waits for the condition for as long as the relay is connected and pages keep arriving. Returns
   * true if the condition holds.
   */
  async whileProgressing(
    condition: () => boolean,
    { signal }: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<boolean> {
    const time = inSeconds(this.#open.clock);
    const start = this.#seconds;
    const mayStopWaiting = (): boolean =>
      condition() ||
      this.isClosed ||
      signal?.aborted === true ||
      this.obstacles.error !== undefined ||
      this.#isOffline ||
      this.#seconds >= Math.max(start, this.#lastPageAt) + STALL_WAIT_SECONDS;
    // Poll every second, since nothing notifies of a lost connection.
    while (!mayStopWaiting()) {
      const deadline = { time, epoch: time.epoch() + 1 };
      await waitUntil(mayStopWaiting, { watch: this.steps.watch, deadline, signal });
    }
    return condition();
  }

  /**
   * Applies or discards, as the user has decided, the changes whose author is a removed or unknown
   * device.
   */
  resolveUnverified(isAccepted: boolean): void {
    for (const document of this.#logsToVerify.flatMap((log) => log.takeUnverified()))
      if (isAccepted) this.library.add(document, "relay");
    this.stepNow();
  }

  get #logsToVerify(): readonly DocumentLog[] {
    return [...this.logs.all, ...this.former.uncopied];
  }

  get #seconds(): number {
    return inSeconds(this.#open.clock).epoch();
  }

  get #isOffline(): boolean {
    return (
      this.#open.relay?.isConnected() !== true &&
      this.#seconds >= this.#startedAt + CONNECT_WAIT_SECONDS
    );
  }

  /**
   * Runs one iteration: reads the former and current relays, checks unverified changes, applies
   * snapshots, saves, and starts the next upload.
   */
  #step(): void {
    if (this.isClosed) return;
    const { library, logs, keys, former, obstacles } = this;
    const { account } = this.#open;
    this.#loss = knownLoss(account, account.recovering.outcomes);
    if (this.#loss !== undefined && this.#loss.until < Infinity) this.alarm.set(this.#loss.until);
    if (!obstacles.isDevice) void former.close();
    else if (former.update(logs.knowsMembers)) logs.mayHaveLost = true;
    if (obstacles.mayRead) logs.update(keys.all, keys.currentIds);
    else logs.close();
    if (obstacles.mayRead && logs.knowsMembers) keys.generateInterimIfOverdue();
    this.#unverified.update(this.#logsToVerify, this.editors?.ask);
    this.unreadable.update(logs.knowsMembers || library.documents.size > 0);
    library.compact();
    this.#save();
    const isSent = (): boolean =>
      library.documents.size === 0 ||
      (logs.isCurrent && !logs.keepsOld && library.unsent().length === 0);
    const hasKeys = keys.isComplete && keys.all.length > 0;
    // Forget the former relays that have been read completely, once their documents are on disk
    // here.
    if (!library.hasUnsaved && hasKeys && logs.knowsMembers)
      this.#tryWriting(() => former.forgetRead(isSent));
    this.uploader.update();
    this.steps.notify();
  }

  /**
   * Writes new changes to disk at once. A save that would only move a cursor, or that follows a
   * disk error, waits for `SAVE_INTERVAL_EPOCHS`.
   */
  #save(): void {
    const { library } = this;
    const now = this.#open.time.epoch();
    const { positions } = this.logs;
    // Create no journal for an account without documents, since the file would make every start
    // begin syncing.
    if (library.documents.size === 0 && this.editors === undefined) return;
    const havePositionsChanged =
      positions && !equalBytes(encode(positions), encode(library.positions));
    if (!library.hasUnsaved && havePositionsChanged !== true) return;
    const isUrgent = library.hasUnsaved && this.diskError === undefined;
    if (!isUrgent && now < this.#nextSave) return this.alarm.set(this.#nextSave);
    this.#nextSave = now + SAVE_INTERVAL_EPOCHS;
    const error = this.#tryWriting(() => library.save(positions));
    this.diskError = error && (this.diskError ?? error);
  }

  /** Runs a write. On a disk error, it schedules a retry and returns the error. */
  #tryWriting(write: () => void): ProtocolError | undefined {
    try {
      write();
      return undefined;
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      this.alarm.set(this.#open.time.epoch() + SAVE_INTERVAL_EPOCHS);
      return error;
    }
  }

  /**
   * Collects the `Repo`s' last changes, gives them a few seconds to upload, and saves. Throws if an
   * edit is neither saved nor sent.
   */
  async #close(): Promise<void> {
    const { clock } = this.#open;
    const { library, uploader, editors } = this;
    try {
      await editors?.collect();
      const refusal = this.stepNow();
      const mayStopWaiting = (): boolean =>
        (library.unsent().length === 0 && !uploader.isBusy) ||
        (this.obstacles.error ?? refusal()) !== undefined ||
        this.#isOffline;
      const deadline = { time: clock, epoch: clock.epoch() + epochsIn(CLOSE_WAIT_SECONDS, clock) };
      if (editors !== undefined)
        await waitUntil(mayStopWaiting, { watch: this.steps.watch, deadline });
      this.#nextSave = -Infinity;
      this.#save();
    } finally {
      this.isClosed = true;
      for (const part of [this.alarm, this.keys, this.logs, editors]) part?.close();
      this.steps.notify();
      await this.former.close();
    }
    const isEditLost = editors !== undefined && library.hasUnsaved && library.unsent().length > 0;
    if (isEditLost && this.diskError !== undefined) throw this.diskError;
  }
}

function damagedJournalError(open: DeviceContext, path: string): ProtocolError {
  return open.error(
    "Storage",
    `part of ${path} is damaged`,
    "Check the disk. The device reads the documents from the relay again. Changes that were only in the damaged part return if the Repo's storage has them",
  );
}
