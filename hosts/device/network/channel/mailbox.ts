/**
 * The Automerge mailbox, for sync servers and format 1 devices. A relay keeps a row of documents; in each stand so many
 * letters, and a letter is a few events that a device had and the mailbox had not. Letters can be neither forged nor
 * taken away from those who have read them, and the ledger admits what is in them like anything else: the mailbox
 * decides nothing.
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
  /** Device id. */
  readonly device: string;
  readonly time: TimeSource;
  /** Told of the first message in a newer format. */
  readonly onError?: (error: unknown) => void;
  /** Called for each older message, until the mailbox has caught up. */
  readonly onPiece?: () => void;
}

/** A document with so many letters, beside the one that it begins with, is full. */
const FULL = 128;

/** Its own events a device posts in the next epoch, and those of others when they have had the time to. */
const OWN_AFTER = 1;
const OTHERS_AFTER = 5;
/** Automerge does not say when a document is complete. Epochs without older messages stand for that, more if none has come. */
const QUIET = 2;
const QUIET_IF_EMPTY = 5;

export class Mailbox {
  readonly #options: MailboxOptions;
  readonly #reportNewer = newerReporter("a message stored at the relay", (error) =>
    this.#options.onError?.(error),
  );
  readonly #documents: RelayLog[] = [];
  /** Hashes of all events in the letters. */
  readonly #posted = new Set<string>();
  /** What is to be posted, and from which epoch on. */
  readonly #due = new Map<string, number>();
  /** Those of them that this device has written since it is on: no letter that is still to come has them. */
  readonly #fresh = new Set<string>();
  /** Events of letters that the ledger has not stored yet: its disk may be full. */
  readonly #unstored: (readonly Uint8Array[])[] = [];
  readonly #unsubscribe: () => void;
  /** The last epoch in which a letter brought news, or there was no relay to bring any. */
  #readAt = -1;
  /** Sends the last letter again. */
  #sendLast: () => void = () => undefined;
  #cancelTimer: () => void = () => undefined;
  /** Whether the last log has delivered a message. */
  isLoaded = false;
  /** The epoch of the connection or of the last older message, until the mailbox has caught up. */
  #quietSince: number | undefined;
  #connectedAt = 0;
  #isAwake = false;
  #isClosed = false;

  /** @param fresh own events that the relay cannot have yet */
  constructor(options: MailboxOptions, fresh: Iterable<string> = []) {
    this.#options = options;
    const { ledger } = options;
    this.noteConnection();
    this.#begin();
    this.#unsubscribe = ledger.subscribe((event) => this.#expect(event));
    for (const hash of ledger.shared().below("")) this.#due.set(hash, this.#in(OTHERS_AFTER));
    for (const hash of fresh) if (!this.#posted.has(hash)) this.#fresh.add(hash);
    this.#wake();
  }

  /** Whether the messages that were stored before this connection may still be arriving. */
  isBehind(): boolean {
    if (this.#quietSince === undefined) return false;
    if (this.#in(0) < this.#quietSince + (this.isLoaded ? QUIET : QUIET_IF_EMPTY)) return true;
    this.#quietSince = undefined;
    return false;
  }

  noteConnection(): void {
    this.#quietSince = this.#connectedAt = this.#in(0);
  }

  /** Sends off what this device has just written: it may not be on again for days. */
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

  #in(epochs: number): number {
    return this.#options.time.epoch() + epochs;
  }

  #expect({ hash, author }: SignedEvent): void {
    if (this.#posted.has(hash)) return;
    const isOwn = author === this.#options.device;
    if (isOwn) this.#fresh.add(hash);
    this.#due.set(hash, this.#in(isOwn ? OWN_AFTER : OTHERS_AFTER));
    this.#wake();
  }

  /** Looks once an epoch, as long as there is something to post or to store. */
  #wake(): void {
    if (this.#isAwake || this.#isClosed || this.#due.size + this.#unstored.length === 0) return;
    this.#isAwake = true;
    this.#cancelTimer = this.#options.time.at(this.#in(1), () => {
      this.#isAwake = false;
      this.#store();
      this.#post(this.#dueNow());
      this.#wake();
    });
  }

  /** Opens the next document, and reads what is in it, now and whenever more comes. */
  #begin(): void {
    const { relay, relayChannel } = this.#options;
    const document = relay.log(relayChannel.document(`letters ${this.#documents.length}`));
    this.#documents.push(document);
    let count = 0;
    document.read((letters) => {
      if (this.#isClosed) return;
      count += letters.length;
      if (this.#documents.at(-1) === document) this.isLoaded = count > 1;
      for (const each of letters) this.#read(each);
      if (count > FULL && this.#documents.at(-1) === document) this.#begin();
    });
  }

  #read(sealed: Uint8Array): void {
    const opened = this.#options.relayChannel.open(sealed);
    const events = readBatch(opened);
    if (events === undefined) return this.#reportNewer(opened);
    const hashes = events.map(eventHash);
    if (hashes.some((hash) => !this.#posted.has(hash))) this.#readAt = this.#in(0);
    for (const hash of hashes) this.#markPosted(hash);
    this.#unstored.push(events);
    this.#store();
    if (this.isBehind()) this.#noteBacklog(hashes);
  }

  /** The current traffic of a busy account does not prolong the wait. */
  #noteBacklog(hashes: readonly string[]): void {
    const isOld = (hash: string): boolean =>
      (this.#options.ledger.find(hash)?.epoch ?? 0) < this.#connectedAt;
    if (!hashes.some(isOld)) return;
    this.#quietSince = this.#in(0);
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

  /** What is not fresh may stand in the next letter that comes: it waits until the relay has sent all. */
  *#dueNow(): Iterable<string> {
    const now = this.#in(0);
    if (!this.#options.relay.isConnected()) this.#readAt = now;
    yield* this.#fresh;
    if (now - this.#readAt < OTHERS_AFTER) return;
    for (const [hash, epoch] of this.#due) if (epoch <= now) yield hash;
  }

  /** Posts as many of these events as fit one letter; false where there are none. */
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
