/** Replicates a private ledger between two parties, over one connection after another. */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { PartyLedger, firstBatch, readEvents } from "../ledger.ts";
import type { Party } from "../../../runtime/parties/roster.ts";
import type { Frame } from "./web-frames.ts";

export class Link {
  readonly party: PartyLedger;
  received = 0;
  isDone = false;
  isPeerDone = false;
  readonly #own: SignedEvent[] = [];
  #send: ((frame: Frame) => void) | undefined;
  #sent = 0;
  #acknowledged = 0;
  #isFlushDue = false;

  constructor(self: Party, peer: Party) {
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
    if (this.#own.length > 0) this.flush();
  }

  /** Returns whether all events were valid. */
  receive({ events, have, isDone }: Frame<"events">): boolean {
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
      const events = firstBatch(this.#own.slice(this.#sent));
      this.#sent += events.length;
      const isDone = this.isDone && this.#sent === this.#own.length;
      this.#send?.({ type: "events", events, have: this.received, isDone });
    } while (this.#sent < this.#own.length);
  }
}
