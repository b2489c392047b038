/** Exchanges the events of a private ledger with one peer, over one connection after another. */
import { EVENT_LIMITS } from "../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { firstBatch } from "../ledger.ts";
import type { LinkBacklog } from "./link-backlog.ts";
import type { Frame } from "./web-frames.ts";

export class Link {
  readonly backlog: LinkBacklog;
  /** How many of the peer's events this side has, and so acknowledges. */
  received = 0;
  isDone = false;
  isPeerDone = false;
  readonly #outbound: Pick<SignedEvent, "bytes">[] = [];
  #send: ((frame: Frame<"events">) => void) | undefined;
  #sent = 0;
  #acknowledged = 0;
  #isFlushDue = false;
  #wasAttached: boolean;

  /** @param isResumed whether the peer may have written events before the first connection */
  constructor(backlog: LinkBacklog, isResumed = false) {
    [this.backlog, this.#wasAttached] = [backlog, isResumed];
  }

  get isDelivered(): boolean {
    return this.#acknowledged === this.#outbound.length;
  }

  /** How many events have been offered. */
  get offered(): number {
    return this.#outbound.length;
  }

  /** Queues events for the peer. A side that can restart offers only those that it has stored. */
  offer(events: readonly Pick<SignedEvent, "bytes">[]): void {
    for (const event of events) this.#outbound.push(event);
    if (events.length > 0) this.flush();
  }

  /** Continues on a new connection, after the events that the peer has. */
  attach(send: (frame: Frame<"events">) => void, have: number): void {
    this.#send = send;
    this.#sent = Math.min(have, this.#outbound.length);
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
    [this.#acknowledged, this.isPeerDone] = [have, isDone];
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
      const events = firstBatch(this.#outbound.slice(this.#sent), EVENT_LIMITS.maxBytes);
      this.#sent += events.length;
      const hasMore = this.#sent < this.#outbound.length;
      const isDone = this.isDone && !hasMore;
      this.#send?.({ type: "events", events, have: this.received, isDone, hasMore });
    } while (this.#sent < this.#outbound.length);
  }
}
