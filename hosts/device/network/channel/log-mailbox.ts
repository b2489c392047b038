/**
 * The mailbox, a relay log that carries events between devices that are not online together. The
 * ledger validates them like any other events.
 * The relay deletes messages after its retention period, so a device that reads the log from its
 * start may be missing some. It then appends a *refill request*, unless the log has one. Every
 * device that reads the request posts all its events again, except those that already follow the
 * request. The request is a constant, so the relay stores it at most once per retention period.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { equalBytes, utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import { recordStep } from "../../../../runtime/event/record.ts";
import { newerReporter } from "../../../../runtime/value/newer-message.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { LogClient, LogPage } from "../../../wire/log-client.ts";
import { readBatch } from "./event-batch.ts";
import { MAX_UNPOSTED, positionOf, unpostedSince } from "../../disk/mailbox-position.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { MailboxOutbox } from "./mailbox-outbox.ts";
import type { RelayChannel } from "./relay-channel.ts";
import { encode } from "../../../../runtime/value/cbor.ts";

export interface LogMailboxOptions {
  readonly relayChannel: RelayChannel;
  readonly ledger: MemoryLedger;
  /** This device's id. */
  readonly device: string;
  readonly time: TimeSource;
  /**
   * Stores the read cursor and the events still to be posted, so that a restart continues from
   * there.
   */
  readonly positions?: PositionStore;
  /**
   * Returns true while a device that was restored from a backup is catching up. It then only reads.
   * If it requested a refill and posted the backup's events, readers would take the mailbox for
   * complete, although it might lack everything since the backup.
   */
  readonly isRestoring?: () => boolean;
  /** Called whenever the mailbox has been read as far as it can be. */
  readonly onLoaded: () => void;
  /** Called after each non-empty page of the log, unless it reaches the log's end. */
  readonly onPiece?: () => void;
  readonly onError: (error: unknown) => void;
}

/** Epochs before posting another device's event, which its author usually posts first. */
const OTHERS_AFTER = 5;
/** Epochs before posting events again that the relay may have lost. */
const REFILL_AFTER = 3;
/** The least number of epochs between two periodic saves of the read position. */
const SAVE_EVERY = 10;
/**
 * The least number of epochs between two refill requests, which ask the other devices to post their
 * events again.
 */
const REQUEST_EVERY = 30;

/**
 * Reads a mailbox into the ledger without posting events to it. Returns a function that stops
 * reading.
 *
 * Removing a member rotates the relay channel's key, and each key has its own mailbox. A device
 * that has missed a removal catches up by reading the new mailbox. Its membership list is out of
 * date, so it cannot verify who chose the new key, and therefore posts only a refill request.
 */
export function readMailbox(
  logs: LogClient,
  { relayChannel, ledger, onError }: Pick<LogMailboxOptions, "relayChannel" | "ledger" | "onError">,
): () => void {
  const channel = relayChannel.document("events");
  // Ignore a refusal, since the device's own mailbox reports a relay that refuses messages.
  logs.append(channel, refillRequest(relayChannel)).catch(() => undefined);
  return logs.read(channel, "", ({ messages }) => {
    try {
      ledger.receive(
        messages.flatMap((message) => readBatch(relayChannel.open(message)) ?? []),
        [],
      );
    } catch (error) {
      onError(error);
    }
  });
}

/**
 * Posts one event in a mailbox that this device does not read. The message is permanent, since
 * nobody would post it again.
 */
export function postEvent(
  logs: LogClient,
  relayChannel: RelayChannel,
  event: Uint8Array,
): Promise<void> {
  return logs.append(
    relayChannel.document("events"),
    relayChannel.seal(encode([event])),
    "permanent",
  );
}

function refillRequest(relayChannel: RelayChannel): Uint8Array {
  return utf8ToBytes(relayChannel.document("refill"));
}

