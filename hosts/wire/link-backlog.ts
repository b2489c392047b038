/** Whether more of the peer's events may be on their way. Until they are read, the role starts no action. */
import { Notifier } from "../../runtime/time/notifier.ts";
import { nowOf } from "../../runtime/time/time-source.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { soon } from "../../runtime/time/wall-clock.ts";

/** The longest that a peer can delay this side at a time. */
const MAX_SECONDS = 5;

export class LinkBacklog {
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;
  readonly #time: TimeSource;
  readonly #isOpen: () => boolean;
  #cancelTimer: (() => void) | undefined;
  #expectations = 0;
  /** The expectation of a drain that began with nothing unread, until it ends. */
  #polled: number | undefined;

  /** @param isOpen false from the moment that the peer's close frame is read */
  constructor(time: TimeSource, isOpen: () => boolean) {
    this.#time = time;
    this.#isOpen = isOpen;
  }

  /** `polling` ends without a message or a timer, and with a notification. */
  get status(): "read" | "polling" | "unread" {
    if (!this.isUnread()) return "read";
    return this.#polled === undefined ? "unread" : "polling";
  }

  isUnread(): boolean {
    return this.#cancelTimer !== undefined;
  }

  /** The connection was lost or replaced, or the peer has announced more events. */
  expect(): void {
    this.#expectations += 1;
    this.#cancelTimer ??= this.#time.at(nowOf(this.#time) + MAX_SECONDS, () => this.clear());
  }

  /** The peer has announced nothing more. Its next message may still be in the socket's buffer, so that is polled first. */
  drain(): void {
    const isFirst = !this.isUnread();
    this.expect();
    const last = this.#expectations;
    if (isFirst) this.#polled = last;
    const end = (): void => {
      if (this.#polled === last) this.#polled = undefined;
      if (last === this.#expectations && this.#isOpen()) this.clear();
      else if (isFirst) this.#changes.notify();
    };
    // The event loop polls its sockets between these two tasks.
    soon(() => soon(end));
  }

  clear(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#changes.notify();
  }
}
