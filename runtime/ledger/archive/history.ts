/**
 * Moves events between three places: memory, the archive (immutable files called segments), and
 * expiry (deleted, with only a leaf left: the event's hash and its predecessor's). An event is in
 * exactly one of them. Events expire once a quorum has voted for an expiry list, an event that
 * names them.
 * A segment is never edited. If a new event or a member's removal affects it, its events first
 * return to memory, where the ordinary rules apply.
 */
import { fromHex, toHex } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { EventFilter } from "../filter.ts";
import { eventOfLeaf } from "../snapshot.ts";
import { unknown } from "../author-chains.ts";
import { Archive, type Segment } from "./archive.ts";
import {
  LEAF_BYTES,
  EXPIRY_LIST,
  isExpiryRoot,
  expiryListVotedFor,
  readExpiryList,
} from "./expiry.ts";
import { type Replica, firstNeeded, stepsInSameUnit } from "./finished.ts";
import { KEY_BYTES, SortedTable } from "./table.ts";
import { present } from "../../../dsl/support/defined-fields.ts";

/**
 * An event's hash and that of its author's previous event: the content of the leaf that remains
 * when the event expires.
 */
export type ChainLink = Pick<SignedEvent, "hash" | "previous">;

/** Access to the ledger's in-memory events. None of these calls notifies a subscriber. */
interface Memory extends Pick<Replica, "state" | "ends" | "isLinked"> {
  /** Returns the events in memory, in order of arrival. */
  readonly events: () => readonly SignedEvent[];
  readonly get: (hash: string) => SignedEvent | undefined;
  /** Puts an archived event back into memory, without checking it again. */
  readonly load: (event: SignedEvent) => void;
  /** Removes events from memory once they are archived or expired. Some may never have arrived. */
  readonly evict: (events: readonly ChainLink[]) => void;
}

/** A ledger's events that are no longer in memory: the archived and the expired ones. */
export class History {
  readonly archive = new Archive();
  /** The leaves of expired events: each event's hash, then its predecessor's. */
  readonly expired = new SortedTable(LEAF_BYTES);
  /**
   * The ids of expired sessions, and the hashes of applied expiry lists (events that name events to
   * delete).
   */
  readonly expiredIds = new SortedTable(KEY_BYTES);
  /** The index tables, in the order in which a checkpoint stores them. */
  readonly tables = [this.archive.events, this.archive.sessions, this.expired, this.expiredIds];
  /**
   * The expiry lists in memory that are not applied yet, by hash. Each names events to delete once
   * a quorum votes for it.
   */
  readonly #expiryLists = new Map<string, SignedEvent>();
  readonly memory: Memory;
  /**
   * Set when a list of events to delete (an expiry list) or a vote has arrived since `expire` last
   * ran.
   */
  #mayExpire = false;

  constructor(memory: Memory) {
    this.memory = memory;
  }

  /** Whether the event is archived or expired. */
  has(hash: string): boolean {
    return this.archive.events.has(hash) || this.expired.has(hash);
  }

  /**
   * Returns the hash of an expired event's predecessor, or `unknown` if the event has not expired.
   */
  before(hash: string): string | undefined | typeof unknown {
    const previous = this.expired.get(hash);
    return previous === undefined ? unknown : eventOfLeaf(hash + toHex(previous)).previous;
  }

  /**
   * Returns the archived account events that a query needs. These are the events, such as votes on
   * locks and counters, whose session id is the account's id. A filter with an iteration needs only
   * the matching segments. Any other filter that matches a segment needs all of them, to put its
   * results in causal order.
   */
  accountEvents(filter: EventFilter): readonly SignedEvent[] {
    const { archive } = this;
    const matchingSegments = archive.matching(filter);
    const segments =
      matchingSegments.length === 0 || filter.iteration !== undefined
        ? matchingSegments
        : archive.matching({});
    return segments.flatMap((segment) =>
      archive.read(segment).filter(({ session, account }) => session === account),
    );
  }

  /** Returns the archived notes of the filter's session, from the segments that have one of its types. */
  notes({ session, type }: EventFilter): readonly SignedEvent[] {
    const { archive } = this;
    return archive
      .matching({ step: session, ...present({ type }) })
      .flatMap((segment) => archive.read(segment).filter((event) => event.session === session));
  }

  /** Moves a segment's events back into memory. */
  unarchive(segment: Segment | undefined): void {
    if (segment !== undefined)
      for (const event of this.archive.take(segment)) this.memory.load(event);
  }

