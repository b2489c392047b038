/**
 * Connects document sync to the account's operations and status. Syncing starts only when the
 * device has a copy of the documents, has left a relay or gets an Automerge `Repo`, so an account
 * without documents pays nothing for it.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { voterIds } from "../account/calls.ts";
import type { Leaving } from "../account/context.ts";
import type { PendingWork } from "../account/follow-up.ts";
import { SECRETS_SESSION, secretNotes } from "../account/secret-records.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { postFences } from "./fences.ts";
import { relaysToRead } from "./former-logs.ts";
import { hasJournal } from "./journal.ts";
import { DocumentSync } from "./sync.ts";
import { uncopiedRelays } from "./uncopied-relays.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";

/** Epochs for which an edit must stay unsent before it appears in the account's status. */
const SHOW_UNSENT_AFTER_EPOCHS = 2;
/**
 * The subject of the pending entry for documents that may remain at a relay that the account has
 * left.
 */
const PREVIOUS_RELAY = "previous relay";

interface SyncStatus {
  readonly pending: readonly PendingWork[];
  /** True if a recovery might miss changes that a relay has acknowledged. */
  readonly isAtRisk: boolean;
}

/**
 * Owns a device's document sync: starts it on demand, reports its state in `Home.status`, and sends
 * unsent changes before the device is removed.
 */
export class DocumentCustody {
  readonly #changes = new Notifier();
  /** Calls back when `status` has changed. */
  readonly watch: Notifier["watch"] = this.#changes.watch;
  readonly #open: DeviceContext;
  #sync: DocumentSync | undefined;
  #syncStatus: SyncStatus = { pending: [], isAtRisk: false };
  /** True once syncing has failed to start, so that `#tryStarting` does not try again. */
  #hasFailedToStart = false;
  /**
   * The epoch from which unsent document changes appear in the account's status. Absent if there
   * are none.
   */
  #showAt: number | undefined;

  constructor(open: DeviceContext) {
    this.#open = open;
  }

