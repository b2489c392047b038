/**
 * Keeps a chosen set of an account's ledger events in one relay log that never expires. The relay
 * deletes ordinary messages after its retention period, but a member that returns later still needs
 * some events, such as the membership votes. `stored-sets.ts` opens an account's two such sets.
 *
 * Every member reads the log into its ledger, and appends the set's events that the log lacks. That
 * also refills the log after the relay has lost its database. Events can leave the set, as when a
 * later vote supersedes one. When most of the log is superseded, a device *compacts* it: it appends
 * the whole set, and truncates the earlier messages.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { newerReporter } from "../../../../runtime/value/newer-message.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { list, record, text } from "../../../../runtime/schema.ts";
import type { Schema } from "../../../../runtime/schema.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { Budget, LogClient, LogPage } from "../../../wire/log-client.ts";
import { MAX_BATCH_EVENTS, readBatch } from "./event-batch.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { BATCH_BYTES, RETRY_AFTER } from "./mailbox-outbox.ts";
import type { RelayChannel } from "./relay-channel.ts";
import type { LogEnd } from "./superseded-sets.ts";

/** The saved read position in a stored set's log, so that a restart downloads only new messages. */
export interface SetPosition extends LogEnd {
  /** Abbreviated hashes of the events that the relay's log holds up to the cursor. */
  readonly held: readonly string[];
}

const SHORT_HASH_LENGTH = 24;
const MAX_SAVED_HASHES = 32_768;

export const setPosition: Schema<SetPosition> = record<SetPosition>({
  channel: text({ max: 64 }),
  cursor: text({ max: 64 }),
  held: list(text({ max: SHORT_HASH_LENGTH }), { max: MAX_SAVED_HASHES }),
});

/** Defines one stored set: which of the ledger's events belong to it, and how its log is kept. */
export interface SetContents {
  /** The name from which the id of the set's relay log is derived. */
  readonly name: string;
  /**
   * If true, the set of events only grows and nobody can truncate its log at the relay, not even a
   * removed device that has the key.
   */
  readonly isPermanent: boolean;
  /**
   * Returns the ledger's events that currently belong to this set, which the relay keeps without
   * expiry.
   */
  readonly events: () => readonly SignedEvent[];
  /**
   * Returns the number of epochs within which to compare the stored set with the relay's log after
   * this event, or `undefined` if the event cannot change the set.
   */
  readonly delayAfter: (event: SignedEvent) => number | undefined;
  /**
   * Returns true if the event must reach the relay even over the quota. The other events that the
   * relay lacks are sent with it.
   */
  readonly isUrgent?: (event: SignedEvent) => boolean;
  readonly position?: PositionStore<SetPosition>;
}

export interface StoredSetOptions {
  readonly relayChannel: RelayChannel;
  readonly ledger: MemoryLedger;
  /** This device's id. */
  readonly device: string;
  readonly time: TimeSource;
  /** Returns true while a restored device is catching up, during which it posts nothing. */
  readonly isRestoring?: () => boolean;
  /** Returns true if the channel key may have been rotated. A log under the old key is not refilled. */
  readonly isSuperseded: () => boolean;
  /** Called when the set's log at the relay has been read to its end, and after each append. */
  readonly onProgress: () => void;
  /** Called when the relay has lost or deleted messages of the log, as after a restore. */
  readonly onGap: () => void;
  readonly onError: (error: unknown) => void;
}

/** Epochs before posting another member's event, which its author usually posts first. */
const OTHERS_AFTER = 15;
/** The longest backoff, in epochs, at a relay that refuses appends. */
const MAX_PAUSE = 600;
/**
 * A stored set's log at the relay is compacted when it has more events than twice the set's size
 * plus this.
 */
const SLACK = 32;

export class StoredSet {
  /** True if the log has been read to its end on this connection. */
  isCurrent = false;
  readonly #logs: LogClient;
  readonly #contents: SetContents;
  readonly #options: StoredSetOptions;
  readonly #channel: string;
  readonly #reportNewer: (bytes: Uint8Array | undefined) => void;
  readonly #unsubscribe: () => void;
  readonly #hashesAtRelay: Set<string>;
  /** What the log held before `reread`, until that has reached the end. */
  #heldBeforeReread: ReadonlySet<string> | undefined;
  readonly #inFlight = new Set<string>();
  /** Maps the hash of each event that the log lacks to the epoch at which it is to be posted. */
  #due = new Map<string, number>();
  /**
   * Hashes of events from the log that the ledger cannot admit yet and holds only in memory. The
   * position is not saved while there are any.
   */
  readonly #notYetAdmitted = new Set<string>();
  #cursor: string;
  /**
   * The epochs at which the relay first and last refused an append, since the last successful one.
   */
  #refused: { readonly first: number; readonly last: number } | undefined;
  #timer: { readonly epoch: number; readonly cancel: () => void } | undefined;
  #stopReading: (() => void) | undefined;
  /**
   * True if the relay has lost messages since the last tick. Missing events are then posted at
   * once, since their authors may be offline.
   */
  #relayLostMessages = false;
  #isClosed = false;

