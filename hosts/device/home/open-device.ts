/**
 * The owner of an open device. It builds every part, gives each the others that it needs, and
 * closes them in order. `Home` is its public face.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import type { AccountRoster, Channel, TimeSource } from "../../../runtime/index.ts";
import { closeHosts } from "../../../runtime/session/host/close.ts";
import { offerNext } from "../../../runtime/session/sealing/one-time-keys.ts";
import { drive } from "../../../runtime/task.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { Shutdown } from "../../../runtime/wait/callbacks.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import { assembleAccount } from "../account/account.ts";
import type { Account } from "../account/account.ts";
import type { HomeServices } from "../account/context.ts";
import { Reconciler } from "../account/reconcile.ts";
import { requireStanding } from "../account/refusal.ts";
import { standingOf } from "../account/standing.ts";
import type { DeviceStanding, Standing } from "../account/standing.ts";
import { AccountBacklog } from "../context/backlog.ts";
import { closeAll } from "../context/closers.ts";
import type { Closers } from "../context/closers.ts";
import { createNetwork, joinRelay, openTransports } from "../context/connections.ts";
import type { Transports } from "../context/connections.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { Restore } from "../context/restore.ts";
import { openStorage, unrecordedSwitch } from "../context/storage.ts";
import type { DiskListener, Storage } from "../context/storage.ts";
import { hasReadRelay, untilConnected, untilRestored } from "../context/waits.ts";
import { DocumentCustody } from "../documents/custody.ts";
import type { MutexGuard } from "../folder/folder-mutex.ts";
import { closeTimeoutMs } from "../folder/options.ts";
import type { HomeOptions } from "../folder/options.ts";
import { platformOf, relayAccess } from "../folder/platform.ts";
import { Kits } from "../kits/kits.ts";
import { watchForks } from "../members/forks.ts";
import { DeviceInvitations } from "../members/invitations.ts";
import { MissedChanges } from "../members/left-behind.ts";
import { Losses } from "../members/lost.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import { connectClient } from "../network/connect.ts";
import type { DeviceNetwork } from "../network/network.ts";
import { watchSwitches } from "../relays/switch-relay.ts";
import { Contacts } from "../sessions/contacts.ts";
import { Handlers } from "../sessions/handlers.ts";
import { watchMissingHandlers } from "../sessions/missing-handler.ts";
import { KeptOrphans } from "../sessions/orphans.ts";
import { Starts } from "../sessions/starts.ts";
import { RefusedEvents } from "../context/refused-events.ts";
import { SingleUseSecrets } from "./secrets.ts";
import { StatusStore } from "./status-store.ts";
import { hasUnsentKit } from "../account/kit-services.ts";

/** The key under which a `Home` gives its device to the `automerge` entry point. No entry point exports it. */
export const OPEN_DEVICE: unique symbol = Symbol("open device");

/** The resources that must be awaited, and so are acquired before the device is built. */
interface Resources {
  readonly folderLock: MutexGuard;
  readonly storage: Storage;
  readonly transports: Transports;
  /** Releases the storage and the transports. */
  readonly closers: Closers;
}

export class OpenDevice implements DeviceContext {
  readonly options: HomeOptions;
  readonly storage: Storage;
  readonly device: Storage["device"];
  readonly ledger: Storage["ledger"];
  readonly time: TimeSource;
  readonly clock: TimeSource;
  readonly openedAt: number;
  readonly network: DeviceNetwork;
  readonly backlog: AccountBacklog;
  readonly reconciler: Reconciler;
  readonly relay: RelayConnection | undefined;
  readonly orphans: KeptOrphans;
  readonly starts: Starts;
  readonly contacts: Contacts;
  readonly handlers: Handlers;
  readonly invitations: DeviceInvitations;
  readonly losses: Losses;
  readonly documents: DocumentCustody;
  readonly kits: Kits;
  readonly secrets: SingleUseSecrets;
  readonly status: StatusStore;
  readonly #restore: Restore;
  readonly #missedChanges: MissedChanges;
  readonly #resources: Resources;
  /** Notifies of each ledger event, and each step of a session on this device. */
  readonly #steps = new Notifier();
  readonly #listeners = new Set<() => void>();
  readonly #cleanups: Closers = [];
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #account: Account;
  #shutdown: Shutdown | undefined;
  /** True if the browser has deleted the folder, or another page has opened it. That was reported, so `close` does not throw. */
  #isFolderLost = false;
  #isNotifyScheduled = false;