  /**
   * Returns the documents' pending work. Documents that were left at a previous relay count as
   * pending and at risk.
   */
  status(): SyncStatus {
    const sync = this.#sync;
    const { pending, isAtRisk } = this.#syncStatus;
    const isUncopied = uncopiedRelays(this.#open).length > 0;
    if (!isUncopied || pending.length > 0) return { pending, isAtRisk: isAtRisk || isUncopied };
    const waitingFor = sync?.keys.holders ?? voterIds(this.#open);
    return {
      pending: [{ kind: "documents", subject: PREVIOUS_RELAY, waitingFor }],
      isAtRisk: true,
    };
  }

  /** The members on which the data keys that syncing lacks depend. */
  get keySenders(): readonly string[] {
    return this.#sync?.keys.senders ?? [];
  }

  /**
   * Starts posting fences (the markers that shut removed devices out of the document logs), and
   * starts syncing as soon as there is something to sync. Call it once, when the device opens.
   */
  resume(): void {
    const open = this.#open;
    const { disk } = open.storage;
    const startIfRelaysToRead = (): void => {
      if (this.#sync !== undefined || open.isClosed || open.standing().membership !== "voter")
        return;
      if (relaysToRead(open).length > 0) this.#tryStarting();
    };
    postFences(open);
    open.watch(startIfRelaysToRead);
    const stop = open.ledger.subscribe(
      (event) => secretNotes.UncopiedRelay.matches(event) && open.notify(),
      { session: SECRETS_SESSION },
    );
    open.onClose(async () => stop());
    startIfRelaysToRead();
    if (hasJournal(disk.files, open.options.folder)) this.#tryStarting();
  }

  /**
   * Starts syncing documents, unless that has already happened.
   * @throws ProtocolError `Storage` if the device's copy cannot be read, `Outdated` if a newer release wrote it
   */
  start(): DocumentSync {
    if (this.#sync !== undefined) return this.#sync;
    const sync = (this.#sync = new DocumentSync(this.#open));
    sync.steps.watch(() => this.#updateStatus(sync));
    this.#updateStatus(sync);
    return sync;
  }

  /**
   * Sends the device's unsent changes, and waits for as long as that makes progress. Changes that
   * stay unsent appear in `status().pending`.
   */
  async send(signal: AbortSignal | undefined): Promise<void> {
    const sync = this.#sync;
    if (sync === undefined) return;
    await sync.editors?.collect();
    const refusal = sync.stepNow();
    // Stop if the relay refuses the changes, or if nothing is unsent and the wait for a missing
    // data key has timed out.
    const cannotSend = (): boolean =>
      refusal() !== undefined ||
      (!sync.keys.isComplete && !sync.keys.isAwaited && sync.library.unsent().length === 0);
    if (!(await sync.whileProgressing(() => sync.hasRead || cannotSend(), { signal }))) return;
    const isSent = sync.sentCheck();
    await sync.whileProgressing(() => isSent() || cannotSend(), { signal });
  }

  /** Asks the relay whether it still has the document logs. Syncing then posts the deleted changes again. */
  recheck(): void {
    for (const log of this.#sync?.logs.all ?? []) log.recheck();
  }

  /** Like `recheck`, but waits for the answer and the upload. Returns true if no acknowledged change is at risk. */
  async verify(signal: AbortSignal | undefined): Promise<boolean> {
    const sync = this.#sync;
    if (sync === undefined) return !this.status().isAtRisk;
    const hasAnswer = (): boolean => sync.logs.all.every(({ isCurrent }) => isCurrent);
    this.recheck();
    if (!(await sync.whileProgressing(hasAnswer, { signal }))) return false;
    if (this.#syncStatus.isAtRisk) await this.send(signal);
    return !this.status().isAtRisk;
  }

  /**
   * Sends unsent changes before this device is removed, since later ones would be ignored. It waits
   * for an unreachable relay only if this device's own user requested the removal.
   */
  async beforeLeaving({ isOwnCall, signal }: Leaving): Promise<void> {
    const open = this.#open;
    const sync = this.#sync;
    if (sync === undefined) return;
    const hide = open.reconciler.show(() => ({
      kind: "call",
      subject: "sending documents before this device is removed",
      waitingFor: [open.device.id],
    }));
    try {
      await this.send(signal);
      if (isOwnCall) await this.#requireSent(sync, signal);
    } finally {
      hide();
    }
  }

  /**
   * Waits until all changes are sent, or syncing is blocked altogether. Throws if the call is
   * cancelled, the device closes, or the relay refuses the changes for lack of quota.
   */
  async #requireSent(sync: DocumentSync, signal: AbortSignal | undefined): Promise<void> {
    const open = this.#open;
    const refusal = sync.stepNow();
    const mayStopWaiting = (): boolean =>
      sync.library.unsent().length === 0 ||
      (sync.obstacles.error ?? refusal()) !== undefined ||
      sync.isClosed;
    await waitUntil(mayStopWaiting, { watch: sync.steps.watch, signal });
    open.requireOpen();
    if (signal?.aborted === true)
      throw open.aborted("Cancelled", "the call was cancelled", "This device is still a member");
    if (refusal() === undefined) return;
    throw new ProtocolError({
      code: "Storage",
      reason: "LimitExceeded",
      what: "this device was not removed: it has changes to documents that exceed the account's quota at the relay",
      todo: "Raise the quota or remove documents, and try again. Or save them with documents(home).export(), and remove this device on another one",
      where: { device: open.device.id },
    });
  }

  /**
   * Starts syncing, and shows a failure in the status instead of throwing, since the device works
   * without its documents. `documents(home)` throws the error again.
   */
  #tryStarting(): void {
    try {
      if (!this.#hasFailedToStart) this.start();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#hasFailedToStart = true;
      this.#setStatus([
        { kind: "documents", subject: "sync", waitingFor: [], error: error.message },
      ]);
    }
  }

  /**
   * Derives the pending entry and `isAtRisk` from the state of the sync loop. An unsent edit is
   * shown only after a delay, so that ordinary typing does not change the status.
   */
  #updateStatus(sync: DocumentSync): void {
    const { library, logs, former, keys, obstacles, error } = sync;
    if (sync.isClosed) return;
    if (!obstacles.isDevice) return this.#setStatus([]);
    const now = this.#open.time.epoch();
    const hasUnsent = library.unsent().length > 0;
    const cannotReadLogs = !obstacles.mayRead && library.documents.size > 0;
    const isOtherDeviceEvicting = logs.current?.isEvictedByOther === true;
    // Acknowledged changes may be missing from the relay if another device is rewriting the log to
    // free quota, if the relay has lost messages, or if this device cannot read the logs to check.
    const isAtRisk = isOtherDeviceEvicting || (hasUnsent && logs.mayHaveLost) || cannotReadLogs;
    this.#showAt = hasUnsent ? (this.#showAt ?? now + SHOW_UNSENT_AFTER_EPOCHS) : undefined;
    const isUnsentTooLong = now >= (this.#showAt ?? Infinity);
    if (hasUnsent && !isUnsentTooLong) sync.alarm.set(this.#showAt);
    const isFormerRelaySilent =
      former.isUnanswered && (sync.editors !== undefined || library.documents.size > 0);
    // The entry for a previous relay already names the key's holders.
    const awaitsKey =
      keys.holders.length > 0 && !keys.isAwaited && uncopiedRelays(this.#open).length === 0;
    const isShown =
      (awaitsKey && obstacles.mayRead) ||
      isAtRisk ||
      isFormerRelaySilent ||
      sync.hasSkipped ||
      isUnsentTooLong ||
      (obstacles.mayRead && error !== undefined);
    const awaitsRelay = hasUnsent && this.#open.relay?.isConnected() === false;
    const work = {
      kind: "documents",
      subject: hasUnsent ? "unsent changes" : former.isUnanswered ? PREVIOUS_RELAY : "sync",
      waitingFor: keys.holders,
      ...present({ error: error?.message ?? (awaitsRelay ? "Waiting for the relay" : undefined) }),
    };
    this.#setStatus(isShown ? [work] : [], isAtRisk);
  }

  #setStatus(pending: readonly PendingWork[], isAtRisk: boolean = false): void {
    const before = JSON.stringify(this.#syncStatus);
    this.#syncStatus = { pending, isAtRisk };
    if (JSON.stringify(this.#syncStatus) !== before) this.#changes.notify();
  }
}
