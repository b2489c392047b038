/**
 * Tracks whether more of the peer's events may be in flight between a client and a server. Until
 * they are read, the local role starts no action.
 */
import { Notifier } from "../../runtime/time/notifier.ts";
import { nowOf } from "../../runtime/time/time-source.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { soon } from "../../runtime/time/wall-clock.ts";

/** The longest time, in seconds, for which a peer can delay this side at once. */
const MAX_SECONDS = 5;

export class LinkBacklog {
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;
  readonly #time: TimeSource;
  readonly #isOpen: () => boolean;
  #cancelTimer: (() => void) | undefined;
  /**
   * Counts the calls of `expect`, so that a `drain` does not clear an expectation that came after
   * it.
   */
  #expectations = 0;
  /**
   * The value of `#expectations` for a `drain` that began with nothing unread, until that drain
   * ends.
   */
  #polled: number | undefined;

  /** @param isOpen returns false from the moment that the peer's close frame is read */
  constructor(time: TimeSource, isOpen: () => boolean) {
    this.#time = time;
    this.#isOpen = isOpen;
  }

  /**
   * The state of the backlog. `polling` is a brief check of the socket, which ends by itself and
   * notifies the watchers.
   */
  get status(): "read" | "polling" | "unread" {
    if (!this.isUnread()) return "read";
    return this.#polled === undefined ? "unread" : "polling";
  }

  isUnread(): boolean {
    return this.#cancelTimer !== undefined;
  }

  /**
   * Marks events as unread, because the connection was lost or replaced, or the peer has announced
   * more.
   */
  expect(): void {
    this.#expectations += 1;
    this.#cancelTimer ??= this.#time.at(nowOf(this.#time) + MAX_SECONDS, () => this.clear());
  }

  /**
   * Clears the backlog after the peer has announced nothing more. Its next message may still be in
   * the socket's buffer, so the socket is polled first.
   */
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
    // Wait for two tasks, since the event loop polls its sockets between them.
    soon(() => soon(end));
  }

  clear(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#changes.notify();
  }
}
