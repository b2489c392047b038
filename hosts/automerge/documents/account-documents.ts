/**
 * Connects the document sync of one open `Home` (this device's handle on its account) to the
 * application's automerge-repo `Repo`s. Changes pass through the library, the device's own copy of
 * the documents. The sync loop (`DocumentSync`) exchanges that copy with the relay, the server that
 * stores encrypted changes for the account's other devices. The loop runs in steps, and
 * `sync.alarm.set` schedules one. All adapters of that `Home` share one instance.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { TOMBSTONE } from "../../device/documents/part.ts";
import type { DocumentSync, Editors } from "../../device/documents/sync.ts";
import type { DeviceContext } from "../../device/context/device-context.ts";
import type { Handover } from "./handover.ts";
import { Presence } from "./presence.ts";
import type { EphemeralMessage, RepoPort } from "./paced-port.ts";
import type { RepoPeer } from "./repo-peer.ts";
import { Repos } from "./repos.ts";
import { nextStatus } from "./status.ts";
import type { DocumentsStatus } from "./status.ts";
import type { SyncMessage } from "./sync-message.ts";

export class AccountDocuments implements Editors {
  readonly open: DeviceContext;
  readonly sync: DocumentSync;
  status: DocumentsStatus;
  /** Notified when `status` has been replaced by a new object. */
  readonly changes: Notifier = new Notifier();
  readonly repos: Repos;
  #presence: Presence | undefined;

  constructor(open: DeviceContext, sync: DocumentSync) {
    const repos = new Repos(open, sync.library);
    this.open = open;
    this.sync = sync;
    this.repos = repos;
    this.status = nextStatus(undefined, sync.library, { isCurrent: false, error: undefined });
    sync.steps.watch(() => this.#afterStep());
    sync.attach(this);
  }

  readonly collect: Editors["collect"] = async () => void (await this.repos.collect());
  readonly reconcile: Editors["reconcile"] = (id) => this.repos.update(id, true);
  readonly ask: Editors["ask"] = (id, changes) => this.repos.ask(id, changes);

  close(): void {
    this.#presence?.close();
    this.repos.close();
  }

  /**
   * Connects a `Repo` through `port`, and schedules a step of the sync loop. If sync has already
   * closed, the port is closed at once.
   */
  attach(port: RepoPort, handover: Handover): RepoPeer {
    const peer = this.repos.attach(port, handover);
    if (this.sync.isClosed) this.repos.close();
    this.sync.alarm.set();
    return peer;
  }

  /**
   * Handles a `Repo`'s sync message about the document `id`, and schedules a step of the sync loop.
   * A detached `Repo` is ignored.
   */
  receive(peer: RepoPeer, id: string, message: SyncMessage): void {
    if (!this.repos.has(peer)) return;
    peer.receive(id, message, this.open.time.epoch());
    this.sync.alarm.set();
  }

  /**
   * Passes a `Repo`'s ephemeral message to the other local `Repo`s and, once the account's members
   * are known, to the other devices.
   */
  broadcast(from: RepoPeer, id: string, message: EphemeralMessage): void {
    if (this.sync.logs.knowsMembers) this.#presence?.publish(id, message);
    this.repos.broadcast(id, message, from);
  }

  /** Deletes a document from the whole account, by replacing its history with a tombstone. */
  remove(id: string): void {
    this.open.requireOpen();
    this.sync.library.add({ id, part: TOMBSTONE }, "repo");
    this.sync.stepNow();
  }

  /**
   * Resolves once every change that the `Repo`s have made so far is on this device's disk. If a
   * `Repo` withholds one, it saves the others and rejects.
   * @param own the calling adapter's latest connection
   */
  async save(own: RepoPeer | undefined): Promise<void> {
    const { open, repos, sync } = this;
    open.requireOpen();
    const withheld = await repos.collectAll(own, open.closing);
    open.requireOpen();
    await sync.persist();
    if (withheld !== undefined) throw withheld;
  }

  /**
   * Resolves once the relay has every change that the `Repo`s have made so far. Rejects if an error
   * prevents the upload, or on cancellation.
   */
  async flush(own: RepoPeer | undefined, signal: AbortSignal | undefined): Promise<void> {
    const { open, sync } = this;
    open.requireOpen();
    const closedOrCancelled = anySignal(
      signal === undefined ? [open.closing] : [open.closing, signal],
    );
    const withheld = await this.repos.collectAll(own, closedOrCancelled);
    // If the wait was cancelled before a `Repo` connected, its changes were not collected, and the
    // flush must not succeed.
    const wereAllReposConnected = this.repos.areConnected;
    const relayRefusal = sync.stepNow();
    if (withheld !== undefined) {
      open.requireOpen();
      throw withheld;
    }
    const failure = (): ProtocolError | undefined => sync.lastingError ?? relayRefusal();
    const isSent = sync.sentCheck();
    const canStopWaiting = (): boolean => isSent() || failure() !== undefined || this.sync.isClosed;
    await waitUntil(canStopWaiting, { watch: this.sync.steps.watch, signal });
    const error = failure();
    if (error !== undefined) throw error;
    if (wereAllReposConnected && isSent()) return open.storage.disk.settle();
    open.requireOpen();
    throw open.aborted(
      "Cancelled",
      "flush was cancelled",
      "The changes are kept, and are still sent",
    );
  }

  /**
   * Runs after each step of the sync loop: passes new changes to the `Repo`s, answers their
   * requests for documents, and updates `status`.
   */
  #afterStep(): void {
    const { library, logs, keys, obstacles, alarm, hasRead, isClosed } = this.sync;
    if (isClosed) return;
    this.#switchPresenceChannel();
    for (const id of library.takeChanged()) this.repos.update(id);
    const isNothingMoreExpected = (hasRead && !keys.isAwaited) || obstacles.error !== undefined;
    // `answer` returns the time at which to retry the requests that still wait for the relay.
    alarm.set(this.repos.answer(isNothingMoreExpected, logs.current));
    this.#updateStatus();
  }

  /**
   * Moves ephemeral messages (`handle.broadcast`) to the relay channel of the current data key,
   * after the account has replaced that key.
   */
  #switchPresenceChannel(): void {
    const log = this.sync.logs.current;
    if (this.#presence?.log === log) return;
    this.#presence?.close();
    const deliver = (id: string, message: EphemeralMessage): void =>
      this.repos.broadcast(id, message);
    this.#presence = log && new Presence(log, this.open.device.random, deliver);
  }

  /**
   * Recomputes `status`, notifies its subscribers if it has changed, and reports a new error to
   * `onError`.
   */
  #updateStatus(): void {
    const before = this.status;
    const { isCurrent, error } = this.sync;
    this.status = nextStatus(before, this.sync.library, { isCurrent, error });
    if (error !== undefined && error !== before.error) this.open.options.onError(error);
    if (this.status !== before) this.changes.notify();
  }
}
