/**
 * The mailbox for Automerge sync servers, in which version 0.1 also left its events. It carries
 * events between devices
 * that are not online together. It is a series of Automerge documents, each holding a limited
 * number of encrypted batches of events.
 *
 * The relay can neither forge a batch nor take it back from a device that has read it, and the
 * ledger validates the events like any others.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { MAX_BATCH_BYTES, MAX_BATCH_EVENTS, readBatch } from "./event-batch.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { RelayClient, RelayLog } from "../../../wire/relay-client.ts";
import type { RelayChannel } from "./relay-channel.ts";
import { newerReporter } from "../../../../runtime/value/newer-message.ts";

export interface MailboxOptions {
  readonly relay: RelayClient;
  readonly relayChannel: RelayChannel;
  readonly ledger: MemoryLedger;
  /** This device's id. */
  readonly device: string;
  readonly time: TimeSource;
  /** Called for the first message in a newer format. */
  readonly onError?: (error: unknown) => void;
  /**
   * Called for each message with events from before this connection, until the mailbox has caught
   * up.
   */
  readonly onPiece?: () => void;
}

/**
 * The number of messages, besides the initial one, after which a document is full and the next is
 * opened.
 */
const MAX_MESSAGES_PER_DOCUMENT = 128;

/**
 * Epochs before a device posts its own event to the relay's mailbox. `OTHERS_AFTER` applies to
 * another device's event, whose author usually posts it first.
 */
const OWN_AFTER = 1;
const OTHERS_AFTER = 5;
/**
 * Automerge does not signal when a document has fully arrived. It counts as complete after this
 * many epochs without events from before this connection, or after `QUIET_IF_EMPTY` if nothing has
 * arrived.
 */
const QUIET_EPOCHS = 2;
const QUIET_IF_EMPTY = 5;