  private constructor(options: HomeOptions, resources: Resources) {
    const { storage, transports, closers } = resources;
    const { device, ledger } = storage;
    const { time, onError } = options;
    this.options = options;
    this.#resources = resources;
    this.storage = storage;
    this.device = device;
    this.ledger = ledger;
    this.time = time;
    this.clock = platformOf(options).clock;
    this.openedAt = time.epoch();
    this.#restore = new Restore(this, {
      onRecognised: (error) => this.#account.suspend(error),
      onCaughtUp: () => this.#replaceAccount(),
    });
    ledger.guardWith(this.#restore);
    this.network = createNetwork(options, storage, transports, {
      onChange: () => this.#onConnections(),
      onCopy: () => this.#restore.sawCopy(),
    });
    this.backlog = new AccountBacklog(ledger, this.clock, device.id, this.network);
    const standing = (): DeviceStanding => this.standing();
    const { signal } = this.#closed;
    this.reconciler = new Reconciler({ ledger, time, signal, standing, onError });
    this.orphans = new KeptOrphans(this);
    const refusedEvents = new RefusedEvents(this);
    this.documents = new DocumentCustody(this);
    this.kits = new Kits(this, this.documents);
    this.#account = this.#assembleAccount();
    closers.unshift(
      ledger.onNotStored(refusedEvents.note),
      () => this.#stop(),
      ledger.subscribe(() => this.#steps.notify()),
      ledger.subscribe(() => this.notify(), { session: ledger.account }),
      () => this.backlog.close(),
      () => this.network.close(),
    );
    this.#missedChanges = new MissedChanges(this);
    this.starts = new Starts(this);
    this.contacts = new Contacts(this, this.starts, this.orphans, refusedEvents, this.#restore);
    this.handlers = new Handlers(this, this.contacts, this.starts);
    this.invitations = new DeviceInvitations(this);
    this.losses = new Losses(this);
    this.secrets = new SingleUseSecrets(this);
    this.relay = this.#joinRelay();
    this.backlog.follow(this.relay);
    this.#startAccount();
    const { losses, documents, orphans } = this;
    const sources = { open: this, losses, documents, orphans, refusedEvents };
    this.status = new StatusStore(sources, this.#steps.watch);
  }

  /** Opens the folder and the connections. Call `resume` next. The folder lock is released by `close`. */
  static async open(
    options: HomeOptions,
    folderLock: MutexGuard,
    listener: DiskListener,
    signal: AbortSignal | undefined,
  ): Promise<OpenDevice> {
    const closers: Closers = [];
    try {
      const storage = await openStorage(options, closers, listener);
      // No peer can connect before the device exists, since nothing is awaited after listening.
      const onPeer = (channel: Channel): void => open.network.add(channel, "direct");
      const transports = await openTransports(options, storage, { onPeer, signal }, closers);
      const open: OpenDevice = new OpenDevice(options, {
        folderLock,
        storage,
        transports,
        closers,
      });
      return open;
    } catch (error) {
      await closeAll(closers);
      throw error;
    }
  }

  /** Continues the work that the folder holds, and resolves once the status shows it. */
  async resume(): Promise<void> {
    const { onError } = this.options;
    this.#settleExpired().catch(onError);
    watchForks(this);
    watchSwitches(this);
    watchMissingHandlers(this, this.contacts);
    this.documents.resume();
    this.reporting(() => this.contacts.resume());
    await untilRestored(this);
    await this.kits.resume();
    await this.orphans.load().catch(onError);
    await this.status.refresh().catch(() => undefined);
  }

  get account(): Account {
    return this.#account;
  }

  /** The account's own standing stays open a little longer, for the side effects that are still running. */
  standing(): DeviceStanding {
    const own = this.#account.records();
    return standingOf({ ...own, isClosed: own.isClosed || this.closing.aborted });
  }

  get wasRestored(): boolean {
    return this.#restore.records.wasRestored;
  }

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  notify(): void {
    if (this.#isNotifyScheduled) return;
    this.#isNotifyScheduled = true;
    void Promise.resolve().then(() => this.#callListeners());
  }

  #callListeners(): void {
    this.#isNotifyScheduled = false;
    for (const listener of this.#listeners) this.reporting(listener);
  }

  reporting(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.options.onError(error);
    }
  }

  requireOpen(todo: string = "Open it again with Home.open"): void {
    if (this.standing().name !== "closed") return;
    const [what, where] = ["this device is closed", { device: this.device.id }];
    throw new ProtocolError({ code: "InvalidState", reason: "Closed", what, todo, where });
  }

  require(name: string, allowed?: readonly Standing[]): void {
    this.requireOpen();
    requireStanding(this.#account, name, allowed);
  }

  error(
    code: Exclude<ProtocolError["code"], "Aborted">,
    what: string,
    todo: string,
    missing: readonly string[] = [],
  ): ProtocolError {
    return new ProtocolError({ code, what, todo, missing, where: { device: this.device.id } });
  }

  aborted(
    reason: ProtocolErrorReason,
    what: string,
    todo: string,
    missing: readonly string[] = [],
  ): ProtocolError {
    const where = { device: this.device.id };
    return new ProtocolError({ code: "Aborted", reason, what, todo, missing, where });
  }

  async adopt(roster: AccountRoster): Promise<void> {
    if (this.isClosed) return;
    this.storage.save({ roster });
    this.ledger.adopt(roster);
    this.network.disconnectFormer();
    this.relay?.refresh();
    this.#onConnections();
    await this.#publishSealingKey();
    await this.storage.disk.settle();
  }

  connectTo(url: string, onError: (error: unknown) => void): Promise<NegotiatedClient> {
    return connectClient(url, { ...relayAccess(this.options, this.storage.disk), onError });
  }

  onClose(close: () => Promise<void>): void {
    this.#cleanups.unshift(close);
  }

  /** See `Home.close`. */
  close(): Promise<void> {
    if (this.#shutdown !== undefined) return this.#shutdown.wait();
    const { folderLock, closers } = this.#resources;
    const ms = closeTimeoutMs(this.options);
    const hosts = () => [this.#account.agent.host.settlement, ...this.contacts.settlements];
    const closed = closeAll([
      () => closeHosts(hosts, ms, [this.time, this.clock]),
      () => this.#account.endCalls(),
      () => this.starts.retry(),
      () => this.invitations.close(),
      () => this.#stop(),
      () => closeAll(this.#cleanups),
      () => closeAll(closers),
      folderLock.end,
    ]).catch((error: unknown) => {
      if (!this.#isFolderLost) throw error;
    });
    // Set this before `closing` fires, which can make a handler call `close` again.
    this.#shutdown = new Shutdown(closed, {
      hosts: () => hosts().map(({ callbacks }) => callbacks),
      time: this.clock,
      timeoutMs: ms,
    });
    folderLock.setInUse(false);
    this.#closing.abort();
    this.status.close();
    return this.#shutdown.wait();
  }

  /** Closes after the folder was deleted or taken over. It releases the folder at once, since this device cannot write any more. */
  closeAfterLoss(): void {
    this.#isFolderLost = true;
    this.#resources.folderLock.end();
    void this.close();
  }

  #stop(): void {
    if (this.isClosed) return;
    this.#closed.abort();
    this.#closing.abort();
    this.#account.close();
    this.notify();
    this.#restore.close();
  }

  #onConnections(): void {
    this.reconciler.retry();
    this.notify();
  }

  #joinRelay(): RelayConnection | undefined {
    const { options, storage, network, backlog } = this;
    const { transports, closers } = this.#resources;
    const relay = joinRelay(options, storage, transports, {
      found: (channel) => network.add(channel, "relayed"),
      onProgress: () => {
        backlog.relay?.update();
        this.#account.rewrap.noteRelayProgress();
        this.notify();
      },
      onPiece: () => backlog.relay?.notePiece(),
      onConnect: () => backlog.relay?.noteConnection(),
      isRestoring: () => this.standing().restoring !== undefined,
      isRemoved: () => this.standing().membership === "removed",
      hasUnsentKit: () => hasUnsentKit(this.#account),
    });
    if (relay !== undefined) closers.unshift(() => network.flush(), relay.leave);
    return relay;
  }

  #assembleAccount(): Account {
    const { options, device, ledger, storage, backlog } = this;
    const onError = (error: unknown): void => this.#onAccountError(error);
    const home: HomeServices = {
      records: () => {
        const restore = this.#restore.records;
        return { ...restore, missedChange: this.#missedChanges.error(restore) };
      },
      hasReadRelay: () => hasReadRelay(this),
      untilConnected: (isEnough, signal) => untilConnected(this, isEnough, signal),
      isUnsent: (hash) => this.relay?.accountChannel.mailboxes.isUnsent(hash) === true,
      unrecordedSwitch: () => unrecordedSwitch(storage),
      beforeLeaving: (leaving) => this.documents.beforeLeaving(leaving),
      onDataKey: () => this.notify(),
    };
    return assembleAccount(
      {
        ...options,
        device,
        ledger,
        backlog,
        onError,
        marks: storage.marks,
        keepOrphan: this.orphans.keep,
        observe: (notice) => {
          this.#steps.notify();
          options.observe?.(notice);
        },
        connected: () => this.network.connected,
        onRoster: (roster) => void this.adopt(roster).catch(onError),
      },
      home,
      this.kits.services,
      this.reconciler,
    );
  }

  #startAccount(): void {
    this.#account.start();
    const { restoring } = this.standing();
    if (restoring !== undefined) this.#account.suspend(restoring.error);
  }

  /** A suspended account cannot continue, since its agent and keeper hold state from before the catch-up. */
  async #replaceAccount(): Promise<void> {
    this.#account.close();
    this.#account = this.#assembleAccount();
    this.#startAccount();
    this.relay?.refresh();
    this.notify();
    await this.#publishSealingKey();
  }

  #onAccountError(error: unknown): void {
    // An action can answer after `close`, and its orphan must still be reported.
    const isOrphan =
      error instanceof ProtocolError && error.reason === "Orphaned" && "orphan" in error;
    const isRunning = !this.isClosed && this.#restore.records.restoring === undefined;
    if (isOrphan || isRunning) this.options.onError(error);
    // `NotAdmitted` can mean that this device will not adopt a recovery. Document sync waits to
    // learn that, and no ledger event marks it.
    if (error instanceof ProtocolError && error.code === "NotAdmitted") this.notify();
  }

  /** Reports the orphans of sessions that expired while the device was closed, since no abort may ever arrive for them. */
  async #settleExpired(): Promise<void> {
    const { closing, backlog } = this;
    await waitUntil(() => !backlog.isUnread(), { watch: backlog.watch, signal: closing });
    if (closing.aborted || this.standing().restoring !== undefined) return;
    await this.#account.agent.host.settlement.settleExpired();
  }

  /**
   * Publishes a new sealing key. The event also wakes the account's subscribers, and makes any
   * other copy of this device read-only once it receives an event that it did not sign itself.
   */
  async #publishSealingKey(): Promise<void> {
    const { restoring, membership } = this.standing();
    if (restoring === undefined && membership !== "removed") await drive(offerNext(this));
  }
}
