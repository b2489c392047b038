/**
 * The encrypted relay channel through which an account's members communicate. It has a *mailbox*,
 * which stores events for offline members, and a topic on which online members find each other. A
 * removed member knows the channel's key, so the others rotate it. The new key is announced on the
 * `Board`, a log whose own key never changes, where a device that was offline finds it.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import { oneByOne } from "../../../../runtime/event/one-by-one.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { offeredBy } from "../../../../runtime/session/sealing/offers.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { WatchedChannel } from "../device-connection.ts";
import type { NoticeStore } from "./announcer.ts";
import { Board } from "./board.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { readMailbox } from "./log-mailbox.ts";
import { Mailboxes } from "./mailboxes.ts";
import { Moves } from "./moves.ts";
import type { Move } from "./moves.ts";
import { PeerDiscovery } from "./peer-discovery.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import type { NegotiatedClient } from "../../../wire/log-client.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import { MAX_BATCH_BYTES, MAX_BATCH_EVENTS } from "./event-batch.ts";
import { removalProof } from "./removal-proof.ts";
import { RelayChannel } from "./relay-channel.ts";
import { StoredSets } from "./stored-sets.ts";
import type { RecoveryContents } from "./stored-sets.ts";

export interface AccountChannelOptions {
  readonly relay: NegotiatedClient;
  /** Stores how far the mailbox has been read. */
  readonly positions?: PositionStore;
  readonly lastNotice?: NoticeStore;
  /** The events that the relay keeps without expiry, because a recovery needs them. */
  readonly recoverySet?: RecoveryContents;
  /** See `StoredSets.discardSuperseded`. */
  readonly hasUnsentKit?: () => boolean;
  /** Called when more has been read from the relay. */
  readonly onProgress?: () => void;
  /** Called for each page of the relay's stored messages that is not the last. */
  readonly onPiece?: () => void;
  /** Called after a reconnection, and on entering a channel. */
  readonly onConnect?: () => void;
  /** Called after the key announcements, the account or the announced relay moves have changed. */
  readonly onRefresh?: () => void;
  /** The announcement that has led this device to this relay. */
  readonly followed?: Move | undefined;
  readonly device: Device;
  readonly ledger: MemoryLedger;
  readonly time: TimeSource;
  /**
   * The channel secret that this device has stored: the channel's key (`channelKey`), and the number
   * of members that had been removed when it was introduced (`left`).
   */
  readonly kept: ChannelSecret;
  /** Stores the new channel secret after a rotation. */
  readonly keep: (secret: ChannelSecret) => void;
  /** Receives a connection to each online peer, which is not authenticated yet. */
  readonly found: (channel: WatchedChannel) => void;
  readonly onError: (error: unknown) => void;
  /**
   * Returns true while a restored device is catching up. It then asks for the channel key, and does
   * not rotate it.
   */
  readonly isRestoring?: () => boolean;
  /** Returns true if this device has been removed, also by a recovery that its constitution does not show. */
  readonly isRemoved?: () => boolean;
}

/**
 * The progress of reading the account's channel. `locked-out`: the channel has a new key that this
 * device cannot decrypt. `incomplete`: messages that it has not read have expired. `empty`: an
 * Automerge mailbox has sent nothing yet.
 */
export type ChannelState =
  | "disconnected"
  | "locked-out"
  | "loading"
  | "incomplete"
  | "empty"
  | "loaded";

/** Returns true if the device has read all that the channel can give it, which may not be all that it needs. */
export function isRead(state: ChannelState): boolean {
  return state !== "disconnected" && state !== "loading";
}

/**
 * Epochs that the first member waits after a removal before it rotates the channel key. Each
 * further member waits `NEXT_AFTER` longer. By then the old channel holds the events from which
 * offline devices learn of the removal.
 */
const ROTATES_AFTER = 10;
const NEXT_AFTER = 3;
/**
 * The delay, in epochs, before repeating the announcement of the current channel key after the
 * relay has lost it. It is shorter than `ROTATES_AFTER`.
 */
