/** The documents of one open `Home`. It connects the library with the relay's logs and with each `Repo`. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { partsOf } from "../../device/account/device.ts";
import type { OpenDevice } from "../../device/home/lifecycle.ts";
import { Alarm } from "../../device/home/documents/alarm.ts";
import { DocumentJournal } from "../../device/home/documents/journal.ts";
import { KeyRing } from "../../device/home/documents/key-ring.ts";
import { DocumentLibrary } from "../../device/home/documents/library.ts";
import { DocumentLogs } from "../../device/home/documents/logs.ts";
import { Obstacles } from "../../device/home/documents/obstacles.ts";
import { TOMBSTONE } from "../../device/home/documents/part.ts";
import { Presence } from "./presence.ts";
import type { EphemeralMessage, RepoPeer, RepoPort } from "./repo-peer.ts";
import { Repos } from "./repos.ts";
import { nextStatus } from "./status.ts";
import type { DocumentsStatus } from "./status.ts";
import type { SyncMessage } from "./sync-message.ts";
import { Uploader } from "../../device/home/documents/uploader.ts";

/** Epochs between two attempts on a full disk, and between two writes that would only move a cursor. */
const SAVE_INTERVAL = 5;
/** Epochs after the start in which the first connection to the relay is expected. */
const CONNECT_WAIT = 3;
/** On the platform's clock. */
const CLOSE_WAIT_MS = 3000;

export class AccountDocuments {
  readonly open: OpenDevice;
  status: DocumentsStatus;
  /** Notified when `status` is another object. */
  readonly changes: Notifier = new Notifier();
  readonly repos: Repos;
  readonly #library: DocumentLibrary;
  readonly #keys: KeyRing;
  readonly #logs: DocumentLogs;
  readonly #uploader: Uploader;
  readonly #alarm: Alarm;
  readonly #obstacles: Obstacles;
  readonly #steps = new Notifier();
  readonly #startedAt: number;
  #presence: Presence | undefined;
  #diskError: ProtocolError | undefined;
  #nextSave = -Infinity;
  #isClosed = false;

