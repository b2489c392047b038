/** The replicated log of signed events, as its readers and writers see it. */

import type { AccountView } from "../account/state.ts";
import type { UnclosedSession } from "./closing.ts";
import type { ClosedSession } from "./snapshot.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { Admission } from "./admission.ts";
import type { EventFilter } from "./filter.ts";
import type { Quarantined } from "./quarantine.ts";
import type { Fork, Slot } from "./session-index.ts";
import type { EventListener, Scope } from "./topics.ts";
import type { SessionState } from "../account/sessions.ts";

/**
 * State is a function of the set of admitted events: two ledgers that hold the same set answer every
 * question alike, whatever the order of arrival.
 * @tier advanced
 */
export interface Ledger {
  /** Hex id of the account. */
  readonly account: string;
  /** The account as its events have made it: members, keys, locks, counters, sessions. */
  readonly state: AccountView;
  /** The highest epoch that an admitted event was written at; 0 for an empty ledger. */
  readonly epoch: number;
  /** Offers the bytes of a signed event. Refused bytes are an outcome, not an error. */
  append(bytes: Uint8Array): Admission;
  /** The admitted event of this hex hash. */
  get(hash: string): SignedEvent | undefined;
  /**
   * The admitted events that pass the filter: in causal order, then by hash.
   *
   * @throws ProtocolError `InvalidInput` for a filter that takes too long to ask
   */
  events(filter: EventFilter): readonly SignedEvent[];
  /** @internal Use `recentEvents` of `live.ts`. */
  recentEvents?(filter: EventFilter): readonly SignedEvent[];
  /** @internal Use `recentSessions` of `live.ts`. */
  recentSessions?(): readonly SessionState[];
  /** @internal Whether the event or session was deleted under the account's retention. */
  hasExpired?(id: string): boolean;
  /** @internal Whether the event has never arrived. One that was compacted or has expired is not lacking. */
  lacks?(hash: string): boolean;
  /** The same events of one session, in causal order, then by hash. */
  ordered(session: string, events: readonly SignedEvent[]): readonly SignedEvent[];
  /** Hex hashes that the next event of the session names as its parents, ascending. */
  heads(session: string): readonly string[];
  /** The nonce of the author's next event in the session. */
  nextNonce(author: string, session: string): number;
  /**
   * Hex hashes of the author's events, of any session, that none of its own follows: one, unless it ran from two states.
   * Its next event names the first.
   */
  ends(author: string): readonly string[];
  /** Hashes of two events that fill the slot with different content; empty for an honest slot. */
  equivocation(slot: Slot): readonly string[];
  /** The nonces of the session that an author used twice: evidence, the events stay admitted. */
  forks(session: string): readonly Fork[];
  /** What is left of a session whose events were dropped; nothing for one that has them. */
  closed(session: string): ClosedSession | undefined;
  /**
   * Drops the events of sessions that the account's snapshots have closed. How they ended stays, with the
   * evidence for it, and the hashes of the rest. An event that the snapshot does not cover is taken back
   * and refused, where this replica can tell which it is; see {@link unclosed}.
   *
   * @returns hex ids of the sessions that were closed now
   */
  compact(): readonly string[];
  /** Sessions that the account has closed, and that `compact` leaves alone: other events are here. */
  unclosed(): readonly UnclosedSession[];
  /**
   * Takes in `closed(session)` of another replica, so that this one knows what the session had: other events
   * of it are taken back. Replicas that are connected tell each other.
   *
   * @returns whether it is what the account has signed
   */
  learnClosed(closed: ClosedSession): boolean;
  /** The latest refused input, oldest first. */
  quarantined(): readonly Quarantined[];
  /**
   * Calls back once for each event admitted from now on, local or remote. Returns how to stop. A step's listeners run
   * first, then its session's, then the rest. `append` rethrows a listener's error after all have run.
   */
  subscribe(listener: EventListener, scope?: Scope): () => void;
  /**
   * Calls back once for each admitted event that is taken back, since its author has left the account and this
   * is not among what counts of it. Returns how to stop.
   */
  onRetract(listener: EventListener, scope?: Scope): () => void;
}
