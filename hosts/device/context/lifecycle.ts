/**
 * `OpenDevice`, the internal state behind a `Home`. It starts the storage, network and account,
 * adopts rosters, and closes. A device that was restored from a backup is read-only until it has
 * *caught up*, by reading back the events that it signed after the backup. The folder's *stamp*
 * records a marker file's change time, which no copy preserves, and so reveals a restore.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { AccountRoster, SignedEvent, TimeSource } from "../../../runtime/index.ts";
import { UPGRADE_WAIT, releaseOf, requireRelease } from "../../../runtime/ledger/format-support.ts";
import { endorsements } from "../../../runtime/membership/endorsement.ts";
import { VotingMemory } from "../../../runtime/membership/voting-memory.ts";
import { whenWritten } from "../../../runtime/platform/files.ts";
import { offerNext } from "../../../runtime/session/sealing/one-time-keys.ts";
import { drive } from "../../../runtime/task.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import { otherVoters, voterIds } from "../account/calls.ts";
import type { AccountContext } from "../account/context.ts";
import { AccountDevice, partsOf } from "../account/device.ts";
import { kitsOf } from "../account/kit-records/notes.ts";
import { Reconciler } from "../account/reconcile.ts";
import type { PendingWork } from "../account/reconcile.ts";
import { requireStanding } from "../account/refusal.ts";
import { membershipOf, standingOf } from "../account/standing.ts";
import type { Membership, Standing } from "../account/standing.ts";
import { afterRestoring } from "../account/recovery-set/lost-history.ts";
import { guardiansOf } from "../account/sharing.ts";
import { mayHaveStarted } from "../disk/storage.ts";
import { connectClient } from "../network/connect.ts";
import type { DeviceNetwork } from "../network/network.ts";
import type { RelayConnection } from "../network/relay.ts";
import type { ChannelState } from "../network/channel/account-channel.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import { trySync } from "../../../runtime/ledger/try-sync.ts";
import { AccountBacklog } from "./backlog.ts";
import { CatchUp } from "./catch-up.ts";
import { downloadRelayClient } from "../folder/downloads.ts";
import { throwIfCancelled } from "../folder/folder-mutex.ts";
import type { HomeOptions } from "../folder/options.ts";
import { KeptOrphans } from "./orphans.ts";
import { closeAll, openNetwork, openRelay, openStorage, unrecordedSwitch } from "./parts.ts";
import type { Closers, DiskListener, Storage } from "./parts.ts";
import { platformOf, relayAccess } from "../folder/platform.ts";
import { isCopy, stampFolder, voidStamp } from "../folder/stamp.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { hasSeed } from "../disk/kit-seed.ts";

/** Epochs that a call waits for a restored device to catch up. */
export const CATCH_UP_WAIT = 20;
/** Epochs after opening in which the first connection to the relay is expected. */
export const CONNECT_WAIT = 3;
/** Epochs that a call on a restored device waits for a new connection to the relay or a peer. */
const RECONNECT_WAIT = 2;
/** The pending entry of a call that waits for the relay, and for no member. */
export const READING_RELAY: PendingWork = {
  kind: "call",
  subject: "reading the account's events",
  waitingFor: [],
  error: "Waiting for the relay",
};

/** Maps each `Home` to its internals, for the `aura-choreography/automerge` entry point. */
export const openDevices: WeakMap<object, OpenDevice> = new WeakMap();