  /**
   * Moves the archived session, or the votes on a lock or counter, that a new event belongs to back
   * into memory.
   */
  unarchiveFor({ account, session, step: own, iteration }: SignedEvent): void {
    if (this.archive.segments.size === 0) return;
    if (session !== account) return this.unarchive(this.archive.segmentOf("sessions", session));
    for (const step of stepsInSameUnit(own))
      for (const segment of this.archive.matching({ step, iteration })) this.unarchive(segment);
  }

  /**
   * Moves every archive segment with an event that matches `isAffected` back into memory. This
   * reads the whole archive.
   */
  unarchiveWhere(isAffected: (event: SignedEvent) => boolean): void {
    for (const segment of this.archive.segments.values())
      if (this.archive.read(segment).some(isAffected)) this.unarchive(segment);
  }

  /**
   * Moves archived votes on a lock or counter back into memory if its current state depends on them
   * again. That happens when the later votes that superseded them are retracted or lose their
   * quorum.
   */
  unarchiveNeededVotes(): void {
    const ranges = [...this.archive.segments.values()].flatMap((segment) =>
      segment.steps.map((range) => ({ ...range, segment })),
    );
    // `decided` is the segment's last iteration of the step that has a quorum of votes.
    for (const { step, decided, segment } of ranges.sort((a, b) => b.decided - a.decided))
      if (decided >= firstNeeded(this.memory.state, step)) this.unarchive(segment);
  }

  /** Returns the admitted expiry lists that have no quorum yet. */
  expiryLists(): readonly SignedEvent[] {
    return [...this.#expiryLists.values()].filter(
      ({ hash }) => this.memory.get(hash) !== undefined,
    );
  }

  /**
   * Whether the event is an approved expiry list, or a vote for an expiry list. A deletion cannot
   * be undone, so these count even if their authors are removed. Such a vote has the form of a
   * snapshot vote, with the list's hash as the session and a constant as the root, so `closedRoot`
   * shows the approval.
   */
  isPermanent(event: SignedEvent): boolean {
    if (event.type !== EXPIRY_LIST) return expiryListVotedFor(event) !== undefined;
    return (
      this.expiredIds.has(event.hash) || isExpiryRoot(this.memory.state.closedRoot(event.hash))
    );
  }

  /**
   * Whether the event is archived, expired or permanent (see `isPermanent`). Admission re-checks a
   * removed member's pending events by walking its hash chain backwards, one pending event at a
   * time. That walk stops at such an event, although earlier ones may still be pending.
   */
  bridges(hash = ""): boolean {
    const event = this.memory.get(hash);
    return event === undefined ? this.has(hash) : this.isPermanent(event);
  }

  /**
   * Called for each event that enters memory, to track expiry lists and the votes that may approve
   * them.
   */
  note(event: SignedEvent): void {
    if (event.type === EXPIRY_LIST && !this.expiredIds.has(event.hash))
      this.#expiryLists.set(event.hash, event);
    if (event.type === EXPIRY_LIST || event.authorization.kind === "vote") this.#mayExpire = true;
  }

  /**
   * Applies the expiry lists that have a quorum. Call it only once their votes are stored. Returns
   * whether there were any.
   */
  expire(): boolean {
    if (!this.#mayExpire) return false;
    this.#mayExpire = false;
    const approved = this.expiryLists().filter((expiryList) => this.isPermanent(expiryList));
    for (const expiryList of approved) {
      const { leaves, sessions } = readExpiryList(expiryList);
      // Archive files are immutable, so move their events back to memory to delete them.
      this.unarchiveLeaves(leaves);
      this.#expiryLists.delete(expiryList.hash);
      this.forget(leaves, [...sessions, expiryList.hash]);
    }
    return approved.length > 0;
  }

  /**
   * Marks events as expired: removes them from memory and keeps only their leaves (each event's
   * hash and its predecessor's). `ids` are added to `expiredIds`.
   */
  forget(leaves: readonly string[], ids: readonly string[]): void {
    this.expired.insert(leaves.map(fromHex));
    this.expiredIds.insert(ids.map(fromHex));
    this.memory.evict(leaves.map(eventOfLeaf));
  }

  /** Moves every segment that holds the event of one of these leaves back into memory. */
  unarchiveLeaves(leaves: readonly string[]): void {
    for (const leaf of leaves)
      this.unarchive(this.archive.segmentOf("events", eventOfLeaf(leaf).hash));
  }
}
