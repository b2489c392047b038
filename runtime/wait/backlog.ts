/** The events that a device's relay or server holds for it, and that it has not applied yet. */
import type { SessionState } from "../account/sessions.ts";
import type { Lateness } from "./lateness.ts";
import type { StallPeriod } from "./stall-periods.ts";

export type BacklogScope = Pick<SessionState, "id" | "participants">;

/**
 * Reports on the events that a device has yet to receive from its relay or server. While there are
 * any, the device offers no invitation, starts no action and lets no wait time out.
 */
export interface Backlog {
  /**
   * Returns true while events are outstanding. It must become false after a bounded time, even if
   * the relay does not answer.
   */
  isUnread(): boolean;
  /** Calls `wake` when `isUnread` may have changed. Returns a function that unsubscribes. */
  watch(wake: () => void): () => void;
  /**
   * On a server, returns true if an answer that was stored before this deadline has not become a
   * message yet.
   */
  readonly holds?: (deadline: number) => boolean;
  /**
   * @internal Returns true while a failed step of the server waits for the operator. No timer fires
   * meanwhile.
   */
  readonly isStalled?: () => boolean;
  /** @internal Returns the stalls that have ended. */
  readonly stallPeriods?: () => readonly StallPeriod[];
  /** @internal On a server, tracks the time in which its roles were not run. */
  readonly lateness?: Lateness;
  /**
   * On a client, returns the epoch in which it last sent events that had waited for a connection,
   * or `-Infinity`.
   */
  readonly lateDelivery?: () => number;
  /**
   * @internal On a client, returns the epoch in which its server was last stalled, or `-Infinity`.
   * A running action that can stall counts too.
   */
  readonly lastStall?: () => number;
  /**
   * Narrows the backlog to one session, if the host can. Calling it on a narrowed backlog adds a
   * session that the first one calls.
   */
  of?(session: BacklogScope): Backlog;
}