  /** @throws ProtocolError `Storage` if the device's copy cannot be read, `Outdated` if a newer release wrote it */
  constructor(open: OpenDevice) {
    const journal = new DocumentJournal(open.storage.disk.files, open.options.folder, open.device);
    const library = new DocumentLibrary(journal);
    const alarm = new Alarm(open, () => this.#step());
    const wake = (epoch?: number): void => alarm.set(epoch);
    const logs = new DocumentLogs(open, library, wake);
    const reconcile = (id: string): void => this.repos.update(id, true);
    this.repos = new Repos(open, library);
    [this.open, this.#library, this.#alarm, this.#logs] = [open, library, alarm, logs];
    this.#startedAt = open.time.epoch();
    this.#keys = new KeyRing(open, wake);
    this.#obstacles = new Obstacles(open, logs);
    this.#uploader = new Uploader({ open, library, logs, wake, reconcile });
    this.status = nextStatus(undefined, library, { isCurrent: false, error: undefined });
    if (library.wasDamaged) open.options.onError(damaged(open, journal.path));
    open.watch(() => wake());
    // The relay's answer counts for a second, and a hidden tab's timers take longer.
    partsOf(open.account).backlog?.watch(() => alarm.ringNow());
    open.onClose(() => this.#close());
    wake();
  }

  attach(port: RepoPort): RepoPeer {
    const peer = this.repos.attach(port);
    if (this.#isClosed) this.repos.close();
    return peer;
  }

  receive(peer: RepoPeer, id: string, message: SyncMessage): void {
    if (!this.repos.has(peer)) return;
    peer.receive(id, message, this.open.time.epoch());
    this.#alarm.set();
  }

  broadcast(from: RepoPeer, id: string, message: EphemeralMessage): void {
    if (this.#logs.knowsMembers) this.#presence?.publish(id, message);
    this.repos.broadcast(id, message, from);
  }

  remove(id: string): void {
    this.open.requireOpen();
    this.#library.add({ id, part: TOMBSTONE }, "repo");
    this.#uploader.retry();
    this.#step();
  }

  async flush(signal: AbortSignal | undefined): Promise<void> {
    const [{ open }, uploader] = [this, this.#uploader];
    open.requireOpen();
    const ended = AbortSignal.any(signal === undefined ? [open.closing] : [open.closing, signal]);
    await this.repos.collect(ended);
    const isCollected = this.repos.areConnected;
    const { refusals } = uploader;
    this.#nextSave = -Infinity;
    uploader.retry();
    this.#step();
    const failure = (): ProtocolError | undefined =>
      this.#lastingError() ?? (uploader.refusals === refusals ? undefined : uploader.error);
    const isSent = this.#sentCheck();
    const isOver = (): boolean => isSent() || failure() !== undefined || this.#isClosed;
    await waitUntil(isOver, { watch: this.#steps.watch, signal });
    const error = failure();
    if (error !== undefined) throw error;
    if (isCollected && isSent()) return open.storage.disk.settle();
    open.requireOpen();
    throw open.aborted(
      "Cancelled",
      "flush was cancelled",
      "The changes are kept, and are still sent",
    );
  }

  /**
   * Checks whether the relay has the changes that the library has now. A rewrite that follows them counts too, or a
   * program that flushes and closes would never finish one.
   */
  #sentCheck(): () => boolean {
    const uploader = this.#uploader;
    const due = [...this.#library.documents.values()].map((one) => [one, one.heads] as const);
    let sentIn: number | undefined;
    return () => {
      const isPosted = this.#logs.isCurrent && due.every(([one, heads]) => one.hasPosted(heads));
      sentIn = isPosted ? (sentIn ?? uploader.finished) : undefined;
      return sentIn !== undefined && (!uploader.isBusy || uploader.finished > sentIn);
    };
  }

  #step(): void {
    if (this.#isClosed) return;
    if (this.#obstacles.mayRead) this.#logs.update(this.#keys.all, this.#keys.currentIds);
    else this.#logs.close();
    this.#library.compact();
    this.#save();
    this.#followPresence();
    const isCurrent = this.#logs.isCurrent && this.#keys.isComplete;
    for (const id of this.#library.takeChanged()) this.repos.update(id);
    this.#uploader.update();
    const isFinal = this.#logs.isCurrent && !this.#keys.isAwaited;
    this.#alarm.set(this.repos.answer(isFinal || this.#obstacles.error !== undefined));
    this.#publish(isCurrent);
    this.#steps.notify();
  }

  #save(): void {
    const [library, now, { positions }] = [this.#library, this.open.time.epoch(), this.#logs];
    const hasMoved = positions && !equalBytes(encode(positions), encode(library.positions));
    if (!library.hasUnsaved && hasMoved !== true) return;
    const isUrgent = library.hasUnsaved && this.#diskError === undefined;
    if (!isUrgent && now < this.#nextSave) return this.#alarm.set(this.#nextSave);
    this.#nextSave = now + SAVE_INTERVAL;
    try {
      library.save(positions);
      this.#diskError = undefined;
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      this.#diskError ??= error;
      this.#alarm.set(this.#nextSave);
    }
  }

  #followPresence(): void {
    const log = this.#logs.current;
    if (this.#presence?.log === log) return;
    this.#presence?.close();
    const deliver = (id: string, message: EphemeralMessage): void =>
      this.repos.broadcast(id, message);
    this.#presence = log && new Presence(log, this.open.device.random, deliver);
  }

  #lastingError(): ProtocolError | undefined {
    return this.#obstacles.error ?? this.#diskError ?? this.#logs.outdated;
  }

  #publish(isCurrent: boolean): void {
    const [before, error] = [this.status, this.#lastingError() ?? this.#uploader.error];
    this.status = nextStatus(before, this.#library, { isCurrent, error });
    if (error !== undefined && error !== before.error) this.open.options.onError(error);
    if (this.status !== before) this.changes.notify();
  }

  async #close(): Promise<void> {
    const { clock, relay, time } = this.open;
    const mayConnect = time.epoch() < this.#startedAt + CONNECT_WAIT;
    try {
      await this.repos.collect();
      this.#uploader.retry();
      this.#step();
      const isOver = (): boolean =>
        (this.status.unsent === 0 && !this.#uploader.isBusy) ||
        (this.#obstacles.error ?? this.#uploader.error) !== undefined ||
        (relay?.isConnected() !== true && !mayConnect);
      const deadline = { time: clock, epoch: clock.epoch() + CLOSE_WAIT_MS };
      await waitUntil(isOver, { watch: this.#steps.watch, deadline });
      this.#nextSave = -Infinity;
      this.#save();
    } finally {
      this.#isClosed = true;
      for (const part of [this.#alarm, this.#keys, this.#logs, this.#presence]) part?.close();
      this.repos.close();
      this.#steps.notify();
    }
    if (this.#library.hasUnsaved && this.status.unsent > 0 && this.#diskError !== undefined)
      throw this.#diskError;
  }
}

function damaged(open: OpenDevice, path: string): ProtocolError {
  return open.error(
    "Storage",
    `part of ${path} is damaged`,
    "Check the disk. The device reads the documents from the relay again. Changes that were only in the damaged part return if the Repo's storage has them",
  );
}
