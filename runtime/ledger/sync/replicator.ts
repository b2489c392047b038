/**
 * Replicates a ledger with one peer over a channel. New events are pushed at once. Anti-entropy
 * repairs losses: the peers compare digests of their event sets, and descend by hash prefix to
 * lists of hashes where they differ. No message depends on an earlier one, so loss and duplication
 * do no lasting harm.
 * Peers also exchange the `leaves` of closed sessions. The account's snapshot of a session holds
 * only a root hash over its events, and each leaf identifies one of those events and its
 * predecessor. A replica whose own events differ needs the leaves before it can compact the
 * session.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { DEVICE_ID } from "../../event/envelope.ts";
import { DIGITS } from "../hash-tree.ts";
import type { MemoryLedger } from "../memory.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Channel } from "./channel.ts";
import {
  type Frame,
  HASH_BYTES,
  MAX_CLOSED_EVENTS,
  MAX_HASHES,
  MAX_LISTED,
  MAX_PARTS,
  MAX_SENT_TO,
  MAX_SESSIONS,
  encodeFrame,
  packHashes,
  readFrame,
  unpackHashes,
  unpackLeaves,
} from "./sync-frames.ts";
import { newerMessage } from "../../value/newer-message.ts";
import { getOrMake } from "../../get-or-make.ts";
import { batches } from "./batches.ts";

export interface ReplicatorOptions {
  /**
   * Repeats the comparison of event sets every `epochs`, to find events that were lost in transit.
   */
  readonly every?: {
    readonly time: TimeSource;
    readonly epochs: number;
    /**
     * Asked before each periodic comparison of event sets. Return false to skip it, as when the two
     * sets are known to be equal.
     */
    readonly isDue?: () => boolean;
  };
}

/** @tier advanced */
export interface Replicator {
  /** Compares all events with the peer's; each side sends what the other lacks. */
  reconcile(): void;
  /** Stops replicating. The channel stays open. */
  close(): void;
}

/**
 * Replicates the ledger over the channel until closed. Both ends must call it. Bad input never
 * makes it throw: unusable frames are dropped and listed in the ledger's `quarantined`.
 * @param peer device id of the peer, as the transport authenticated it
 * @throws ProtocolError `InvalidInput` for an invalid device id, or an interval below 1
 * @tier advanced
 */
export function replicate(
  ledger: MemoryLedger,
  channel: Channel,
  peer: string,
  { every }: ReplicatorOptions = {},
): Replicator {
  if (!DEVICE_ID.test(peer) || (every !== undefined && every.epochs < 1)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "a replicator needs the peer's device id and an interval of at least 1 epoch",
      todo: "pass the id from the roster, and a longer interval",
    });
  }
  return new PeerReplicator(ledger, channel, peer, every);
}

/**
 * The limits on the events in one frame, by count and size, so that the receiver is not busy for
 * long.
 */
const MAX_BATCH = 128;
const MAX_BATCH_BYTES = 256 * 1024;

/** The most awaited or deferred hashes to remember, because a peer can announce any number. */
const MAX_AWAITED = 1 << 16;

/** A replica that awaits more of one peer's events than this is catching up. */
const CATCHING_UP = 256;

/** A peer's id, and the `#awaited` hashes of its replicator, for other replicators to read. */
interface Requests {
  readonly peer: string;
  readonly awaited: ReadonlySet<string>;
}

/**
 * For each ledger, the requests of those of its replicators that compare periodically. They avoid
 * downloading the same history from several peers, since the next comparison fetches anything
 * skipped. The values must not refer to the ledger, which would then live until the next full
 * garbage collection.
 */
const requestsByLedger = new WeakMap<MemoryLedger, Set<Requests>>();

class PeerReplicator implements Replicator {
  readonly #ledger: MemoryLedger;
  readonly #channel: Channel;
  readonly #peer: string;
  /**
   * The hashes of missing events that the peer has listed since the last full comparison began.
   * Each was either requested from it or deferred, and is not considered again until the next one.
   */
  readonly #awaited = new Set<string>();
  /**
   * Events that were not requested because another peer was already asked for them. Each is
   * deferred only once.
   */
  readonly #deferred = new Set<string>();
  /**
   * The event requests of all periodic replicators of this ledger, including this one. Empty if
   * this one is not periodic.
   */
  readonly #allRequests: Set<Requests>;
  readonly #stops: (() => void)[];
  #cancelTimer: () => void = () => undefined;

