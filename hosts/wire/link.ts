/**
 * Exchanges one session's events between a client and a server. Each side *offers* (queues) events
 * for its peer and acknowledges the number that it has received, so that a new connection resumes
 * where the last one ended. An event's *position* is its index among all offered events.
 */
import { EVENT_LIMITS } from "../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { firstBatch } from "./ledger.ts";
import type { LinkBacklog } from "./link-backlog.ts";
import type { Frame } from "./web-frames.ts";

export class SessionLink {
  readonly backlog: LinkBacklog;
  /** The number of the peer's events that this side has, and so acknowledges. */
  received = 0;
  /** True once this side will write no more events. */
  isDone = false;
  /** True if the peer's latest frame said that it will write no more events. */
  isPeerDone = false;
  /** The offered events that have not been dropped, including acknowledged ones. */
  #outbound: Pick<SignedEvent, "bytes">[] = [];
  /**
   * The number of offered events that were dropped with the finished segments of an unbounded loop.
   * Positions still count them, so `#outbound[0]` has this position.
   */
  #droppedCount = 0;
  #send: ((frame: Frame<"events">) => void) | undefined;
  /** The position of the next event to send on the current connection. */
  #sent = 0;
  /** The number of offered events that the peer's latest frame said it has. */
  #acknowledged = 0;
  #isFlushDue = false;
  /**
   * True if the next connection is a reconnection, before which either side may have missed events.
   */
  #wasAttached: boolean;

  /** @param isResumed true if the peer may have written events before the first connection */
  constructor(backlog: LinkBacklog, isResumed = false) {
    this.backlog = backlog;
    this.#wasAttached = isResumed;
  }

  /** True if the peer has acknowledged every offered event. */
  get isDelivered(): boolean {
    return this.undelivered === 0;
  }

  /** The number of offered events that the peer has not acknowledged. */
  get undelivered(): number {
    return this.offered - this.#acknowledged;
  }

  /** The total number of events offered to the peer, including dropped ones. */
  get offered(): number {
    return this.#droppedCount + this.#outbound.length;
  }

  /** Queues events for the peer. A side that can restart offers only those that it has stored. */
  offer(events: readonly Pick<SignedEvent, "bytes">[]): void {
    for (const event of events) this.#outbound.push(event);
    if (events.length > 0) this.flush();
  }

  /**
   * Replaces the offered events with `kept`, after the ledger has dropped old ones. That renumbers
   * the events, so a peer that lacks a dropped one may get some others twice.
   * @param dropped the total number of events for the peer that have been dropped so far, which
   * becomes the position of the first kept one
   */
  rebase(dropped: number, kept: readonly Pick<SignedEvent, "bytes">[]): void {
    this.#droppedCount = dropped;
    this.#outbound = [];
    this.offer(kept);
  }

  /** Continues on a new connection, starting after the `have` events that the peer already has. */
  attach(send: (frame: Frame<"events">) => void, have: number): void {
    this.#send = send;
    this.#sent = Math.min(have, this.offered);
    if (this.#wasAttached) {
      // On a reconnection, send a message at once and wait for the peer's, from which each side
      // learns whether it has missed anything.
      this.backlog.expect();
      this.flush();
    }
    this.#wasAttached = true;
  }

  /**
   * Records that the connection is lost. The peer may write events meanwhile, so they count as
   * unread.
   */
  detach(): void {
    if (this.#send !== undefined) this.backlog.expect();
    this.#send = undefined;
  }

  /** Records a frame's acknowledgement and flags. The caller must admit its events. */
  receive({ have, isDone, hasMore }: Frame<"events">): void {
    if (hasMore === true) this.backlog.expect();
    else this.backlog.drain();
    this.#acknowledged = have;
    this.isPeerDone = isDone;
  }

  /** Tells the peer that this side will write no more events. */
  finish(): void {
    this.isDone = true;
    this.flush();
  }

  /** Schedules sending the unsent events, or a bare acknowledgement if there are none. */
  flush(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    void Promise.resolve().then(() => this.sendNow());
  }

  /**
   * Sends all unsent events at once, in as many frames as needed and at least one. Without a
   * connection they are skipped, and `attach` rewinds to them.
   */
  sendNow(): void {
    this.#isFlushDue = false;
    do {
      const from = Math.max(this.#sent, this.#droppedCount);
      // Keep each message within the maximum size of one event, since on a slow link a browser sees
      // nothing until a message is complete.
      const events = firstBatch(
        this.#outbound.slice(from - this.#droppedCount),
        EVENT_LIMITS.maxBytes,
      );
      this.#sent = from + events.length;
      const hasMore = this.#sent < this.offered;
      const frame = { events, have: this.received, isDone: this.isDone && !hasMore, hasMore };
      this.#send?.({ type: "events", ...frame, ...(this.#droppedCount > 0 && { from }) });
    } while (this.#sent < this.offered);
  }
}
