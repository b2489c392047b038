/** Exchanges the events of a private ledger with one peer, over one connection after another. */
import { EVENT_LIMITS } from "../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { firstBatch } from "./ledger.ts";
import type { LinkBacklog } from "./link-backlog.ts";
import type { Frame } from "./web-frames.ts";

export class Link {
  readonly backlog: LinkBacklog;
  /** How many of the peer's events this side has, and so acknowledges. */
  received = 0;
  isDone = false;
  isPeerDone = false;
  #outbound: Pick<SignedEvent, "bytes">[] = [];
  /** How many events were dropped. All positions count them as if they had been the first. */
  #base = 0;
  #send: ((frame: Frame<"events">) => void) | undefined;
  #sent = 0;
  #acknowledged = 0;
  #isFlushDue = false;
  #wasAttached: boolean;

  /** @param isResumed whether the peer may have written events before the first connection */
  constructor(backlog: LinkBacklog, isResumed = false) {
    this.backlog = backlog;
    this.#wasAttached = isResumed;
  }

  get isDelivered(): boolean {
    return this.undelivered === 0;
  }

  /** How many of the latest events the peer has not acknowledged. */
  get undelivered(): number {
    return this.offered - this.#acknowledged;
  }

  /** How many events have been offered. */
  get offered(): number {
    return this.#base + this.#outbound.length;
  }

  /** Queues events for the peer. A side that can restart offers only those that it has stored. */
  offer(events: readonly Pick<SignedEvent, "bytes">[]): void {
    for (const event of events) this.#outbound.push(event);
    if (events.length > 0) this.flush();
  }

  /** Replaces the offered events after a drop. A peer that lacks a dropped one may get some others twice. */
  rebase(dropped: number, kept: readonly Pick<SignedEvent, "bytes">[]): void {
    this.#base = dropped;
    this.#outbound = [];
    this.offer(kept);
  }

  /** Continues on a new connection, after the events that the peer has. */
  attach(send: (frame: Frame<"events">) => void, have: number): void {
    this.#send = send;
    this.#sent = Math.min(have, this.offered);
    if (this.#wasAttached) {
      // Each side learns from the other's first message whether it has missed anything.
      this.backlog.expect();
      this.flush();
    }
    this.#wasAttached = true;
  }

  /** The connection is lost. The peer may be writing events meanwhile. */
  detach(): void {
    if (this.#send !== undefined) this.backlog.expect();
    this.#send = undefined;
  }

  /** Takes note of a message. Its events are for the caller to admit. */
  receive({ have, isDone, hasMore }: Frame<"events">): void {
    if (hasMore === true) this.backlog.expect();
    else this.backlog.drain();
    this.#acknowledged = have;
    this.isPeerDone = isDone;
  }

  /** This side will write no more events. */
  finish(): void {
    this.isDone = true;
    this.flush();
  }

  /** Sends the unsent events, or else an acknowledgement. */
  flush(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    void Promise.resolve().then(() => this.sendNow());
  }

  sendNow(): void {
    this.#isFlushDue = false;
    do {
      // No longer than one event can be: on a slow link, a browser hears nothing until a message is whole.
      const from = Math.max(this.#sent, this.#base);
      const events = firstBatch(this.#outbound.slice(from - this.#base), EVENT_LIMITS.maxBytes);
      this.#sent = from + events.length;
      const hasMore = this.#sent < this.offered;
      const frame = { events, have: this.received, isDone: this.isDone && !hasMore, hasMore };
      this.#send?.({ type: "events", ...frame, ...(this.#base > 0 && { from }) });
    } while (this.#sent < this.offered);
  }
}