  constructor(
    ledger: MemoryLedger,
    channel: Channel,
    peer: string,
    every: ReplicatorOptions["every"],
  ) {
    this.#ledger = ledger;
    this.#channel = channel;
    this.#peer = peer;
    const requests = { peer, awaited: this.#awaited };
    this.#allRequests =
      every === undefined
        ? new Set()
        : getOrMake(requestsByLedger, ledger, () => new Set()).add(requests);
    this.#stops = [
      () => this.#allRequests.delete(requests),
      channel.onMessage((bytes) => this.#receive(bytes)),
      ledger.connect({ id: peer, send: (events, sentTo) => this.#sendEvents(events, sentTo) }),
    ];
    this.reconcile();
    if (every !== undefined) this.#repeat(every);
  }

  reconcile(): void {
    const ledger = this.#ledger;
    const unclosed = ledger.unclosed().map(({ session }) => session);
    const unknown = unclosed.filter((session) => ledger.leavesWhenClosed(session) === undefined);
    for (const sessions of batches(unknown, MAX_SESSIONS))
      this.#send({ kind: "unclosed", sessions });
    this.#awaited.clear();
    for (const hash of this.#deferred) if (!ledger.lacks(hash)) this.#deferred.delete(hash);
    this.#sendDigests([""]);
  }

  close(): void {
    this.#cancelTimer();
    for (const stop of this.#stops.splice(0)) stop();
  }

  #repeat(every: NonNullable<ReplicatorOptions["every"]>): void {
    const { time, epochs, isDue } = every;
    this.#cancelTimer = time.at(time.epoch() + epochs, () => {
      if (isDue?.() ?? true) this.reconcile();
      this.#repeat(every);
    });
  }

  #send(frame: Frame): void {
    this.#channel.send(encodeFrame(frame));
  }

  #receive(bytes: Uint8Array): void {
    const reading = readFrame(bytes);
    if (!reading.ok) {
      const newer = newerMessage(`a frame from ${this.#peer}`, bytes);
      if (newer !== undefined) this.#ledger.refuse("UnknownVersion", newer.message, bytes);
      else this.#ledger.refuse("BadFrame", `${this.#peer}: ${reading.detail}`, bytes);
      return;
    }
    try {
      this.#handleFrame(reading.frame);
    } catch (error) {
      // Events that could not be stored are not admitted, so the next comparison requests them
      // again.
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      this.#ledger.refuse("NotStored", error.message);
    }
  }

