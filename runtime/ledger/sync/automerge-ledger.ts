/**
 * A ledger that can be saved as Automerge documents, one per session, and can exchange its events
 * as Automerge changes. Some members have no effect, and remain only for compatibility with earlier
 * releases.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AccountRoster } from "../../account/authority.ts";
import { savedDocument } from "../automerge/saved.ts";
import { DEVICE_ID, type SignedEvent, eventHash } from "../../event/envelope.ts";
import { HashTree } from "../hash-tree.ts";
import { MemoryLedger, type Peer, type WriteEvents } from "../memory.ts";
import { eventOfLeaf } from "../snapshot.ts";
import { documentOf, readDocument } from "./document.ts";

interface DocumentName {
  /** Hex id of the session. */
  readonly session: string;
  /**
   * Kept for compatibility. Always 0, as is `generation`, except in documents that format 0 saved.
   */
  readonly epoch: number;
  readonly generation: number;
}

interface SavedDocument {
  readonly name: DocumentName;
  readonly bytes: Uint8Array;
  /** Hex hashes of the document's events, in ascending order. */
  readonly carried: readonly string[];
}

/** A peer that receives events as Automerge changes, to pass to its `receiveChange`. */
interface ChangeListener {
  /** Device id. */
  readonly peer: string;
  /**
   * Called with each new event, as an Automerge change. `sentTo` has the ids of the devices that
   * have it or were sent it, including the sender.
   */
  change(name: DocumentName, change: Uint8Array, sentTo: readonly string[]): void;
  /** Never called, because every event travels in a change. The same holds for `advanced`. */
  event?(event: SignedEvent): void;
  advanced?(session: string): void;
}

interface AutomergeLedgerOptions {
  readonly roster: AccountRoster;
  /** Id of this device. */
  readonly device: string;
  /** Ignored. Each change has its own Automerge actor, so restarts need no counter. */
  readonly incarnation?: number;
  /** The result of an earlier `saveDocuments`. Their events pass admission, and are not passed to `store` again. */
  readonly documents?: readonly SavedDocument[];
  /** Stores admitted events. They count once it has returned; it may throw. */
  readonly store?: WriteEvents;
}

/**
 * A `MemoryLedger` that saves and loads Automerge documents. To replicate through a `Repo` of
 * automerge-repo, use `replicateWith` instead.
 * @tier advanced
 */
export class AutomergeLedger extends MemoryLedger {
  readonly #device: string;
  /** The documents that could not be read. They are saved again unchanged. */
  readonly #unread: SavedDocument[] = [];

  /** @throws ProtocolError `InvalidInput` for a malformed device id */
  constructor({ roster, device, documents = [], store }: AutomergeLedgerOptions) {
    super(roster, store);
    if (!DEVICE_ID.test(device)) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `${JSON.stringify(device)} is not a valid device id`,
        todo: "open the ledger as one of the account's devices",
        where: { device },
      });
    }
    this.#device = device;
    for (const document of documents) {
      const { events, damaged } = readDocument(document.bytes);
      for (const bytes of events) this.restore(bytes);
      if (damaged === 0) continue;
      this.#unread.push(document);
      this.refuse("Malformed", `the document of session ${document.name.session} cannot be read`);
    }
  }

  /** One document for each session, with the events that the ledger has now. */
  saveDocuments(): readonly SavedDocument[] {
    const documents = this.sessions().map((session) => {
      const events = this.events({ session });
      const carried = events.map(({ hash }) => hash).sort();
      return { name: nameOf(session), bytes: savedDocument(events) ?? documentOf(events), carried };
    });
    return [...documents, ...this.#unread];
  }

  /** Sends the peer each new event from now on. Returns a function that disconnects. */
  override connect(peer: Peer | ChangeListener): () => void {
    if ("send" in peer) return super.connect(peer);
    return super.connect({
      id: peer.peer,
      send: (events, sentTo) => {
        const all = [...new Set([this.#device, ...sentTo])];
        for (const event of events) peer.change(nameOf(event.session), documentOf([event]), all);
      },
    });
  }

  /**
   * Admits the events of one Automerge change. It needs no earlier change, since each event carries
   * its own signature.
   * @returns `"refused"` if part of the change is unreadable or an event is rejected, `"known"` if
   * no event is new, and otherwise `"applied"`. Never `"gap"` or `"older"`
   * @param sentTo ids of the peers that have the change
   * @throws ProtocolError `Storage` if the events cannot be stored
   */
  receiveChange(
    _name: DocumentName,
    change: Uint8Array,
    sentTo: readonly string[],
  ): "applied" | "known" | "gap" | "older" | "refused" {
    const { events, damaged } = readDocument(change);
    const fresh = events.filter((bytes) => this.lacks(eventHash(bytes)));
    this.receive(fresh, sentTo);
    if (damaged > 0) this.refuse("BadFrame", "a change cannot be read", change);
    if (damaged > 0 || fresh.some((bytes) => this.lacks(eventHash(bytes)))) return "refused";
    return fresh.length > 0 ? "applied" : "known";
  }

  /** @throws ProtocolError `Storage` if the event cannot be stored */
  receiveEvent(bytes: Uint8Array): void {
    this.receive([bytes], []);
  }

  /** Hash of the set of the session's events: equal on two replicas that hold the same ones. */
  digest(session: string): Uint8Array {
    const events = this.closed(session)?.leaves.map(eventOfLeaf) ?? this.events({ session });
    return new HashTree(events.map(({ hash }) => hash)).digest();
  }

  /** Names of the session's documents: always one. */
  documents(session: string): readonly DocumentName[] {
    return [nameOf(session)];
  }

  /** The generation of each of the session's documents. */
  generations(session: string): readonly number[] {
    return this.documents(session).map(({ generation }) => generation);
  }

  /**
   * Always returns `false`. Replication never has to abandon a session's document, because no peer
   * can corrupt it.
   */
  gaveUp(_session: string): boolean {
    return false;
  }

  /** Has no effect: a saved document always has all events of its session. */
  fill(_session: string): void {}
}

function nameOf(session: string): DocumentName {
  return { session, epoch: 0, generation: 0 };
}
