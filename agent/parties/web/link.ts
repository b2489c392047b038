/** Replicates a private ledger between two parties, over one connection after another. */
import { EVENT_LIMITS } from "../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { PartyLedger, firstBatch, readEvents } from "../ledger.ts";
import type { Party } from "../../../runtime/parties/roster.ts";
import type { LinkBacklog } from "./link-backlog.ts";
import type { Frame } from "./web-frames.ts";

export class Link {
  readonly party: PartyLedger;
  readonly backlog: LinkBacklog;
  received = 0;
  isDone = false;
  isPeerDone = false;
  readonly #own: SignedEvent[] = [];
  #send: ((frame: Frame) => void) | undefined;
  #sent = 0;
  #acknowledged = 0;
  #isFlushDue = false;
  #wasAttached = false;

  constructor(self: Party, peer: Party, backlog: LinkBacklog) {
    this.backlog = backlog;
    this.party = new PartyLedger([self, peer], self.id, (events) => {
      const own = events.filter(({ author }) => author === self.id);
      this.#own.push(...own);
      if (own.length > 0) this.flush();
    });
  }

  get isDelivered(): boolean {
    return this.#acknowledged === this.#own.length;
  }

  /** Continues on a new connection, after the events that the peer has. */
  attach(send: (frame: Frame) => void, have: number): void {
    this.#send = send;
    this.#sent = Math.min(have, this.#own.length);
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

  /** Returns whether all events were valid. */
  receive({ events, have, isDone, hasMore }: Frame<"events">): boolean {
    if (hasMore === true) this.backlog.expect();
    else this.backlog.drain();
    const read = readEvents(events);
    this.received += events.length;
    [this.#acknowledged, this.isPeerDone] = [have, isDone];
    return read.length === events.length && this.party.receive(read);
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
    void Promise.resolve().then(() => this.#sendAll());
  }

  #sendAll(): void {
    this.#isFlushDue = false;
    do {
      // No longer than one event can be: on a slow link, a browser hears nothing until a message is whole.
      const events = firstBatch(this.#own.slice(this.#sent), EVENT_LIMITS.maxBytes);
      this.#sent += events.length;
      const hasMore = this.#sent < this.#own.length;
      const isDone = this.isDone && !hasMore;
      this.#send?.({ type: "events", events, have: this.received, isDone, hasMore });
    } while (this.#sent < this.#own.length);
  }
}