/**
 * Synchronizes a ledger with the mailbox in both directions.
 *
 * Posting: an event that the ledger gains from elsewhere than the log is queued in the outbox's
 * `due`, and is also noted in `fresh` if this device wrote it. It moves from `due` to `unread` when
 * the relay acknowledges it. Reading it from the log, whoever posted it, removes it from all three.
 * If it is still in `unread` at the log's end, the relay may have lost it, so it is due again.
 *
 * Reading: the log arrives in pages, and `#cursor` marks the end of the last one. The ledger may
 * hold an event back in memory (`#notYetAdmitted`), where a crash would lose it. So a restart
 * resumes from `#safeCursor`, which advances only while no such event is waiting.
 */
export class LogMailbox {
  /**
   * Hashes of this device's new events, until they are read back. No other device is likely to have
   * posted them, so `flush` sends them even before the log has been read to its end.
   */
  readonly fresh: Set<string> = new Set();
  /** True once the relay has reported that messages which this device has not read may be gone. */
  hasGap = false;
  readonly #logs: LogClient;
  readonly #options: LogMailboxOptions;
  readonly #channel: string;
  readonly #refillRequest: Uint8Array;
  /**
   * The events to post (`due`), and those that the relay has acknowledged but that have not been
   * read back (`unread`).
   */
  readonly #outbox: MailboxOutbox;
  readonly #reportNewer: (bytes: Uint8Array | undefined) => void;
  readonly #unsubscribe: () => void;
  /**
   * Hashes of mailbox events that the ledger cannot admit yet and holds only in memory. The saved
   * cursor stays before them.
   */
  readonly #notYetAdmitted = new Set<string>();
  #cursor: string;
  /** The cursor to save: the latest one up to which the ledger has stored every event. */
  #safeCursor: string;
  /**
   * True if this device reads the mailbox from its start, and has not yet come across a refill
   * request, which asks all devices to post their events again.
   */
  #needsRefill = false;
  #hasReadToEnd = false;
  /** True from a call of `check` until the relay's next page arrives. */
  #awaitsCheckAnswer = false;
  #hasUnsavedPosition = false;
  #savedAt = -Infinity;
  #requestedAt = -Infinity;
  #stopReading: (() => void) | undefined;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(logs: LogClient, options: LogMailboxOptions) {
    const { relayChannel, ledger, device, positions, onError } = options;
    this.#logs = logs;
    this.#options = options;
    this.#channel = relayChannel.document("events");
    this.#refillRequest = refillRequest(relayChannel);
    this.#reportNewer = newerReporter("a message stored at the relay", onError);
    this.#outbox = new MailboxOutbox({
      ...options,
      append: (batch) => logs.append(this.#channel, relayChannel.seal(batch)),
    });
    const position = positions?.load();
    const unposted = position && unpostedSince(ledger, position);
    this.#safeCursor = this.#cursor = (unposted && position.cursor) ?? "";
    // No position was saved, or it does not match the ledger, so read the log from its start.
    if (unposted === undefined) this.#startOver();
    for (const hash of unposted ?? [])
      this.#queueForPosting(hash, ledger.find(hash)?.author === device);
    this.#unsubscribe = ledger.subscribe(({ hash, author, step }) => {
      if (!this.#notYetAdmitted.delete(hash)) this.#queueForPosting(hash, author === device);
      if (author === device && recordStep(step)?.kind === "aborted")
        void Promise.resolve().then(() => this.#sendAbort());
      this.#changed();
    });
    this.#read();
  }

  /**
   * The progress of reading. `incomplete` means that some events that this device missed may have
   * expired, and a refill is needed.
   */
  get state(): "loading" | "incomplete" | "loaded" {
    if (!this.#hasReadToEnd) return "loading";
    return this.#needsRefill ? "incomplete" : "loaded";
  }

  /** True if the relay may hold messages that have not been applied. */
  get isBehind(): boolean {
    return this.#awaitsCheckAnswer || !this.#hasReadToEnd;
  }

  /**
   * Asks the relay whether this device is still up to date, by restarting the read at the cursor.
   * The relay answers a new read even if it has nothing new, and `isBehind` is true until it does.
   */
  check(): void {
    if (this.#isClosed) return;
    this.#stopReading?.();
    this.#stopReading = undefined;
    this.#awaitsCheckAnswer = true;
    this.#read();
  }

  /**
   * Sends this device's latest events now and saves the read position, since the device may not be
   * online again for days.
   */
  flush(): void {
    if (this.#isClosed || this.#options.isRestoring?.() === true) return;
    this.#outbox.flush(this.fresh);
    if (this.#hasReadToEnd) this.#outbox.flush(new Set(this.#outbox.due.keys()));
    this.#save();
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#stopReading?.();
    this.#cancelTimer?.();
    this.#outbox.due.clear();
  }

  #queueForPosting(hash: string, isOwn: boolean): void {
    if (isOwn) this.fresh.add(hash);
    this.#outbox.due.set(hash, this.#options.time.epoch() + (isOwn ? 1 : OTHERS_AFTER));
  }

  /**
   * Sends an abort without waiting for the next tick, since a peer that comes online meanwhile
   * would act on the session.
   */
  #sendAbort(): void {
    const isReadOnly = this.#isClosed || this.#options.isRestoring?.() === true;
    if (!isReadOnly && this.#logs.isConnected()) this.#outbox.flush(this.fresh);
  }

  /**
   * Queues events again that the relay has acknowledged, but that are missing from the log although
   * it has been read to its end. They are sent after a delay, since the last page may have been
   * read just before they were committed.
   */
  #requeueUnread(): void {
    const epoch = this.#options.time.epoch() + REFILL_AFTER;
    for (const hash of this.#outbox.unread) this.#outbox.due.set(hash, epoch);
    this.#outbox.unread.clear();
  }

  /**
   * Treats the mailbox as possibly incomplete: the other devices must be asked to post their events
   * again, and all of the ledger's events are queued for posting.
   */
  #startOver(): void {
    this.#needsRefill = true;
    this.#requestedAt = -Infinity;
    this.#safeCursor = "";
    this.#queueAllEvents();
  }

  #queueAllEvents(): void {
    const { ledger, device, time } = this.#options;
    const now = time.epoch();
    // Post the oldest events first, so that a reader already knows each event's author as a member.
    const events = ledger
      .shared()
      .below("")
      .flatMap((hash) => {
        const event = ledger.find(hash);
        return event === undefined ? [] : [{ hash, author: event.author, epoch: event.epoch }];
      })
      .toSorted((a, b) => a.epoch - b.epoch);
    for (const { hash, author } of events)
      this.#outbox.due.set(hash, now + (author === device ? 1 : REFILL_AFTER));
  }

  #read(): void {
    this.#stopReading ??= this.#logs.read(this.#channel, this.#cursor, (page) => {
      try {
        this.#receive(page);
      } catch (error) {
        // The disk may be full. Stop reading, so that the next tick reads this page again.
        this.#stopReading?.();
        this.#stopReading = undefined;
        this.#hasReadToEnd = false;
        this.#wake();
        if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
        this.#options.ledger.refuse("NotStored", error.message);
      } finally {
        if (this.#hasReadToEnd || this.#stopReading === undefined) this.#options.onLoaded();
      }
    });
  }

  /**
   * Passes a page's events to the ledger, takes them off the queue of events to post, and advances
   * the cursor.
   */
  #receive({ messages, cursor, isGap, isCurrent }: LogPage): void {
    const { ledger } = this.#options;
    // The relay has lost the message at the cursor, so others may be missing too.
    if (isGap) this.#startOver();
    this.hasGap ||= isGap;
    const events = messages.flatMap((message) => this.#decodeMessage(message));
    // Mark the events as known to all members, who read the mailbox themselves, so that they are
    // not forwarded.
    if (events.length > 0)
      ledger.receive(
        events,
        ledger.state.constitution.members.map(({ id }) => id),
      );
    const waiting = new Set(ledger.waiting().map(({ hash }) => hash));
    for (const hash of events.map(eventHash)) {
      this.#outbox.due.delete(hash);
      this.#outbox.unread.delete(hash);
      this.fresh.delete(hash);
      this.#notYetAdmitted.add(hash);
    }
    for (const hash of this.#notYetAdmitted)
      if (!waiting.has(hash)) this.#notYetAdmitted.delete(hash);
    if (isCurrent) this.#requeueUnread();
    this.#cursor = cursor;
    this.#hasReadToEnd = isCurrent;
    this.#awaitsCheckAnswer = false;
    if (!isCurrent && messages.length > 0) this.#options.onPiece?.();
    if (this.#notYetAdmitted.size === 0 && events.length > 0) this.#safeCursor = cursor;
    this.#hasUnsavedPosition ||= messages.length > 0;
    this.#requestRefill();
    this.#wake();
  }

  /**
   * Returns the events in a message. A refill request has none, and queues all of the ledger's
   * events for posting.
   */
  #decodeMessage(message: Uint8Array): readonly Uint8Array[] {
    if (equalBytes(message, this.#refillRequest)) {
      this.#needsRefill = false;
      this.#queueAllEvents();
      return [];
    }
    const opened = this.#options.relayChannel.open(message);
    const events = readBatch(opened);
    if (events === undefined) this.#reportNewer(opened);
    return events ?? [];
  }

  #requestRefill(): void {
    const { time, isRestoring } = this.#options;
    if (
      this.state !== "incomplete" ||
      isRestoring?.() === true ||
      time.epoch() < this.#requestedAt + REQUEST_EVERY
    )
      return;
    this.#requestedAt = time.epoch();
    this.#logs
      .append(this.#channel, this.#refillRequest)
      .catch((error: unknown) => this.#outbox.refused(error));
  }

  /** Notes that the ledger has a new event, so that a later tick saves the position again. */
  #changed(): void {
    this.#hasUnsavedPosition = true;
    this.#wake();
  }

  /**
   * Schedules `#tick` for the next epoch, unless it is scheduled already. A tick posts, saves and
   * retries, and schedules another only while work remains, so an idle mailbox has no timer.
   */
  #wake(): void {
    const { time } = this.#options;
    if (!this.#isClosed) this.#cancelTimer ??= time.at(time.epoch() + 1, () => this.#tick());
  }

  #tick(): void {
    const { time, isRestoring } = this.#options;
    this.#cancelTimer = undefined;
    this.#read();
    // Without a connection, stop ticking. The first page of the next connection wakes the mailbox
    // again.
    if (!this.#logs.isConnected()) this.#hasReadToEnd = false;
    if (isRestoring?.() === true) return this.#wake();
    this.#requestRefill();
    if (this.state === "loaded") this.#outbox.send();
    if (this.#hasUnsavedPosition && time.epoch() >= this.#savedAt + SAVE_EVERY) this.#save();
    if (
      this.#hasUnsavedPosition ||
      (this.#hasReadToEnd && (this.#needsRefill || this.#outbox.due.size > 0))
    )
      this.#wake();
  }

  /**
   * Saves the read cursor of the mailbox's log, with the events that the log may still lack.
   * Nothing is saved while those are too many, or while peers must be asked to post their events
   * again.
   */
  #save(): void {
    const { ledger, time, positions } = this.#options;
    const unposted = [...this.#outbox.due.keys(), ...this.#outbox.unread];
    this.#hasUnsavedPosition = false;
    this.#savedAt = time.epoch();
    if (this.#safeCursor !== "" && !this.#needsRefill && unposted.length <= MAX_UNPOSTED)
      positions?.save(positionOf(ledger, this.#safeCursor, unposted));
  }
}