const REPEATS_AFTER = 2;
/**
 * The delay, in epochs, for answering a member that asks for the current channel key, as after
 * joining during a rotation. It is shorter than `ROTATES_AFTER`.
 */
const ANSWERS_AFTER = 1;
/** Epochs between two attempts to store a new channel key on a full disk. */
const STORES_AGAIN_AFTER = 5;

/** The components that depend on the current channel key, and are recreated after a rotation. */
interface Parts {
  readonly discovery: Pick<PeerDiscovery, "close">;
  /** The announcements that the account has moved to another relay. */
  readonly moves: Moves;
  /**
   * The channel's mailbox, as a relay log, as Automerge documents for Automerge clients, or as both.
   */
  readonly mailboxes: Mailboxes;
}

export class AccountChannel {
  readonly board: Board;
  /** The relay's copies of the events that a recovery needs, which never expire. */
  readonly storedSets: StoredSets;
  readonly #options: AccountChannelOptions;
  readonly #unsubscribe: () => void;
  readonly #serially = oneByOne();
  #secret: ChannelSecret;
  #parts: Parts;
  #timer: { readonly epoch: number; readonly cancel: () => void } | undefined;
  /**
   * The state of `readAhead`: the hash of the constitution at which this device is stuck, and the
   * key commitment of the later channel that it reads.
   */
  #readingAhead: { readonly stuckAt: string; commitment?: string; stop?: () => void } | undefined;
  #offeredKeys: readonly Uint8Array[] = [];
  #pendingRefreshes = 0;
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;

  constructor(options: AccountChannelOptions) {
    this.#options = options;
    this.#secret = options.kept;
    this.board = new Board(options, options.kept, () => this.refresh());
    const onProgress = (): void => options.onProgress?.();
    const isSuperseded = (): boolean => this.mayBeSuperseded;
    const stored = { ...options, device: options.device.id, onProgress, isSuperseded };
    this.storedSets = new StoredSets(stored, this.board.relayChannel);
    this.#parts = this.#openKeyedParts();
    const { ledger } = options;
    this.#unsubscribe = ledger.subscribe(() => this.refresh(), { session: ledger.account });
    this.refresh();
  }

  /** The current channel secret. */
  get kept(): ChannelSecret {
    return this.#secret;
  }

  get moves(): Moves {
    return this.#parts.moves;
  }

  get mailboxes(): Mailboxes {
    return this.#parts.mailboxes;
  }

