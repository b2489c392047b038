/**
 * Keeps the server's roles from acting or timing out while they lack input that the session already
 * has. The time for which they are blocked is recorded as the server's *lateness*, which extends
 * the deadlines that it would otherwise use up.
 */
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import type { Lateness } from "../../../runtime/wait/lateness.ts";

interface RoleBacklogOptions {
  /** Tells whether the clients' connections have messages that have not been read yet. */
  readonly clients: Backlog;
  readonly lateness: Lateness;
  /** Returns true while the server's roles must not act at all. */
  readonly isBlocked: () => boolean;
  /** Returns true if input that was stored before this deadline has yet to reach the roles. */
  readonly mustHoldDeadline: (deadline: number) => boolean;
}

export class RoleBacklog implements Backlog {
  readonly lateness: Lateness;
  readonly #options: RoleBacklogOptions;
  readonly #releases = new Notifier();
  readonly #heldDeadlines = new Set<number>();
  /**
   * Ends the period that is being recorded as the server's lateness, which extends deadlines. Set
   * while a role is blocked.
   */
  #endLateness: (() => void) | undefined;

  constructor(options: RoleBacklogOptions) {
    this.#options = options;
    this.lateness = options.lateness;
  }

  /**
   * Returns true if the roles must wait, because they are blocked or clients' messages are unread.
   * Blocking begins a period of lateness, which extends deadlines.
   */
  isUnread(): boolean {
    const { clients, isBlocked } = this.#options;
    if (!isBlocked()) return clients.isUnread();
    this.#endLateness ??= this.lateness.begin();
    return true;
  }

  /**
   * Returns true if this deadline must not fire yet, and remembers it so that `release` wakes the
   * roles later.
   */
  readonly holds = (deadline: number): boolean => {
    const isHeld = this.#options.mustHoldDeadline(deadline);
    if (isHeld) this.#heldDeadlines.add(deadline);
    return isHeld;
  };

  watch(wake: () => void): () => void {
    const stops = [this.#options.clients.watch(wake), this.#releases.watch(wake)];
    return () => stops.forEach((stop) => stop());
  }

  /** Wakes the server's roles if they were held back for unread input and are free to continue. */
  release(): void {
    const { isBlocked, mustHoldDeadline } = this.#options;
    if (isBlocked()) return;
    if (this.#endLateness === undefined && [...this.#heldDeadlines].every(mustHoldDeadline)) return;
    this.#endLateness?.();
    this.#endLateness = undefined;
    this.#heldDeadlines.clear();
    this.#releases.notify();
  }
}