export class OpenDevice {
  readonly options: HomeOptions;
  readonly storage: Storage;
  readonly network: DeviceNetwork;
  readonly device: Storage["device"];
  readonly ledger: Storage["ledger"];
  readonly time: TimeSource;
  /**
   * The clock for network timeouts, which is independent of the application's `time`. See
   * `Platform.clock`.
   */
  readonly clock: TimeSource;
  /**
   * The account operations. This object is suspended while a restored device catches up, and
   * replaced afterwards.
   */
  account: AccountDevice;
  /** The connection to the account's relay, or `undefined` if the account has none. */
  relay: RelayConnection | undefined;
  /** Present while this restored device is catching up, and so may not write. */
  catchUp: CatchUp | undefined;
  isClosed = false;
  /**
   * True if the device was found to be restored from a backup. It stays true after the device has
   * caught up.
   */
  wasRestored = false;
  /** Uploads this device's unsent documents before it is removed. See `AccountContext.hooks`. */
  beforeLeaving: AccountContext["hooks"]["beforeLeaving"];
  /** Finds a change of members that this device has missed. See `OwnRecords.missedChange`. */
  missedChange: AccountContext["hooks"]["missedChange"];
  kitAtRelay: AccountContext["hooks"]["kitAtRelay"];
  /** Set on a device that was opened with a kit's seed. */
  cancelKitRecovery: (() => Promise<void>) | undefined;
  /**
   * Runs the background work, and lists the waits, that must go on while a restored device catches
   * up. The account's own reconciler is stopped meanwhile.
   */
  readonly reconciler: Reconciler;
  /** Notifies when the account's follow-up work may have changed. */
  readonly activity: Notifier = new Notifier();
  /** Notifies of each ledger event, and each step of a session on this device. */
  readonly steps: Notifier = new Notifier();
  readonly orphans: KeptOrphans = new KeptOrphans(this);
  readonly #closing = new AbortController();
  readonly #backlog: AccountBacklog;
  readonly #closers: Closers;
  readonly #listeners = new Set<() => void>();
  readonly #openedAt: number;
  #isNotifyScheduled = false;

