/**
 * Keeps two replicas equal over one channel. New events are passed on as they come; what is lost on the
 * way is found by comparing the two sets, from the digest of the whole to lists of hashes where they
 * differ. No message depends on an earlier one, so that none can be lost or doubled for good.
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

/** @tier advanced */
export interface ReplicatorOptions {
  /** Repeats the comparison, which is what finds events that were lost on the way. */
  readonly every?: {
    readonly time: TimeSource;
    readonly epochs: number;
    /** Asked before each repetition. Return false to skip it, as when the two sets are known to be equal. */
    readonly isDue?: () => boolean;
  };
}

/** @tier advanced */
export interface Replicator {
  /** Compares all events with the peer's; each side sends what the other lacks. */
  reconcile(): void;
  /** Stops. The channel stays open. */
  close(): void;
}

/**
 * Replicates the ledger over the channel until closed. Each end runs one; whatever comes in, it
 * does not throw: frames that cannot be used are dropped and listed by the ledger's `quarantined`.
 *
 * @param peer device id of the peer, as the transport authenticated it
 * @throws ProtocolError `InvalidInput` for a name that is no device id, or an interval below 1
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

/** What one frame takes of events, so that the receiver is not busy for long. */
const MAX_BATCH = 128;
const MAX_BATCH_BYTES = 256 * 1024;

/** So many are remembered as asked for: a peer can speak of any number. */
const MAX_WANTED = 1 << 16;

/** A replica that has asked for more events than this is catching up. */
const CATCHING_UP = 256;

/** What a peer was asked for since the sets were last compared from the top. */
interface Requests {
  readonly peer: string;
  readonly wanted: ReadonlySet<string>;
}

/**
 * The requests of each ledger's replicators that repeat their comparison, and so can leave work to a later round. A
 * value that referred to its ledger would keep it alive until the next full garbage collection.
 */
const repeating = new WeakMap<MemoryLedger, Set<Requests>>();

