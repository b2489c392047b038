/**
 * A backlog is the events that a device's relay or server holds for it, and that it has not applied
 * yet. A role must not act or time out on such an incomplete view. The same interface reports a
 * host's other reasons to delay a timeout, such as a stall, in which a server's failed step waits
 * for an operator's retry.
 */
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
   * Returns true while the relay or server has events that this device has not applied. It must
   * become false after a bounded time, even if the relay does not answer.
   */
  isUnread(): boolean;
  /** Calls `wake` when `isUnread` may have changed. Returns a function that unsubscribes. */
  watch(wake: () => void): () => void;
  /**
   * Returns true if a wait with this deadline must not time out yet, because earlier work comes
   * first. For example, a server has stored a person's answer in time, but has not sent it as a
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
   * On a client, returns the epoch in which it last sent events that it had queued while offline,
   * or `-Infinity`.
   */
  readonly lateDelivery?: () => number;
  /**
   * @internal On a client, returns the latest epoch in which its server was stalled, or ran an
   * action that could stall. Returns `-Infinity` if there is none.
   */
  readonly lastStall?: () => number;
  /**
   * Returns a backlog of only this session's events, if the host can tell sessions apart. On such a
   * narrowed backlog, it adds a nested session that the first one calls.
   */
  of?(session: BacklogScope): Backlog;
}