export class Mailbox {
  readonly #options: MailboxOptions;
  readonly #reportNewer = newerReporter("a message stored at the relay", (error) =>
    this.#options.onError?.(error),
  );
  readonly #documents: RelayLog[] = [];
  /** Hashes of all events that are in the mailbox at the relay. */
  readonly #posted = new Set<string>();
  /**
   * Maps the hash of each event still to be posted to the mailbox to the epoch from which it is
   * due.
   */
  readonly #due = new Map<string, number>();
  /**
   * Hashes of the events that this device has written since it opened. No message still to arrive
   * can contain them.
   */
  readonly #fresh = new Set<string>();
  /**
   * Batches of received events that the ledger has not stored yet, because the disk may be full.
   */
  readonly #unstored: (readonly Uint8Array[])[] = [];
  readonly #unsubscribe: () => void;
  /** The last epoch in which a message brought new events, or the relay was disconnected. */
  #lastActivityAt = -1;
  /** Sends the last posted message again, directly and without waiting for Automerge's sync. */
  #sendLast: () => void = () => undefined;
  #cancelTimer: () => void = () => undefined;
  /**
   * True once the mailbox's last Automerge document has delivered a message besides its initial
   * one.
   */
  isLoaded = false;
  /**
   * The start of the quiet period after which the mailbox counts as caught up: the epoch of the
   * connection, or of the last message with events from before it. It is cleared once that period
   * has passed.
   */
  #quietSince: number | undefined;
  #connectedAt = 0;
  #hasTickScheduled = false;
  #isClosed = false;

  /** @param fresh hashes of this device's events that the relay cannot have yet */
  constructor(options: MailboxOptions, fresh: Iterable<string> = []) {
    this.#options = options;
    const { ledger } = options;
    this.noteConnection();
    this.#openNextDocument();
    this.#unsubscribe = ledger.subscribe((event) => this.#queueForPosting(event));
    for (const hash of ledger.shared().below(""))
      this.#due.set(hash, this.#epochAfter(OTHERS_AFTER));
    for (const hash of fresh) if (!this.#posted.has(hash)) this.#fresh.add(hash);
    this.#wake();
  }

  /** Returns true if messages that were stored before this connection may still be arriving. */
  isBehind(): boolean {
    if (this.#quietSince === undefined) return false;
    if (this.#epochAfter(0) < this.#quietSince + (this.isLoaded ? QUIET_EPOCHS : QUIET_IF_EMPTY))
      return true;
    this.#quietSince = undefined;
    return false;
  }

  noteConnection(): void {
    this.#quietSince = this.#connectedAt = this.#epochAfter(0);
  }

  /** Sends this device's new events now, since it may not be online again for days. */
  flush(): void {
    if (this.#isClosed) return;
    this.#sendLast();
    while (this.#post(this.#fresh)) this.#sendLast();
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#cancelTimer();
  }

  #epochAfter(epochs: number): number {
    return this.#options.time.epoch() + epochs;
  }

  #queueForPosting({ hash, author }: SignedEvent): void {
    if (this.#posted.has(hash)) return;
    const isOwn = author === this.#options.device;
    if (isOwn) this.#fresh.add(hash);
    this.#due.set(hash, this.#epochAfter(isOwn ? OWN_AFTER : OTHERS_AFTER));
    this.#wake();
  }

  /** Schedules a tick for the next epoch, if there is something to post or to store. */
  #wake(): void {
    if (this.#hasTickScheduled || this.#isClosed || this.#due.size + this.#unstored.length === 0)
      return;
    this.#hasTickScheduled = true;
    this.#cancelTimer = this.#options.time.at(this.#epochAfter(1), () => {
      this.#hasTickScheduled = false;
      this.#store();
      this.#post(this.#dueNow());
      this.#wake();
    });
  }

  /** Opens the next document of the series, and subscribes to its messages. */
  #openNextDocument(): void {
    const { relay, relayChannel } = this.#options;
    const document = relay.log(relayChannel.document(`letters ${this.#documents.length}`));
    this.#documents.push(document);
    let count = 0;
    document.read((messages) => {
      if (this.#isClosed) return;
      count += messages.length;
      if (this.#documents.at(-1) === document) this.isLoaded = count > 1;
      for (const each of messages) this.#read(each);
      if (count > MAX_MESSAGES_PER_DOCUMENT && this.#documents.at(-1) === document)
        this.#openNextDocument();
    });
  }

  #read(sealed: Uint8Array): void {
    const opened = this.#options.relayChannel.open(sealed);
    const events = readBatch(opened);
    if (events === undefined) return this.#reportNewer(opened);
    const hashes = events.map(eventHash);
    if (hashes.some((hash) => !this.#posted.has(hash))) this.#lastActivityAt = this.#epochAfter(0);
    for (const hash of hashes) this.#markPosted(hash);
    this.#unstored.push(events);
    this.#store();
    if (this.isBehind()) this.#noteBacklog(hashes);
  }

  /**
   * Restarts the quiet period, after which the mailbox counts as caught up, if the events predate
   * this connection. A busy account's live traffic does not prolong the wait.
   */
  #noteBacklog(hashes: readonly string[]): void {
    const isOld = (hash: string): boolean =>
      (this.#options.ledger.find(hash)?.epoch ?? 0) < this.#connectedAt;
    if (!hashes.some(isOld)) return;
    this.#quietSince = this.#epochAfter(0);
    this.#options.onPiece?.();
  }

  #store(): void {
    const { ledger } = this.#options;
    try {
      for (; this.#unstored[0] !== undefined; this.#unstored.shift())
        ledger.receive(this.#unstored[0], []);
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      ledger.refuse("NotStored", error.message);
      this.#wake();
    }
  }

  #markPosted(hash: string): void {
    this.#posted.add(hash);
    this.#due.delete(hash);
    this.#fresh.delete(hash);
  }

  /**
   * Yields the events to post now. All but this device's new events wait until the relay has gone
   * quiet, since the next message may contain them.
   */
  *#dueNow(): Iterable<string> {
    const now = this.#epochAfter(0);
    if (!this.#options.relay.isConnected()) this.#lastActivityAt = now;
    yield* this.#fresh;
    if (now - this.#lastActivityAt < OTHERS_AFTER) return;
    for (const [hash, epoch] of this.#due) if (epoch <= now) yield hash;
  }

  /** Posts as many of these events as fit in one message. Returns false if there are none. */
  #post(hashes: Iterable<string>): boolean {
    const { ledger, relayChannel } = this.#options;
    const events: Uint8Array[] = [];
    let size = 0;
    for (const hash of hashes) {
      const event = ledger.find(hash);
      size += event?.bytes.length ?? 0;
      if (size > MAX_BATCH_BYTES || events.length === MAX_BATCH_EVENTS) break;
      if (event !== undefined) events.push(event.bytes);
      this.#markPosted(hash);
    }
    const current = this.#documents.at(-1);
    if (events.length === 0 || current === undefined) return false;
    const sealed = relayChannel.seal(encode(events));
    current.append(sealed);
    this.#sendLast = () => current.flush(sealed);
    return true;
  }
}
