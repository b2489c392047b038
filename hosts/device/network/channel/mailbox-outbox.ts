/**
 * The sending half of `LogMailbox`. The *mailbox* is the relay log that carries an account's ledger
 * events to offline devices. This queues the events that the mailbox lacks, and sends them in
 * batches until the relay acknowledges them. An event's hash moves from `due` to `unread` with that
 * acknowledgement, and `LogMailbox` removes it on reading the event back from the log.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import { MAX_BATCH_EVENTS } from "./event-batch.ts";

interface OutboxOptions {
  readonly ledger: MemoryLedger;
  readonly time: TimeSource;
  /**
   * Encrypts a batch and appends it to the mailbox. Resolves when the relay has acknowledged it.
   */
  readonly append: (batch: Uint8Array) => Promise<void>;
  readonly onError: (error: unknown) => void;
}

/**
 * The target size of a batch, small enough to leave a slow link free for other traffic. A batch
 * ends with the event that reaches this size.
 */
export const BATCH_BYTES: number = 32 * 1024;
const MAX_FLUSHED_BATCHES = 128;
/** Epochs until the next attempt, after the relay has refused a batch. */
export const RETRY_AFTER = 30;

export class MailboxOutbox {
  /** Maps the hash of each queued event to the epoch from which it is to be sent. */
  readonly due: Map<string, number> = new Map();
  /**
   * Hashes of the events that the relay has acknowledged, but that this device has not yet seen in
   * the log. The relay reports a loss only at the read cursor, and these events lie beyond it, so
   * the mailbox must check that they arrive.
   */
  readonly unread: Set<string> = new Set();
  readonly #options: OutboxOptions;
  readonly #inFlight = new Set<string>();
  #refusedAt: number | undefined;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  /** Sends the queued events that are due to the relay's mailbox, one batch after the other. */
  send(): void {
    const now = this.#options.time.epoch();
    if (this.#inFlight.size > 0 || now < (this.#refusedAt ?? -Infinity) + RETRY_AFTER) return;
    this.#sendBatch((_, epoch) => epoch <= now);
  }

  /** Sends these queued events to the relay's mailbox without waiting for earlier batches. */
  flush(hashes: ReadonlySet<string>): void {
    for (let count = 0; count < MAX_FLUSHED_BATCHES; count += 1)
      if (!this.#sendBatch((hash) => hashes.has(hash))) return;
  }

  /** Records that the relay refused a request, and reports the first of a series of refusals. */
  refused(error: unknown): void {
    if (error instanceof ProtocolError && error.code === "Aborted") return;
    if (this.#refusedAt === undefined) this.#options.onError(error);
    this.#refusedAt = this.#options.time.epoch();
  }

  /**
   * Sends one batch of the queued events that `isWanted` selects and that are not in flight.
   * Returns false if there are none.
   */
  #sendBatch(isWanted: (hash: string, epoch: number) => boolean): boolean {
    const events: SignedEvent[] = [];
    let size = 0;
    for (const [hash, epoch] of this.due) {
      if (size >= BATCH_BYTES || events.length === MAX_BATCH_EVENTS) break;
      if (this.#inFlight.has(hash) || !isWanted(hash, epoch)) continue;
      const event = this.#options.ledger.find(hash);
      if (event === undefined) this.due.delete(hash);
      else events.push(event);
      size += event?.bytes.length ?? 0;
    }
    if (events.length > 0) this.#post(events).catch((error: unknown) => this.refused(error));
    return events.length > 0;
  }

  async #post(events: readonly SignedEvent[]): Promise<void> {
    for (const { hash } of events) this.#inFlight.add(hash);
    try {
      await this.#options.append(encode(events.map(({ bytes }) => bytes)));
    } finally {
      for (const { hash } of events) this.#inFlight.delete(hash);
    }
    for (const { hash } of events) if (this.due.delete(hash)) this.unread.add(hash);
    this.#refusedAt = undefined;
    this.send();
  }
}