  #handleFrame(frame: Frame): void {
    switch (frame.kind) {
      case "compare":
        return this.#compare(frame);
      case "have":
        return this.#compareLists(frame);
      case "want":
        return this.#sendEvents(
          [...new Set(unpackHashes(frame.hashes))].flatMap((hash) => this.#ledger.find(hash) ?? []),
          [],
        );
      case "events":
        return this.#receiveEvents(frame);
      case "unclosed":
        for (const session of new Set(frame.sessions)) this.#sendClosed(session);
        return;
      case "closed":
        return this.#learnClosed(frame);
    }
  }

  /**
   * Admits a peer's events. The ledger then pushes them to its other peers, except those in
   * `sentTo`, which have been sent them already. An answer to a request has an empty `sentTo`. If
   * it is history that this device downloads while catching up, the other periodic replicators'
   * peers are skipped too, since they almost always have it.
   */
  #receiveEvents({ events, sentTo }: Extract<Frame, { readonly kind: "events" }>): void {
    const isCatchingUp = sentTo.length === 0 && this.#awaited.size > CATCHING_UP;
    const skipped = isCatchingUp ? [...this.#allRequests].map(({ peer }) => peer) : [];
    this.#ledger.receive(events, [this.#peer, ...sentTo, ...skipped]);
  }

  /**
   * Whether to skip requesting an event, because a large download from another peer already
   * includes it. An event is skipped only once, in case that peer never sends it.
   */
  #deferToOtherPeer(hash: string): boolean {
    if (this.#deferred.delete(hash) || this.#deferred.size >= MAX_AWAITED) return false;
    const isRequestedElsewhere = [...this.#allRequests].some(
      ({ awaited }) => awaited.size > CATCHING_UP && awaited.has(hash),
    );
    if (isRequestedElsewhere) this.#deferred.add(hash);
    return isRequestedElsewhere;
  }

  #sendDigests(prefixes: readonly string[]): void {
    const shared = this.#ledger.shared();
    const digests = prefixes.map((prefix) => ({ prefix, digest: shared.digest(prefix) }));
    for (const some of batches(digests, MAX_PARTS)) this.#send({ kind: "compare", parts: some });
  }

  #compare({ parts: theirs }: Extract<Frame, { readonly kind: "compare" }>): void {
    const shared = this.#ledger.shared();
    // The peer has begun a full comparison, so events that were requested and never arrived may be
    // requested again.
    if (theirs.some(({ prefix }) => prefix === "")) this.#awaited.clear();
    const different = theirs.filter(
      ({ prefix, digest }) => !equalBytes(digest, shared.digest(prefix)),
    );
    this.#descend(
      different.map(({ prefix }) => prefix),
      false,
    );
  }

  /**
   * Descends into prefixes that differ: sends the hashes of the small ones, and the digests of the
   * 16 sub-prefixes of the large ones.
   */
  #descend(prefixes: readonly string[], isAnswer: boolean): void {
    const shared = this.#ledger.shared();
    const isLarge = (prefix: string): boolean => shared.size(prefix) > MAX_LISTED;
    const lists = prefixes
      .filter((prefix) => !isLarge(prefix))
      .map((prefix) => ({ prefix, hashes: packHashes(shared.below(prefix)) }));
    for (const some of batches(lists, MAX_PARTS, MAX_HASHES, countHashes)) {
      this.#send({ kind: "have", parts: some, isAnswer });
    }
    this.#sendDigests(
      prefixes.filter(isLarge).flatMap((prefix) => DIGITS.map((digit) => prefix + digit)),
    );
  }

  /**
   * Handles a peer's lists of hashes: requests the events that this replica lacks and, unless the
   * lists are an answer, replies for the prefixes where it may have more.
   */
  #compareLists({ parts: lists, isAnswer }: Extract<Frame, { readonly kind: "have" }>): void {
    const ledger = this.#ledger;
    const theirs = new Set(lists.flatMap(({ hashes }) => unpackHashes(hashes)));
    const missing = [...theirs].filter((hash) => ledger.lacks(hash) && !this.#awaited.has(hash));
    const asked = missing.filter((hash) => !this.#deferToOtherPeer(hash));
    if (this.#awaited.size > MAX_AWAITED) this.#awaited.clear();
    for (const hash of missing) this.#awaited.add(hash);
    for (const some of batches(asked, MAX_HASHES)) {
      this.#send({ kind: "want", hashes: packHashes(some) });
    }
    if (isAnswer) return;
    const shared = ledger.shared();
    const hasMore = ({ prefix }: { readonly prefix: string }): boolean =>
      shared.size(prefix) > MAX_LISTED || shared.below(prefix).some((hash) => !theirs.has(hash));
    this.#descend(
      lists.filter(hasMore).map(({ prefix }) => prefix),
      true,
    );
  }

  /**
   * Sends events to the peer.
   * @param sentTo ids of the devices that have the events or are being sent them, so that the peer
   * does not forward them there
   */
  #sendEvents(events: readonly SignedEvent[], sentTo: readonly string[]): void {
    for (const frame of eventFrames(events, sentTo)) this.#channel.send(frame);
  }

  /**
   * Sends the list of events that a closed session's snapshot covers. A list too long for one frame
   * is not sent, so the peer cannot compact that session.
   */
  #sendClosed(session: string): void {
    const leaves = this.#ledger.leavesWhenClosed(session)?.leaves;
    if (leaves === undefined || leaves.length > MAX_CLOSED_EVENTS) return;
    this.#send({ kind: "closed", session, leaves: packHashes(leaves) });
  }

  /**
   * Passes a peer's list of a closed session's events to the ledger, for its next compaction. A
   * list that does not match the account's snapshot is quarantined.
   */
  #learnClosed({ session, leaves }: Extract<Frame, { readonly kind: "closed" }>): void {
    const ledger = this.#ledger;
    if (ledger.state.closedRoot(session) === undefined) return;
    if (ledger.learnClosed({ session, leaves: unpackLeaves(leaves) })) return;
    ledger.refuse("BadFrame", `${this.#peer}: the account has closed ${session} with other events`);
  }
}

/** Caches the last encoded frames, so that events pushed to several peers are encoded once. */
let lastEncoded:
  | {
      readonly events: readonly SignedEvent[];
      readonly sentTo: readonly string[];
      readonly frames: readonly Uint8Array[];
    }
  | undefined;

function eventFrames(
  events: readonly SignedEvent[],
  sentTo: readonly string[],
): readonly Uint8Array[] {
  if (lastEncoded?.events === events && lastEncoded.sentTo === sentTo) return lastEncoded.frames;
  const all = events.map(({ bytes }) => bytes);
  const frames = batches(all, MAX_BATCH, MAX_BATCH_BYTES, ({ length }) => length).map((some) =>
    encodeFrame({ kind: "events", events: some, sentTo: sentTo.slice(0, MAX_SENT_TO) }),
  );
  // Several frames are an answer to one peer's request, and not worth keeping in memory.
  lastEncoded = frames.length === 1 ? { events, sentTo, frames } : undefined;
  return frames;
}

function countHashes({ hashes }: { readonly hashes: Uint8Array }): number {
  return hashes.length / HASH_BYTES;
}
