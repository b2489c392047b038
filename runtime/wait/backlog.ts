/** The events that a device's relay or server holds for it, and that it has not applied yet. */
import type { SessionState } from "../account/sessions.ts";
import type { Lateness } from "./lateness.ts";
import type { StallPeriod } from "./stall-periods.ts";

export type BacklogScope = Pick<SessionState, "id" | "participants">;

/** While there are such events, the device offers no invitation, starts no action and lets no wait time out. */
export interface Backlog {
  /** Must become false after a bounded time, even if the relay does not answer. */
  isUnread(): boolean;
  /** Calls back when `isUnread` may have changed. Returns how to unsubscribe. */
  watch(wake: () => void): () => void;
  /** On a server: whether an answer that was stored before this deadline has yet to become a message. */
  readonly holds?: (deadline: number) => boolean;
  /** @internal Whether a failed step of the server waits for the operator. No timer fires meanwhile. */
  readonly isStalled?: () => boolean;
  /** @internal The stalls that have ended. */
  readonly stallPeriods?: () => readonly StallPeriod[];
  /** @internal On a server: the time in which its roles were not run. */
  readonly lateness?: Lateness;
  /** On a client: when it last sent events that had waited for a connection, or `-Infinity`. */
  readonly lateDelivery?: () => number;
  /** @internal On a client: when its server was last stalled, or `-Infinity`. An action that runs and can stall counts too. */
  readonly lastStall?: () => number;
  /** The part that concerns one session, if the host can tell. On such a part, it adds a session that the first calls. */
  of?(session: BacklogScope): Backlog;
}
