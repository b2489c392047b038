/**
 * Follows a ledger for one consumer of `run.history()`, the live list of a session's messages. It
 * yields each message once, even if a restart replaces the ledger (a new `HistorySource`). A
 * message's `status`, which says whether its receivers continued with it, can change after it was
 * yielded, so each entry computes it in a getter.
 */
import type { HistoryEntry, MessageStatus } from "../../../dsl/application/history.ts";
import { CONTINUED } from "../../event/continued.ts";
import { trySync } from "../../ledger/try-sync.ts";
import type { Message } from "./message.ts";
import { HistoryReader } from "./reader.ts";
import type { HistorySource } from "./reader.ts";

interface YieldedMessage {
  reader: HistoryReader;
  message: Message;
  /** The last known status, which remains after the ledger has dropped the message. */
  status: MessageStatus;
}

export class HistoryFeed {
  /** Wakes the consumer when the ledger gets an event. */
  readonly #onEvent: () => void;
  /** The messages already yielded, by event hash. */
  readonly #yielded = new Map<string, YieldedMessage>();
  #reader: HistoryReader | undefined;
  #unsubscribe: (() => void) | undefined;
  /**
   * True if a role has left a segment of a stream since the last `#refreshAll`. A stream is an
   * unbounded loop that runs as a series of sessions, and the ledger drops the old ones.
   */
  #hasLeftSegment = false;

  constructor(onEvent: () => void) {
    this.#onEvent = onEvent;
  }

  /** Yields the entries that the consumer has not seen yet. */
  async *news(source: HistorySource): AsyncGenerator<HistoryEntry, void> {
    const reader = this.#reader?.source === source ? this.#reader : this.#follow(source);
    if (this.#hasLeftSegment) this.#refreshAll();
    for (const message of reader.news()) {
      const earlier = this.#yielded.get(message.event.hash);
      // A new source delivers old messages again. Take their status from it, but do not yield them.
      if (earlier !== undefined) Object.assign(earlier, { reader, message });
      const entry = earlier ? undefined : await reader.entryOf(message);
      if (entry === undefined) continue;
      const shown = { reader, message, status: entry.status };
      this.#yielded.set(message.event.hash, shown);
      yield {
        ...entry,
        get status() {
          return refreshStatus(shown);
        },
      };
    }
  }

  close(): void {
    this.#unsubscribe?.();
  }

  #follow(source: HistorySource): HistoryReader {
    this.close();
    const reader = (this.#reader = new HistoryReader(source));
    this.#unsubscribe = source.ledger.subscribe((event) => {
      reader.take(event);
      this.#hasLeftSegment ||= event.type === CONTINUED;
      this.#onEvent();
    });
    return reader;
  }

  /**
   * Updates the status of each message that the history feed has yielded, and forgets those that
   * the ledger has dropped.
   */
  #refreshAll(): void {
    this.#hasLeftSegment = false;
    for (const [hash, shown] of this.#yielded)
      if (shown.reader.isKept(shown.message)) refreshStatus(shown);
      else this.#yielded.delete(hash);
  }
}

function refreshStatus(shown: YieldedMessage): MessageStatus {
  const { reader, message } = shown;
  if (reader.isKept(message) && trySync(reader.source.ledger))
    shown.status = reader.statusOf(message);
  return shown.status;
}