  get state(): ChannelState {
    if (!this.#options.relay.isConnected()) return "disconnected";
    if (!this.storedSets.isCurrent) return "loading";
    if (this.board.hasMovedFrom(this.#secret)) return "locked-out";
    return this.mailboxes.state;
  }

  /** True if a voter has announced a later channel key than this device's. */
  get isSuperseded(): boolean {
    return this.board.hasMovedFrom(this.#secret) || this.board.aheadOfDevice().length > 0;
  }

  /**
   * Like `isSuperseded`, for a device that a recovery may have replaced. It cannot verify the new
   * voter's announcement, and learns of its removal from the mailbox.
   */
  get mayBeSuperseded(): boolean {
    if (this.isSuperseded) return true;
    if (this.board.laterNotice() === undefined) return false;
    return this.mailboxes.state === "loading" || this.#options.isRemoved?.() === true;
  }

  /** True while this device tries to decrypt a later channel key, under which it may read more. */
  get isTryingKey(): boolean {
    return this.#pendingRefreshes > 0 && this.state === "locked-out";
  }

  /**
   * Returns true if the relay may hold unapplied events, in this channel or under a new key that is
   * being decrypted.
   */
  isBehind(): boolean {
    return this.isTryingKey || !isRead(this.state) || this.mailboxes.isBehind();
  }

  /** Gives channel keys from elsewhere, as from a recovery kit. One is used if the announcement in force names it. */
  offerKeys(keys: readonly Uint8Array[]): void {
    this.#offeredKeys = keys;
    this.refresh();
  }

  /**
   * Starts reading the latest announced channel, for a restored device that has missed a change of
   * members. The events that prove the change were first posted under an earlier channel key, which
   * this device lacks and no other device keeps.
   */
  readAhead(): void {
    this.#readingAhead?.stop?.();
    this.#readingAhead = { stuckAt: this.#options.ledger.state.constitution.hash };
    this.refresh();
  }

  /**
   * Reads the stored events of the relay channel with the latest announced key into the ledger,
   * until this device's constitution has changed.
   */
  async #followAhead(): Promise<void> {
    const { relay, ledger, device } = this.#options;
    const ahead = this.#readingAhead;
    const logs = relay.logs?.();
    const notice = this.board.laterNotice();
    if (ahead?.stuckAt !== ledger.state.constitution.hash) {
      this.#readingAhead = undefined;
      return ahead?.stop?.();
    }
    if (logs === undefined || notice === undefined || notice.commitment === ahead.commitment)
      return;
    const key = await this.board.laterKey();
    if (key === undefined || this.#isClosed || this.#readingAhead !== ahead) return;
    ahead.stop?.();
    ahead.commitment = notice.commitment;
    ahead.stop = readMailbox(logs, {
      relayChannel: new RelayChannel(key, device.random),
      ledger,
      // The reader has passed the refused page, so the next check reads the mailbox from its start.
      onError: (error) => {
        delete ahead.commitment;
        this.#retryAfter(error);
      },
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#readingAhead?.stop?.();
    this.mailboxes.flush();
    this.storedSets.flush();
    this.storedSets.close();
    this.#unsubscribe();
    this.#timer?.cancel();
    this.#cancelRetry?.();
    this.board.close();
    this.#closeKeyedParts();
  }

  #openKeyedParts(): Parts {
    const { device } = this.#options;
    const relayChannel = new RelayChannel(this.#secret.channelKey, device.random);
    let discovery: PeerDiscovery | undefined;
    const onConnect = (): void => {
      this.mailboxes.noteConnection();
      this.#options.onConnect?.();
    };
    this.#options.onConnect?.();
    // Meet online peers only after the mailbox has loaded, or they would send its events a second
    // time.
    const onLoaded = (): void => {
      discovery ??= new PeerDiscovery({
        ...this.#options,
        relayChannel,
        random: device.random,
        onConnect,
      });
      // `mayBeSuperseded` may have held back the recovery set until now.
      if (this.board.laterNotice() !== undefined) this.storedSets.refresh();
      this.#options.onProgress?.();
    };
    this.storedSets.enter(relayChannel);
    return {
      discovery: { close: () => discovery?.close() },
      moves: new Moves({ ...this.#options, relayChannel }, () => this.refresh()),
      mailboxes: new Mailboxes({ ...this.#options, relayChannel, device: device.id, onLoaded }),
    };
  }

  #closeKeyedParts(): void {
    const { discovery, moves, mailboxes } = this.#parts;
    for (const part of [discovery, moves, mailboxes]) part.close();
  }

  /**
   * Queues a check of the key announcements, which may switch to a new key or schedule a rotation.
   */
  refresh(): void {
    this.#queueCheck(this.#options.onError);
  }

  #queueCheck(onDiskError?: (error: unknown) => void): void {
    this.#pendingRefreshes += 1;
    this.#serially(() =>
      this.#followAnnouncements().finally(() => {
        this.#pendingRefreshes -= 1;
        if (!this.#isClosed && this.state === "locked-out") this.#options.onProgress?.();
      }),
    ).catch((error: unknown) => this.#retryAfter(error, onDiskError));
  }

  /** Repeats the check after a disk error, since no event signals that the disk has space again. */
  #retryAfter(error: unknown, onDiskError?: (error: unknown) => void): void {
    const { time, onError } = this.#options;
    if (!(error instanceof ProtocolError) || error.code !== "Storage") return onError(error);
    this.#cancelRetry?.();
    if (!this.#isClosed)
      this.#cancelRetry = time.at(time.epoch() + STORES_AGAIN_AFTER, () => this.#queueCheck());
    onDiskError?.(error);
  }

  /**
   * Switches to the channel key that the announcements name. If a needed announcement is missing,
   * it schedules writing one.
   */
  async #followAnnouncements(): Promise<void> {
    if (this.#isClosed) return;
    this.#options.onRefresh?.();
    if (this.#readingAhead !== undefined) await this.#followAhead();
    const next = await this.board.nextSecret(this.#secret, this.#offeredKeys);
    if (next !== undefined) return this.#switchToKey(next);
    const { ledger, device, isRestoring, onProgress } = this.#options;
    // A voter that cannot decrypt the new key rotates it again. Other members and restored devices
    // must request it.
    const isVoter = ledger.state.constitution.voters.some(({ id }) => id === device.id);
    if (isRestoring?.() === true || !isVoter) await this.board.requestKey(this.#secret);
    if (isRestoring?.() !== true && !this.board.announcer.isSettled(this.#secret))
      this.#scheduleAnnouncement();
    onProgress?.();
  }

  #switchToKey(next: ChannelSecret): void {
    if (this.#isClosed) return;
    this.#options.keep(next);
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#closeKeyedParts();
    this.#secret = next;
    this.#parts = this.#openKeyedParts();
    this.refresh();
  }

  /**
   * Schedules writing a key announcement, unless another member has written one by then. Members
   * wait longer the later they are in the member list, so that normally only one writes.
   */
  #scheduleAnnouncement(): void {
    const { time, relay, ledger, device } = this.#options;
    // A member that has published no sealing (public encryption) key could not be sent the new
    // channel key, so it leaves the announcement to the others.
    const rank = ledger.state.constitution.members
      .filter(({ id }) => offeredBy(ledger, id).length > 0)
      .findIndex(({ id }) => id === device.id);
    if (rank < 0 || this.#isClosed) return;
    const hasOpenRequest = this.board.announcer.owesKey(this.#secret);
    const delay = this.board.announcer.lacksNotice(this.#secret) ? REPEATS_AFTER : ROTATES_AFTER;
    const epoch = time.epoch() + (hasOpenRequest ? ANSWERS_AFTER : delay) + rank * NEXT_AFTER;
    if (this.#timer !== undefined && !(hasOpenRequest && epoch < this.#timer.epoch)) return;
    this.#timer?.cancel();
    const cancel = time.at(epoch, () => {
      this.#timer = undefined;
      // Wait until the relay has been read. It may hold an announcement that this device has not
      // seen, and nobody would find one written offline.
      if (!relay.isConnected() || !this.storedSets.isCurrent) this.#scheduleAnnouncement();
      else this.#serially(() => this.#announce()).catch(this.#options.onError);
    });
    this.#timer = { epoch, cancel };
  }

  async #announce(): Promise<void> {
    if (this.#isClosed || this.#options.isRestoring?.() === true) return;
    if (this.board.announcer.isSettled(this.#secret)) return;
    await this.board.announcer.write(this.#secret);
    this.#postRemovalProof();
  }

  /**
   * After a removal without votes (a recovery or a lost device), posts the events that prove it in
   * the old channel, for offline members. The messages are permanent, since nobody posts there
   * again once they expire. An Automerge mailbox needs no such copy, since it never expires.
   */
  #postRemovalProof(): void {
    const { relay, ledger, device } = this.#options;
    const isVoter = ledger.state.constitution.voters.some(({ id }) => id === device.id);
    if (this.#isClosed || !isVoter || relay.logs?.() === undefined) return;
    const relayChannel = new RelayChannel(this.#secret.channelKey, device.random);
    const events = removalProof(ledger, this.#secret.left).map(({ bytes }) => bytes);
    for (const batch of batches(events, MAX_BATCH_EVENTS, MAX_BATCH_BYTES, ({ length }) => length))
      relay.log(relayChannel.document("events")).append(relayChannel.seal(encode(batch)));
  }
}