class PeerReplicator implements Replicator {
  readonly #ledger: MemoryLedger;
  readonly #channel: Channel;
  readonly #peer: string;
  readonly #wanted = new Set<string>();
  /** Events that were left to another peer once, and will not be again. */
  readonly #deferred = new Set<string>();
  readonly #group: Set<Requests>;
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
    const requests = { peer, wanted: this.#wanted };
    this.#group =
      every === undefined ? new Set() : getOrMake(repeating, ledger, () => new Set()).add(requests);
    this.#stops = [
      () => this.#group.delete(requests),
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
    this.#wanted.clear();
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
      this.#answer(reading.frame);
    } catch (error) {
      // What is not stored is not here, and is asked for again when the sets are compared.
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
      this.#ledger.refuse("NotStored", error.message);
    }
  }

  #answer(frame: Frame): void {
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
        return this.#take(frame);
      case "unclosed":
        for (const session of new Set(frame.sessions)) this.#sendClosed(session);
        return;
      case "closed":
        return this.#learnClosed(frame);
    }
  }

  /** History that a new device downloads is not pushed to its other peers, who almost always have it. */
  #take({ events, sentTo }: Extract<Frame, { readonly kind: "events" }>): void {
    const isHistory = sentTo.length === 0 && this.#wanted.size > CATCHING_UP;
    const skipped = isHistory ? [...this.#group].map(({ peer }) => peer) : [];
    this.#ledger.receive(events, [this.#peer, ...sentTo, ...skipped]);
  }

  #leavesToOther(hash: string): boolean {
    if (this.#deferred.delete(hash) || this.#deferred.size >= MAX_WANTED) return false;
    const isComing = [...this.#group].some(
      ({ wanted }) => wanted.size > CATCHING_UP && wanted.has(hash),
    );
    if (isComing) this.#deferred.add(hash);
    return isComing;
  }

  #sendDigests(prefixes: readonly string[]): void {
    const shared = this.#ledger.shared();
    const digests = prefixes.map((prefix) => ({ prefix, digest: shared.digest(prefix) }));
    for (const some of batches(digests, MAX_PARTS)) this.#send({ kind: "compare", parts: some });
  }

  #compare({ parts: theirs }: Extract<Frame, { readonly kind: "compare" }>): void {
    const shared = this.#ledger.shared();
    // It compares from the top: what was asked for before, and has not come, is to be asked for again.
    if (theirs.some(({ prefix }) => prefix === "")) this.#wanted.clear();
    const different = theirs.filter(
      ({ prefix, digest }) => !equalBytes(digest, shared.digest(prefix)),
    );
    this.#goInto(
      different.map(({ prefix }) => prefix),
      false,
    );
  }

  /** Lists what is here of these parts, or has their parts compared. */
  #goInto(prefixes: readonly string[], isAnswer: boolean): void {
    const shared = this.#ledger.shared();
    const isLarge = (prefix: string): boolean => shared.size(prefix) > MAX_LISTED;
    const lists = prefixes
      .filter((prefix) => !isLarge(prefix))
      .map((prefix) => ({ prefix, hashes: packHashes(shared.below(prefix)) }));
    for (const some of batches(lists, MAX_PARTS, MAX_HASHES, countOf)) {
      this.#send({ kind: "have", parts: some, isAnswer });
    }
    this.#sendDigests(
      prefixes.filter(isLarge).flatMap((prefix) => DIGITS.map((digit) => prefix + digit)),
    );
  }

  #compareLists({ parts: lists, isAnswer }: Extract<Frame, { readonly kind: "have" }>): void {
    const ledger = this.#ledger;
    const theirs = new Set(lists.flatMap(({ hashes }) => unpackHashes(hashes)));
    const missing = [...theirs].filter((hash) => ledger.lacks(hash) && !this.#wanted.has(hash));
    const asked = missing.filter((hash) => !this.#leavesToOther(hash));
    if (this.#wanted.size > MAX_WANTED) this.#wanted.clear();
    for (const hash of missing) this.#wanted.add(hash);
    for (const some of batches(asked, MAX_HASHES)) {
      this.#send({ kind: "want", hashes: packHashes(some) });
    }
    if (isAnswer) return;
    const shared = ledger.shared();
    const hasMore = ({ prefix }: { readonly prefix: string }): boolean =>
      shared.size(prefix) > MAX_LISTED || shared.below(prefix).some((hash) => !theirs.has(hash));
    this.#goInto(
      lists.filter(hasMore).map(({ prefix }) => prefix),
      true,
    );
  }

  #sendEvents(events: readonly SignedEvent[], sentTo: readonly string[]): void {
    for (const frame of eventFrames(events, sentTo)) this.#channel.send(frame);
  }

  /** A list that fits no frame is not sent: the peer's `unclosed` goes on to name the session. */
  #sendClosed(session: string): void {
    const leaves = this.#ledger.leavesWhenClosed(session)?.leaves;
    if (leaves === undefined || leaves.length > MAX_CLOSED_EVENTS) return;
    this.#send({ kind: "closed", session, leaves: packHashes(leaves) });
  }

  /** The next compaction goes by it. */
  #learnClosed({ session, leaves }: Extract<Frame, { readonly kind: "closed" }>): void {
    const ledger = this.#ledger;
    if (ledger.state.closedRoot(session) === undefined) return;
    if (ledger.learnClosed({ session, leaves: unpackLeaves(leaves) })) return;
    ledger.refuse("BadFrame", `${this.#peer}: the account has closed ${session} with other events`);
  }
}

/** What goes to all peers alike is encoded once. */
let encoded:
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
  if (encoded?.events === events && encoded.sentTo === sentTo) return encoded.frames;
  const all = events.map(({ bytes }) => bytes);
  const frames = batches(all, MAX_BATCH, MAX_BATCH_BYTES, ({ length }) => length).map((some) =>
    encodeFrame({ kind: "events", events: some, sentTo: sentTo.slice(0, MAX_SENT_TO) }),
  );
  // A long list is an answer to one peer, and is not to stay in memory.
  encoded = frames.length === 1 ? { events, sentTo, frames } : undefined;
  return frames;
}

function countOf({ hashes }: { readonly hashes: Uint8Array }): number {
  return hashes.length / HASH_BYTES;
}