  private constructor(
    options: HomeOptions,
    storage: Storage,
    network: DeviceNetwork,
    closers: Closers,
  ) {
    this.options = options;
    this.storage = storage;
    this.network = network;
    this.device = storage.device;
    this.ledger = storage.ledger;
    this.time = options.time;
    this.clock = platformOf(options).clock;
    this.#closers = closers;
    this.#backlog = new AccountBacklog(this.ledger, this.clock, this.device.id, network);
    closers.unshift(() => this.#backlog.close());
    this.ledger.guard = {
      beforeAppend: () => this.requireWritable(),
      onReceive: (event) => this.#received(event),
    };
    const { files } = storage.disk;
    this.#openedAt = this.time.epoch();
    const isRestored = options.restored ?? isCopy(options, files);
    // `place` holds the relay's URL and channel key, and is absent if the account has no relay.
    if (isRestored && storage.saved().place !== undefined) this.#startCatchUp();
    else {
      // Without a relay, a restored device has nothing to catch up with, so it finishes the restore
      // at once.
      if (isRestored) {
        storage.lastRestore.begin();
        afterRestoring(this);
      }
      storage.lastRestore.finish();
      stampFolder(options, files);
    }
    this.account = this.#startAccount();
    this.reconciler = new Reconciler({
      ledger: this.ledger,
      time: this.time,
      signal: this.closing,
      suspension: () => undefined,
      membership: () => this.membership,
      onError: options.onError,
    });
    this.watch(() => this.reconciler.wake());
    this.reconciler.watch(() => this.activity.notify());
    closers.unshift(this.ledger.subscribe(() => this.notify(), { session: this.ledger.account }));
    closers.unshift(this.ledger.subscribe(() => this.steps.notify()));
  }

  static async open(
    options: HomeOptions,
    listener: DiskListener,
    signal: AbortSignal | undefined,
  ): Promise<OpenDevice> {
    const closers: Closers = [];
    let open: OpenDevice | undefined;
    const onChange = (): void => {
      open?.account.reconcile();
      open?.notify();
    };
    const onRefusal = (error: unknown): void => {
      // Another copy of this device is running, so a restored device must stay read-only for now.
      if (error instanceof ProtocolError && error.reason === "DuplicateDevice")
        open?.catchUp?.sawCopy();
      options.onRefusal?.(error);
    };
    const isRestoring = (): boolean => open?.catchUp !== undefined;
    try {
      const storage = await openStorage(options, closers, listener);
      const network = await openNetwork({ ...options, onChange, onRefusal }, storage, closers);
      open = new OpenDevice(options, storage, network, closers);
      const backlog = open.#backlog;
      const reports = {
        onProgress: () => {
          backlog.relay?.update();
          if (open !== undefined) partsOf(open.account).rewrap.noteRelayProgress();
          open?.notify();
        },
        onPiece: () => backlog.relay?.notePiece(),
        onConnect: () => backlog.relay?.noteConnection(),
        isRemoved: () => open?.membership === "removed",
        hasUnsentKit: () => open?.hasUnsentKit() === true,
      };
      if (storage.saved().place !== undefined) await downloadRelayClient(options, signal);
      open.relay = await openRelay(
        { ...options, ...reports, network, isRestoring },
        storage,
        closers,
      );
      backlog.follow(open.relay);
      open.#settleExpired().catch(options.onError);
      return open;
    } catch (error) {
      await (open?.close() ?? closeAll(closers));
      throw error;
    }
  }

  /**
   * Fires when the device stops accepting new work. Running side effects then get some time before
   * `isClosed` is set.
   */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  beginClosing(): void {
    this.#closing.abort();
  }

  /** The account outlives the start of closing, for the side effects that are still running. */
  get standing(): Standing {
    return this.closing.aborted ? "closed" : standingOf(partsOf(this.account));
  }

  /** Reports whether events of the account have yet to arrive. */
  get backlog(): Backlog {
    return this.#backlog;
  }

  get membership(): Membership {
    return membershipOf(partsOf(this.account));
  }

  /** Calls back after account events, and when the roster, the connections or a field of this object changed. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Schedules one call of the `watch` listeners, in a microtask. */
  notify(): void {
    if (this.#isNotifyScheduled) return;
    this.#isNotifyScheduled = true;
    void Promise.resolve().then(() => this.#callListeners());
  }

  #callListeners(): void {
    this.#isNotifyScheduled = false;
    for (const listener of this.#listeners) this.reporting(listener);
  }

  /** Runs background work, and passes any exception to `onError`. */
  reporting(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.options.onError(error);
    }
  }

  /** Waits for the condition, the signal, the timeout or `close`. Returns whether the condition holds. */
  async until(condition: () => boolean, epochs: number, signal?: AbortSignal): Promise<boolean> {
    const { time } = this;
    await waitUntil(() => condition() || this.isClosed, {
      watch: (wake) => this.watch(wake),
      deadline: { time, epoch: time.epoch() + epochs },
      signal,
    });
    return condition();
  }

  /** Like `until`, for a call. `status().pending` has the described entry for as long as it waits. */
  async callUntil(
    condition: () => boolean,
    epochs: number,
    describe: () => PendingWork,
    signal?: AbortSignal,
  ): Promise<boolean> {
    if (condition()) return true;
    return this.until(condition, epochs, signal).finally(this.reconciler.show(describe));
  }

  /**
   * Returns the account for a call, which then checks the device's standing. A restored device may
   * catch up at any moment, so this first waits for that, but only briefly while the relay or the
   * device that it needs is absent.
   */
  async ready(signal?: AbortSignal): Promise<AccountDevice> {
    if (this.standing === "left-behind") await this.#untilRelayIsRead(signal);
    const isWritable = (): boolean => this.standing !== "restoring";
    const isConnected = (): boolean => this.relay?.isConnected() === true;
    const needsPeer = (): boolean => this.catchUp?.need === "another-device";
    const canCatchUp = (): boolean =>
      isWritable() || (isConnected() && (!needsPeer() || this.network.connected.length > 0));
    const describe = (): PendingWork => ({
      kind: "call",
      subject: "catching up",
      waitingFor: needsPeer() ? otherVoters(this) : [],
      ...present({ error: this.catchUp?.error().message }),
    });
    if (!isWritable() && !isConnected()) this.relay?.revive();
    if (await this.callUntil(canCatchUp, RECONNECT_WAIT, describe, signal))
      await this.callUntil(isWritable, CATCH_UP_WAIT, describe, signal);
    return this.#accountAfterWait(signal);
  }

  /**
   * Like `ready`, for a call that may need no write. It waits only while a restored device is
   * reading its missed events.
   */
  async readyToRead(signal?: AbortSignal): Promise<AccountDevice> {
    const hasRead = (): boolean => this.catchUp?.need !== "events" || this.standing !== "restoring";
    await this.untilRead(hasRead, signal);
    return this.#accountAfterWait(signal);
  }

  /**
   * Like `ready`, but first reads the account's events from the relay. A guardian then knows the
   * current membership, and a device whose restore went undetected finds its own later votes.
   */
  async readyAfterReading(signal?: AbortSignal): Promise<AccountDevice> {
    await this.#untilRelayIsRead(signal);
    return this.ready(signal);
  }

  /** A cancelled call must not fail for a standing that the rest of its wait might have ended. */
  #accountAfterWait(signal: AbortSignal | undefined): AccountDevice {
    this.requireOpen();
    if (["restoring", "left-behind"].includes(this.standing)) throwIfCancelled(signal);
    return this.account;
  }

  /**
   * An unreachable relay delays this only just after opening. A device that is left behind waits
   * here too, since the proof that it lacks may have reached the relay while it was closed.
   */
  async #untilRelayIsRead(signal: AbortSignal | undefined): Promise<void> {
    const state = (): ChannelState | undefined => this.relay?.state();
    await this.#whileConnecting(() => state() !== "disconnected", signal);
    await this.untilRead(() => state() !== "loading", signal);
  }