  constructor(logs: LogClient, contents: SetContents, options: StoredSetOptions) {
    const { relayChannel, ledger, onError } = options;
    this.#logs = logs;
    this.#contents = contents;
    this.#options = options;
    this.#channel = relayChannel.document(contents.name);
    this.#reportNewer = newerReporter("the recovery set at the relay", onError);
    const saved = contents.position?.load();
    const position = saved?.channel === this.#channel ? saved : undefined;
    this.#cursor = position?.cursor ?? "";
    this.#hashesAtRelay = new Set(position?.held);
    this.#unsubscribe = ledger.subscribe((event) => this.#wake(contents.delayAfter(event)));
    this.#read();
  }

  /** True if the relay's log has every ledger event that belongs to this stored set. */
  get isComplete(): boolean {
    return this.isCurrent && this.holds(() => true);
  }

  /** Returns true if the relay had all of the set's events that match, when its log was last read. */
  holds(matters: (event: SignedEvent) => boolean): boolean {
    const held = this.#heldBeforeReread ?? this.#hashesAtRelay;
    return this.#contents
      .events()
      .every((event) => !matters(event) || held.has(shortHash(event.hash)));
  }

  /** Reads the log again from its start. A reader does not notice the deletion of messages before its cursor. */
  reread(): void {
    this.#stopReading?.();
    this.#stopReading = undefined;
    this.#cursor = "";
    this.#heldBeforeReread ??= new Set(this.#hashesAtRelay);
    this.#forgetLogContents();
    this.isCurrent = false;
    this.#relayLostMessages = true;
    this.#read();
  }

  /**
   * True if the relay lacks some of the set's events and the last append failed, as when the quota
   * is full.
   */
  get isRefused(): boolean {
    return this.#refused !== undefined && !this.isComplete;
  }

  /**
   * Schedules a check for events that the relay's log lacks, for when the roster has changed
   * without an event.
   */
  refresh(): void {
    this.#wake(1);
  }

  /** Posts all of the set's events that the relay's log lacks, without delay. */
  flush(): void {
    if (!this.#mayPost()) return;
    this.#post(this.#missing(this.#contents.events()));
    this.#save();
  }

  /**
   * Like `flush`, but uses the relay's headroom above the quota. A refusal is ignored, since the
   * next tick retries and reports it.
   */
  async flushOverQuota(): Promise<void> {
    const lacking = this.#contents
      .events()
      .filter(({ hash }) => !this.#hashesAtRelay.has(shortHash(hash)));
    if (this.#mayPost()) await this.#append(lacking, "headroom").catch(() => undefined);
  }

  /** The log, and how far it has been read. */
  get end(): LogEnd {
    return { channel: this.#channel, cursor: this.#cursor };
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#stopReading?.();
    this.#timer?.cancel();
  }

  #read(): void {
    this.#stopReading ??= this.#logs.read(this.#channel, this.#cursor, (page) => {
      try {
        this.#receive(page);
      } catch (error) {
        // The disk may be full. Stop reading, so that the next tick reads this page again.
        this.#stopReading?.();
        this.#stopReading = undefined;
        this.isCurrent = false;
        if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      } finally {
        this.#wake(1);
      }
    });
  }

  #receive({ messages, cursor, isGap, isCurrent }: LogPage): void {
    const { ledger, relayChannel, onProgress, onGap } = this.#options;
    const members = ledger.state.constitution.members.map(({ id }) => id);
    if (isGap) {
      this.#forgetLogContents();
      onGap();
    }
    this.#relayLostMessages ||= isGap;
    for (const opened of messages.map((message) => relayChannel.open(message))) {
      const events = readBatch(opened);
      if (events === undefined) this.#reportNewer(opened);
      // An empty batch marks the start of a compaction: the whole set follows, and earlier messages
      // will be deleted.
      else if (events.length === 0 && !this.#contents.isPermanent) this.#forgetLogContents();
      else ledger.receive(events, members);
      for (const hash of (events ?? []).map(eventHash)) {
        this.#hashesAtRelay.add(shortHash(hash));
        this.#notYetAdmitted.add(hash);
      }
    }
    this.#cursor = cursor;
    this.isCurrent = isCurrent;
    if (!isCurrent) return;
    this.#heldBeforeReread = undefined;
    onProgress();
  }

  #forgetLogContents(): void {
    this.#hashesAtRelay.clear();
    this.#notYetAdmitted.clear();
  }

  #wake(epochs: number | undefined): void {
    const { time } = this.#options;
    const epoch = time.epoch() + (epochs ?? Infinity);
    if (this.#isClosed || epoch >= (this.#timer?.epoch ?? Infinity)) return;
    this.#timer?.cancel();
    this.#timer = { epoch, cancel: time.at(epoch, () => this.#tick()) };
  }

