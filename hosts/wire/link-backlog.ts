/**
 * Tracks whether more of the peer's events may be in flight between a client and a server. Until
 * they are read, the local role starts no action, since one of them may be an abort. A timer ends
 * the wait if the peer stays silent.
 */
import { Notifier } from "../../runtime/time/notifier.ts";
import { nowOf } from "../../runtime/time/time-source.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { soon } from "../../runtime/time/wall-clock.ts";

/**
 * The longest time, in seconds, for which the local role waits for events that may be in flight
 * from its peer.
 */
const MAX_SECONDS = 5;

export class LinkBacklog {
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;
  readonly #time: TimeSource;
  readonly #isOpen: () => boolean;
  /**
   * Cancels the timer that ends the wait after `MAX_SECONDS`. It is set exactly while the peer's
   * events count as unread.
   */
  #cancelTimer: (() => void) | undefined;
  /**
   * Counts the calls of `expect`, which says that the peer's events may be in flight, so that a
   * `drain` does not clear an expectation that came after it.
   */
  #expectations = 0;
  /**
   * Identifies the running `drain` by its value of `#expectations`, if nothing was unread when it
   * began. While it is set, the status is `polling` instead of `unread`.
   */
  #pollId: number | undefined;

  /** @param isOpen returns false from the moment that the peer's close frame is read */
  constructor(time: TimeSource, isOpen: () => boolean) {
    this.#time = time;
    this.#isOpen = isOpen;
  }

  /**
   * The state of the backlog. `read`: nothing is in flight. `unread`: the peer may have more
   * events. `polling`: nothing is expected, but `drain` is briefly checking the socket, and will
   * notify the watchers when it is done.
   */
  get status(): "read" | "polling" | "unread" {
    if (!this.isUnread()) return "read";
    return this.#pollId === undefined ? "unread" : "polling";
  }

  isUnread(): boolean {
    return this.#cancelTimer !== undefined;
  }

  /**
   * Records that more of the peer's events may be in flight, because the connection was lost or
   * replaced, or the peer has announced more.
   */
  expect(): void {
    this.#expectations += 1;
    this.#cancelTimer ??= this.#time.at(nowOf(this.#time) + MAX_SECONDS, () => this.clear());
  }

  /**
   * Called for a message in which the peer says that it has no more events. A later message may
   * already be in the socket's buffer, so the backlog is cleared only after the event loop has
   * polled the socket, and only if nothing arrived and it is still open.
   */
  drain(): void {
    const wasClear = !this.isUnread();
    this.expect();
    const ownExpectation = this.#expectations;
    if (wasClear) this.#pollId = ownExpectation;
    const end = (): void => {
      if (this.#pollId === ownExpectation) this.#pollId = undefined;
      if (ownExpectation === this.#expectations && this.#isOpen()) this.clear();
      else if (wasClear) this.#changes.notify();
    };
    // Wait for two tasks, since the event loop polls its sockets between them.
    soon(() => soon(end));
  }

  clear(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#changes.notify();
  }
}