  async #whileConnecting(isEnough: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const epochs = this.#openedAt + CONNECT_WAIT - this.time.epoch();
    if (epochs > 0) await this.untilRead(isEnough, signal, epochs);
  }

  /** Like `callUntil`, for a condition that only the relay can bring about. */
  untilRead(
    condition: () => boolean,
    signal?: AbortSignal,
    epochs: number = CATCH_UP_WAIT,
  ): Promise<boolean> {
    return this.callUntil(condition, epochs, () => READING_RELAY, signal);
  }

  /**
   * Requires that all these members have advertised `release`. They get time for that, since one that
   * has just joined advertises only when it first connects.
   * @param subject the call's name in `status().pending` and in the error
   * @throws ProtocolError `Outdated`; `Aborted` if the signal fires first
   */
  async requireRelease(
    subject: string,
    ids: readonly string[],
    release: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { ledger, device } = this;
    const behind = (): string[] => ids.filter((id) => releaseOf(ledger, id) < release);
    const describe = (): PendingWork => ({ kind: "call", subject, waitingFor: behind() });
    if (await this.callUntil(() => behind().length === 0, UPGRADE_WAIT, describe, signal)) return;
    this.requireOpen();
    if (signal?.aborted === true)
      throw this.aborted(
        "Cancelled",
        `${subject} was cancelled`,
        "Call it again if it is still needed",
      );
    requireRelease(ledger, ids, release, subject, { device: device.id });
  }

  /**
   * Gives a restored device time to catch up when it opens, and then waits briefly until the relay
   * has the events that it wrote. Tells `onError` if the device stays read-only.
   */
  async untilRestored(): Promise<void> {
    if (!(await this.until(() => this.standing !== "restoring", CATCH_UP_WAIT)))
      return this.reporting(() => this.requireWritable());
    const { storedSets } = this.relay?.accountChannel ?? {};
    if (this.wasRestored && storedSets !== undefined)
      await this.until(() => storedSets.isComplete, CONNECT_WAIT);
  }

  /**
   * Awaits an operation and its writes. A disk failure is rethrown as `MayHaveStarted`, since other
   * devices, or this one after a restart, can still complete the operation.
   */
  async mayComplete<T>(operation: Promise<T>): Promise<T> {
    try {
      const result = await whenWritten(this.storage.disk.files, operation);
      this.ledger.syncDeferred?.();
      return result;
    } catch (error) {
      trySync(this.ledger);
      const isStorage = error instanceof ProtocolError && error.code === "Storage";
      // A restored device's `Storage` error is rethrown unchanged, since it refuses before writing
      // anything.
      if (!isStorage || error.reason !== undefined || this.catchUp !== undefined) throw error;
      throw mayHaveStarted(error, "the operation may have started, and may still complete");
    }
  }

  /** Returns true while the relay lacks a record that a recovery kit needs. */
  hasUnsentKit(): boolean {
    return kitsOf(this.ledger).some((kit) => (this.kitAtRelay?.(kit) ?? "unsent") === "unsent");
  }

  requireOpen(todo: string = "Open it again with Home.open"): void {
    if (this.standing === "closed")
      throw new ProtocolError({
        code: "InvalidState",
        reason: "Closed",
        what: "this device is closed",
        todo,
        where: { device: this.device.id },
      });
  }

  /**
   * Throws unless the device has one of the `allowed` standings, by default that of a voter.
   * @param name the subject of the error message, for example "inviting"
   */
  require(name: string, allowed?: readonly Standing[]): void {
    this.requireOpen();
    requireStanding(partsOf(this.account), name, allowed);
  }

  requireWritable(): void {
    if (this.catchUp !== undefined) throw this.catchUp.error();
  }

  /**
   * Builds, without throwing, an error that names this device. `missing` lists the devices that the
   * operation still needs.
   */
  error(
    code: Exclude<ProtocolError["code"], "Aborted">,
    what: string,
    todo: string,
    missing: readonly string[] = [],
  ): ProtocolError {
    return new ProtocolError({ code, what, todo, missing, where: { device: this.device.id } });
  }

  /** Builds, without throwing, an `Aborted` error that names this device. */
  aborted(
    reason: ProtocolErrorReason,
    what: string,
    todo: string,
    missing: readonly string[] = [],
  ): ProtocolError {
    const where = { device: this.device.id };
    return new ProtocolError({ code: "Aborted", reason, what, todo, missing, where });
  }

  /**
   * Adopts a roster that no quorum has voted for, as after a recovery or a manual override.
   * Sessions, locks and connections continue.
   */
  async adopt(roster: AccountRoster): Promise<void> {
    if (this.isClosed) return;
    this.storage.save({ roster });
    this.ledger.adopt(roster);
    this.network.disconnectFormer();
    this.relay?.refresh();
    this.account.reconcile();
    this.notify();
    await this.#publishSealingKey();
    await this.storage.disk.settle();
  }

  /** Opens a separate connection to any relay. The caller must close it. */
  connectTo(url: string, onError: (error: unknown) => void): Promise<NegotiatedClient> {
    return connectClient(url, { ...relayAccess(this.options, this.storage.disk), onError });
  }

  /** Registers a cleanup that runs before the storage closes. */
  onClose(close: () => Promise<void>): void {
    this.#closers.unshift(close);
  }

  close(): Promise<void> {
    if (!this.isClosed && this.catchUp === undefined) this.#restamp();
    this.isClosed = true;
    this.beginClosing();
    this.catchUp?.close();
    this.account.close();
    this.notify();
    return closeAll(this.#closers);
  }

  /**
   * Reports the side effects that were neither undone nor accounted for (orphans) in sessions that
   * expired while the device was closed, since no abort may ever arrive for them.
   */
  async #settleExpired(): Promise<void> {
    const { closing } = this;
    const backlog = this.#backlog;
    await waitUntil(() => !backlog.isUnread(), { watch: backlog.watch, signal: closing });
    if (closing.aborted || this.catchUp !== undefined) return;
    await this.account.agent.host.settlement.settleExpired();
  }

  /**
   * Renews the folder's stamp (a marker file's recorded change time) on closing, so that a backup
   * taken during this run is detected even if it is restored in place.
   */
  #restamp(): void {
    try {
      stampFolder(this.options, this.storage.disk.files);
    } catch (error) {
      // Ignore storage errors, since closing must work on a full disk.
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    }
  }

  /**
   * Publishes a new sealing key, the public key to which peers encrypt for this device. The event
   * also wakes the account's subscribers, and makes any other copy of this device read-only once it
   * receives an event that it did not sign itself.
   */
  async #publishSealingKey(): Promise<void> {
    if (this.catchUp !== undefined || this.membership === "removed") return;
    await drive(offerNext(this));
  }

  #startAccount(): AccountDevice {
    const { options, device, ledger, storage } = this;
    const onError = (error: unknown): void => {
      // An action can answer after `close`, and its orphan must still be reported.
      const isOrphan =
        error instanceof ProtocolError && error.reason === "Orphaned" && "orphan" in error;
      if (isOrphan || (this.catchUp === undefined && !this.isClosed)) options.onError(error);
      // `NotAdmitted` can mean that this device will not adopt a recovery. Document sync waits to
      // learn that, and no ledger event marks it, so notify the watchers.
      if (error instanceof ProtocolError && error.code === "NotAdmitted") this.notify();
    };
    const account = new AccountDevice({
      ...options,
      device,
      ledger,
      onError,
      keepOrphan: this.orphans.keep,
      observe: (notice) => {
        this.steps.notify();
        options.observe?.(notice);
      },
      backlog: this.#backlog,
      marks: storage.marks,
      connected: () => this.network.connected,
      onRoster: (roster) => void this.adopt(roster).catch(onError),
    });
    partsOf(account).reconciler.watch(() => this.activity.notify());
    partsOf(account).hooks.isRelayUnread = () =>
      this.storage.saved().place !== undefined &&
      ["disconnected", "loading"].includes(this.relay?.state() ?? "loading");
    partsOf(account).hooks.isUnsent = (hash) =>
      this.relay?.accountChannel.mailboxes.isUnsent(hash) === true;
    partsOf(account).hooks.missedChange = () => this.missedChange?.();
    partsOf(account).hooks.kitAtRelay = (kit) => this.kitAtRelay?.(kit) ?? "unsent";
    partsOf(account).hooks.hasKitSeed = () => hasSeed(storage.store);
    partsOf(account).hooks.untilConnected = (isEnough, signal) =>
      this.standing === "left-behind"
        ? this.#untilRelayIsRead(signal)
        : this.#whileConnecting(isEnough, signal);
    partsOf(account).dataKeys.onAdd = () => this.notify();
    partsOf(account).hooks.beforeLeaving = async (leaving) => this.beforeLeaving?.(leaving);
    partsOf(account).hooks.unrecordedSwitch = () => unrecordedSwitch(storage);
    this.#suspendIfCatchingUp(account);
    return account;
  }

  /**
   * Handles an event from a peer. A new event signed by this device proves that its folder is out
   * of date, so it becomes read-only and catches up.
   */
  #received(event: SignedEvent): void {
    if (this.catchUp !== undefined) return this.catchUp.received(event);
    if (event.author !== this.device.id) return;
    // The event is stored even while the device closes, and would then prove nothing at the next start.
    if (this.isClosed) return this.reporting(() => this.storage.lastRestore.begin());
    this.#startCatchUp();
    this.#suspendIfCatchingUp(this.account);
  }

  #suspendIfCatchingUp(account: AccountDevice): void {
    const { catchUp } = this;
    if (catchUp !== undefined) account.suspend(catchUp.error());
  }

  #startCatchUp(): void {
    this.wasRestored = true;
    this.catchUp = new CatchUp({
      device: this.device.id,
      ledger: this.ledger,
      time: this.time,
      channel: () => this.#channelState(),
      onChange: () => {
        this.#suspendIfCatchingUp(this.account);
        this.notify();
      },
      onDone: () => void this.#finishCatchUp().catch(this.options.onError),
    });
    this.reporting(() => voidStamp(this.options, this.storage.disk.files));
    this.reporting(() => this.storage.lastRestore.begin());
    this.notify();
  }

  /**
   * Returns true if this restored device's backup predates a recovery: a guardian has endorsed one
   * for this constitution, and a later channel key is announced. The device cannot read the new
   * channel, so it must finish catching up without it in order to adopt the recovery.
   */
  isBeforeRecovery(): boolean {
    const { ledger, relay, catchUp } = this;
    if (catchUp === undefined || relay?.accountChannel.board.laterNotice() === undefined)
      return false;
    return endorsements
      .read(ledger)
      .some(
        ({ author, payload }) =>
          payload.base === ledger.state.constitution.hash && guardiansOf(ledger).includes(author),
      );
  }

  /**
   * Returns the relay channel's state as `CatchUp` should see it. If events have expired at the
   * relay (`incomplete`), a voter waits until another member is connected to supply them. A sole
   * device or a guardian may meet nobody for a year, so it gets `empty`, and continues with the
   * records that the relay keeps permanently.
   */
  #channelState(): ChannelState {
    const state = this.relay?.state() ?? "empty";
    if ((state === "incomplete" || state === "locked-out") && this.isBeforeRecovery())
      return "empty";
    const waitsForPeer = this.hasPeerToAsk() && this.network.connected.length === 0;
    return state === "incomplete" && !waitsForPeer ? "empty" : state;
  }

  /** Whether this device can expect another to supply the events that have expired at the relay. */
  hasPeerToAsk(): boolean {
    const voters = voterIds(this);
    return voters.length > 1 && voters.includes(this.device.id);
  }

  /**
   * Makes a restored device writable again: abandons its stored voting state, skips counters and
   * locks ahead if needed, stamps the folder as current, and starts a new `AccountDevice`.
   */
  async #finishCatchUp(): Promise<void> {
    await new VotingMemory(this.device.erasable).abandon(this.ledger.ends(this.device.id));
    const { catchUp } = this;
    if (this.isClosed || catchUp === undefined) return;
    this.storage.lastRestore.finish();
    this.catchUp = undefined;
    try {
      afterRestoring(this);
      stampFolder(this.options, this.storage.disk.files);
    } catch (error) {
      this.catchUp = catchUp;
      throw error;
    }
    catchUp.close();
    this.account.close();
    this.account = this.#startAccount();
    this.relay?.refresh();
    this.notify();
    await this.#publishSealingKey();
  }
}