  /**
   * Returns true if this device may append: it is a member, is not restoring, and has read the log
   * to its end. A set that is not permanent also needs the current channel key.
   */
  #mayPost(): boolean {
    const { ledger, device, isRestoring, isSuperseded } = this.#options;
    if (!this.isCurrent || this.#isClosed || isRestoring?.() === true) return false;
    const isMember = ledger.state.member(device) !== undefined;
    return isMember && (this.#contents.isPermanent || !isSuperseded());
  }

  #missing(events: readonly SignedEvent[]): readonly SignedEvent[] {
    return events.filter(
      ({ hash }) => !this.#hashesAtRelay.has(shortHash(hash)) && !this.#inFlight.has(hash),
    );
  }

  /**
   * Posts the missing events that are due or, on a voter, compacts a bloated log. Then it saves the
   * read position.
   */
  #tick(): void {
    const { ledger, device, time } = this.#options;
    const now = time.epoch();
    this.#timer = undefined;
    this.#read();
    // Without a connection, stop the periodic check. The first page read on the next connection
    // restarts it.
    if (!this.#logs.isConnected()) this.isCurrent = false;
    if (!this.#mayPost()) return;
    const events = this.#contents.events();
    const missing = this.#missing(events);
    const pause = this.#retryAt(missing) - now;
    if (pause > 0) return this.#wake(pause);
    const dueAt = ({ hash, author }: SignedEvent): number =>
      this.#relayLostMessages || author === device
        ? now
        : (this.#due.get(hash) ?? now + OTHERS_AFTER);
    this.#due = new Map(missing.map((event) => [event.hash, dueAt(event)]));
    const isVoter = ledger.state.constitution.voters.some(({ id }) => id === device);
    const isBloated =
      !this.#contents.isPermanent && this.#hashesAtRelay.size > 2 * events.length + SLACK;
    if (isVoter && isBloated && this.#inFlight.size === 0)
      this.#track(events, this.#compactLog(events));
    else this.#post(missing.filter((event) => dueAt(event) <= now));
    this.#relayLostMessages = false;
    if (this.#missing(missing).length > 0) this.#wake(OTHERS_AFTER);
    this.#save();
  }

  /**
   * Returns the epoch of the next attempt after a refusal. A quota can stay full for weeks, so the
   * pause grows with the time since the first refusal.
   */
  #retryAt(missing: readonly SignedEvent[]): number {
    if (this.#refused === undefined) return -Infinity;
    const { first, last } = this.#refused;
    const grown = this.#hasUrgent(missing) ? 0 : Math.floor((last - first) / 10);
    return last + Math.min(Math.max(RETRY_AFTER, grown), MAX_PAUSE);
  }

  #hasUrgent(events: readonly SignedEvent[]): boolean {
    return events.some((event) => this.#contents.isUrgent?.(event) === true);
  }

  #post(events: readonly SignedEvent[]): void {
    if (events.length > 0)
      this.#track(events, this.#append(events, this.#hasUrgent(events) ? "headroom" : undefined));
  }

  /**
   * Marks events as in flight until their append to the relay's log ends. Records the relay's
   * refusal for the backoff, and reports the first of a series.
   */
  #track(events: readonly SignedEvent[], request: Promise<void>): void {
    const { time, onError } = this.#options;
    for (const { hash } of events) this.#inFlight.add(hash);
    const refused = (error: unknown): void => {
      const isClosing = error instanceof ProtocolError && error.code === "Aborted";
      if (!isClosing && this.#refused === undefined) onError(error);
      this.#refused = { first: this.#refused?.first ?? time.epoch(), last: time.epoch() };
      if (!isClosing) this.#options.onProgress();
    };
    void request
      .then(() => void (this.#refused = undefined), refused)
      .finally(() => {
        for (const { hash } of events) this.#inFlight.delete(hash);
        this.#wake(OTHERS_AFTER);
      });
  }

  async #append(events: readonly SignedEvent[], budget?: Budget): Promise<void> {
    const all = events.map(({ bytes }) => bytes);
    const messages = batches(all, MAX_BATCH_EVENTS, BATCH_BYTES, ({ length }) => length);
    await Promise.all(messages.map((batch) => this.#send(batch, budget)));
  }

  async #compactLog(events: readonly SignedEvent[]): Promise<void> {
    const cursor = this.#cursor;
    await this.#send([]);
    await this.#append(events);
    await this.#logs.truncate(this.#channel, cursor);
  }

  #send(batch: readonly Uint8Array[], budget?: Budget): Promise<void> {
    return this.#logs.append(
      this.#channel,
      this.#options.relayChannel.seal(encode(batch)),
      this.#contents.isPermanent ? "permanent" : "until-truncated",
      budget,
    );
  }

  #save(): void {
    const waiting = new Set(this.#options.ledger.waiting().map(({ hash }) => hash));
    for (const hash of this.#notYetAdmitted)
      if (!waiting.has(hash)) this.#notYetAdmitted.delete(hash);
    if (
      this.#notYetAdmitted.size > 0 ||
      this.#hashesAtRelay.size > MAX_SAVED_HASHES ||
      this.#cursor === ""
    )
      return;
    const position = {
      channel: this.#channel,
      cursor: this.#cursor,
      held: [...this.#hashesAtRelay],
    };
    this.#contents.position?.save(position);
  }
}

function shortHash(hash: string): string {
  return hash.slice(0, SHORT_HASH_LENGTH);
}
