/** The `Ledger` interface: a replica of the account's log of signed events. */

import type { AccountView } from "../account/state.ts";
import type { UnclosedSession } from "./closing.ts";
import type { ClosedSession } from "./snapshot.ts";
import type { SignedEvent } from "../event/envelope.ts";
import type { Admission } from "./admission.ts";
import type { EventFilter } from "./filter.ts";
import type { Quarantined } from "./quarantine.ts";
import type { Fork, Slot } from "./session-index.ts";
import type { SessionKeys } from "./session-keys.ts";
import type { EventListener, Scope } from "./topics.ts";
import type { SessionState } from "../account/sessions.ts";

/**
 * A replica of an account's signed events. Its state is a function of the set of admitted events,
 * so two ledgers with the same set answer every query alike, whatever the order of arrival.
 * @tier advanced
 */
export interface Ledger {
  /** Hex id of the account. */
  readonly account: string;
  /**
   * The account's state as derived from its events: members, keys, locks, counters and sessions.
   */
  readonly state: AccountView;
  /** The highest epoch of any admitted event; 0 for an empty ledger. */
  readonly epoch: number;
  /** @internal True if no member needs to advertise its format, as when all run in this process. */
  readonly assumesCurrentFormat?: boolean;
  /** @internal The keys with which it decrypts the payloads of the events that it returns. */
  readonly sessionKeys?: SessionKeys;
  /**
   * Appends the bytes of a signed event if they pass admission. Invalid input is reported in the
   * result, not thrown.
   */
  append(bytes: Uint8Array): Admission;
  /** Returns the admitted event with this hex hash. */
  get(hash: string): SignedEvent | undefined;
  /**
   * Returns the admitted events that pass the filter, in causal order and then by hash.
   * @throws ProtocolError `InvalidInput` for a filter that is too large or too deeply nested
   */
  events(filter: EventFilter): readonly SignedEvent[];
  /** @internal Use `recentEvents` of `live.ts`. */
  recentEvents?(filter: EventFilter): readonly SignedEvent[];
  /** @internal Use `recentSessions` of `live.ts`. */
  recentSessions?(): readonly SessionState[];
  /** @internal Whether the session has left memory, so that each question about it reads the disk. */
  isArchived?(session: string): boolean;
  /** @internal The events that open the sessions which `recentSessions` omits. */
  archivedOpenings?(): readonly SignedEvent[];
  /** @internal Whether the event or session was deleted under the account's retention. */
  hasExpired?(id: string): boolean;
  /** @internal Whether the event has never arrived. One that was compacted or has expired is not lacking. */
  lacks?(hash: string): boolean;
  /** @internal Whether the author has events here, and no predecessor of one of them is lacking. */
  hasWholeChain?(author: string): boolean;
  /**
   * @internal Present on a ledger that defers the sync of its peers' events. Makes them durable, as
   * is due before the application acts on them.
   * @throws ProtocolError `Storage` if it cannot
   */
  syncDeferred?: (() => void) | undefined;
  /** Sorts events of one session in causal order, and then by hash. */
  ordered(session: string, events: readonly SignedEvent[]): readonly SignedEvent[];
  /**
   * Returns the sorted hex hashes of the session's latest events, which its next event names as
   * parents.
   */
  heads(session: string): readonly string[];
  /** The nonce of the author's next event in the session. */
  nextNonce(author: string, session: string): number;
  /**
   * Returns the hex hashes of the author's last events across all sessions. There is one, unless
   * the author forked, for example by running from two copies of its state. Its next event names
   * the first as `previous`.
   */
  ends(author: string): readonly string[];
  /**
   * Returns the hashes of two events that fill the slot with different content, or an empty list if
   * there is no equivocation.
   */
  equivocation(slot: Slot): readonly string[];
  /**
   * Returns the nonces that an author used twice in the session. The events stay admitted, as
   * evidence.
   */
  forks(session: string): readonly Fork[];
  /**
   * Returns the Merkle leaves (event hashes) that remain of a compacted session, or `undefined` if
   * the session still has its events.
   */
  closed(session: string): ClosedSession | undefined;
  /**
   * Drops the events of sessions that the account's snapshots have closed. The end records, the
   * evidence that they cite and the hashes of the other events remain. An event that the snapshot
   * does not cover is retracted and refused, if this replica can identify it; see {@link unclosed}.
   * @returns hex ids of the sessions that this call compacted
   */
  compact(): readonly string[];
  /**
   * Returns the closed sessions that `compact` skips, because their events on this replica do not
   * match the snapshot.
   */
  unclosed(): readonly UnclosedSession[];
  /**
   * Accepts another replica's `closed(session)`, which lists the events that the snapshot covers,
   * and retracts the session's other events. Connected replicas exchange these lists automatically.
   * @returns whether the list matches the root that the account voted for
   */
  learnClosed(closed: ClosedSession): boolean;
  /** The latest refused input, oldest first. */
  quarantined(): readonly Quarantined[];
  /**
   * Calls back once for each event admitted from now on, local or remote. Returns a function that
   * unsubscribes. A step's listeners run first, then its session's, then the rest. `append`
   * rethrows a listener's error after all have run.
   */
  subscribe(listener: EventListener, scope?: Scope): () => void;
  /**
   * Calls back once for each admitted event that is retracted, for example because its author's
   * removal invalidates it. Returns a function that unsubscribes.
   */
  onRetract(listener: EventListener, scope?: Scope): () => void;
}
