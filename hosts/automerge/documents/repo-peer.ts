/**
 * The sync peer that one automerge-repo `Repo` talks to. It answers from the *library*, the
 * device's own copy of the account's documents, and never opens a document itself. The library
 * stores a document as a `PartHistory` of *parts*: opaque chunks of Automerge changes, each with
 * its heads and the hashes that it builds on (`base`). Each message of this peer gives the
 * library's heads as its own, so the `Repo` answers with exactly the changes that the library
 * lacks.
 */
import { joinBytes } from "../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { PartHistory } from "../../device/documents/history.ts";
import type { DocumentLibrary } from "../../device/documents/library.ts";
import { includesAll, partsUpTo } from "../../device/documents/part.ts";
import type { Part } from "../../device/documents/part.ts";
import type { Handover } from "./handover.ts";
import type { PacedPort } from "./paced-port.ts";
import {
  PROBE,
  countChanges,
  encodeProbe,
  encodeSnapshotRequest,
  encodeSync,
  isSavedDocument,
} from "./sync-message.ts";
import type { SyncMessage } from "./sync-message.ts";

/** The state of the sync protocol with the `Repo`, for one document. */
interface SyncState {
  /** The document parts that the `Repo` has, or has been sent. */
  delivered: WeakSet<Part>;
  /** The latest heads reported by the `Repo` that the library also has. */
  heads: readonly string[];
  /** The heads in the last message sent to the `Repo`, joined by commas. */
  claimed: string | undefined;
  /**
   * Hashes of the changes that the `Repo` was asked about. They may be inside a snapshot (a whole
   * saved document), which only Automerge can read.
   */
  asked: readonly string[];
  /**
   * The number of consecutive messages after which the `Repo` was still out of sync with the
   * device's own copy of the document.
   */
  stalls: number;
  /**
   * True if the `Repo` could not reach the heads of the device's own copy, which suggests that some
   * device has posted damaged changes. The peer then claims only the heads that the `Repo` has
   * reported, so that the exchange can end.
   */
  isDoubtful: boolean;
}

/**
 * The numbers of consecutive out-of-sync messages at which to resend all parts, to suspect a
 * damaged part, and to stop answering. A few such messages are normal because messages cross. More
 * mean that the `Repo` has dropped the document.
 */
const RESEND_AT = 3;
const SUSPECT_DAMAGE_AT = 6;
const STOP_ANSWERING_AT = 9;

export class RepoPeer {
  readonly port: PacedPort;
  readonly handover: Handover;
  isClosed = false;
  readonly #library: DocumentLibrary;
  readonly #sessions = new Map<string, SyncState>();
  /**
   * The epoch at which the `Repo` requested each document that it does not have, by document id.
   */
  readonly #requests = new Map<string, number>();

  constructor(library: DocumentLibrary, port: PacedPort, handover: Handover) {
    this.#library = library;
    this.port = port;
    this.handover = handover;
  }

  close(): void {
    this.isClosed = true;
    this.port.close();
  }

  /** Returns true if the `Repo` has the document open, or has requested it. */
  hasOpened(id: string): boolean {
    return this.#sessions.has(id);
  }

  isRequesting(id: string): boolean {
    return this.#requests.has(id);
  }

  isRemoved(id: string): boolean {
    return this.#library.documents.get(id)?.isRemoved === true;
  }

  /** Returns the documents that the `Repo` is waiting for, each with the epoch of its request. */
  requests(): readonly (readonly [id: string, epoch: number])[] {
    return [...this.#requests];
  }

  /**
   * Handles a sync message from the `Repo`: stores its changes, and sends the parts that it lacks.
   * A message without heads is a request for the document, which waits for `answer`.
   */
  receive(id: string, message: SyncMessage, epoch: number): void {
    const state = this.#syncState(id);
    if (message.heads.length === 0) {
      if (!this.#requests.has(id)) this.#requests.set(id, epoch);
      this.#noteMessage(id, state, message);
      return;
    }
    this.#requests.delete(id);
    this.#store(id, state, message);
    const history = this.#library.documents.get(id);
    this.#noteMessage(id, state, message);
    if (history?.isRemoved === true) return;
    if (history?.knows(message.heads) === true) {
      state.heads = message.heads;
      history.noteAncestors(state.asked.filter((hash) => message.shared.includes(hash)));
      // The answer to a probe is no stall if the library's heads are already on their way.
      const isClaimed = state.claimed === headsToClaim(history, state).join();
      if (isClaimed && message.needs.includes(PROBE) && !isInSync(history, state, message)) return;
    }
    if (history !== undefined && isInSync(history, state, message)) {
      this.#handleInSync(id, history, state, message);
      return;
    }
    for (const part of partsUpTo(history?.parts ?? [], message.heads)) state.delivered.add(part);
    state.stalls += 1;
    if (state.stalls === RESEND_AT) state.delivered = new WeakSet();
    state.isDoubtful ||= state.stalls === SUSPECT_DAMAGE_AT;
    if (state.stalls < STOP_ANSWERING_AT) this.#send(id, state);
  }

  /**
   * Answers a request by sending the whole document, or by reporting it as unavailable. A `Repo`
   * that requests a document has none of it, whatever was sent before.
   */
  answer(id: string): void {
    const state = this.#syncState(id);
    const history = this.#library.documents.get(id);
    this.#requests.delete(id);
    state.heads = [];
    state.delivered = new WeakSet();
    state.stalls += 1;
    if (history?.isHeld === true && state.stalls < STOP_ANSWERING_AT) this.#send(id, state);
    else this.port.unavailable(id);
  }

  /**
   * Sends the document's changes that the `Repo` lacks, which makes it open the document if it has
   * not yet.
   */
  update(id: string): void {
    const state = this.#syncState(id);
    const history = this.#library.documents.get(id);
    if (history === undefined || history.isRemoved || this.#requests.has(id)) return;
    for (const part of partsUpTo(history.parts, state.heads)) state.delivered.add(part);
    if (undeliveredParts(history, state).length === 0) return;
    state.stalls = 0;
    this.handover.beforePush(this, id);
    this.#send(id, state);
  }

  /**
   * Finds out whether the `Repo` has these changes, by claiming them as heads. The `Repo` answers
   * with those that it shares.
   */
  ask(id: string, changes: readonly string[]): void {
    const state = this.#syncState(id);
    state.asked = [...state.asked, ...changes];
    this.handover.beforePush(this, id);
    this.#send(id, state, changes);
  }

  requestChanges(id: string): void {
    // A delayed message asks for them too, and a second one would end its delay.
    if (!this.isClosed && !this.port.isDelayed(id)) this.#send(id, this.#syncState(id));
  }

  probe(id: string): void {
    if (this.isRemoved(id)) return this.handover.forget(id);
    // Only a `Repo` that has dropped the requested document replies to this.
    if (this.isRequesting(id)) this.port.sync(id, encodeSync([], []));
    this.port.sync(id, encodeProbe());
  }

  #noteMessage(id: string, state: SyncState, message: SyncMessage): void {
    const history = this.#library.documents.get(id);
    if (history?.isRemoved === true) return this.handover.forget(id);
    const isReloaded = this.handover.receive(id, message, history?.knows(message.heads) === true);
    // The `Repo` has forgotten which heads this peer has claimed.
    if (isReloaded) state.claimed = undefined;
  }

  /**
   * Adds the changes in a sync message to the device's own copy of the document, as one part (chunk
   * of history).
   */
  #store(id: string, state: SyncState, { heads, shared, chunks }: SyncMessage): void {
    const history = this.#library.documents.get(id);
    const isKnown = history?.knows(heads) === true;
    const isSnapshot = isSavedDocument(chunks[0]);
    if (chunks.length === 0 && !isKnown) return;
    // A message with changes builds on the heads that the `Repo` reported before. A message without
    // any may come from a document that was reloaded in an older state, so those heads need not be
    // its ancestors.
    const before = chunks.length > 0 ? state.heads : [];
    // Changes that the library has are not stored again. An empty part still records that `base`
    // precedes `heads`.
    const data = joinBytes(isKnown && !isSnapshot ? [] : chunks);
    const part = {
      heads,
      base: [...new Set([...shared, ...before])],
      isWhole: isSnapshot || (!isKnown && (history?.parts.length ?? 0) === 0),
      changes: countChanges(data),
      data,
    };
    if (chunks.length > 0) state.stalls = 0;
    // The snapshot has no new changes. The library holds it until it next compacts its parts.
    if (isKnown && isSnapshot) return this.#library.offer({ id, part });
    const kept = this.#library.add({ id, part }, "repo");
    if (kept !== undefined) state.delivered.add(kept);
  }

  /**
   * Handles a message from a `Repo` that is in sync: acknowledges its changes, and requests a
   * snapshot if one is due.
   */
  #handleInSync(id: string, history: PartHistory, state: SyncState, message: SyncMessage): void {
    state.stalls = 0;
    if (!state.isDoubtful) for (const part of history.parts) state.delivered.add(part);
    const areHeadsAlreadySent = state.claimed === headsToClaim(history, state).join();
    const { needsSnapshot } = history;
    if (message.chunks.length > 0 || !areHeadsAlreadySent || needsSnapshot) this.#send(id, state);
    if (!needsSnapshot) return;
    history.noteSnapshotRequest();
    state.claimed = undefined;
    this.port.sync(id, encodeSnapshotRequest());
  }

  /**
   * Sends the `Repo` the document changes that it may lack, and reports the hashes `asked` as heads
   * in addition to this peer's own.
   */
  #send(id: string, state: SyncState, asked: readonly string[] = []): void {
    const history = this.#library.documents.get(id);
    const parts = history === undefined ? [] : undeliveredParts(history, state);
    const claim =
      history === undefined ? [] : [...new Set([...headsToClaim(history, state), ...asked])];
    for (const part of parts) state.delivered.add(part);
    state.claimed = claim.join();
    const chunks = parts.map(({ data }) => data).filter(({ length }) => length > 0);
    this.port.sync(id, encodeSync(claim, chunks));
  }

  #syncState(id: string): SyncState {
    return getOrMake(this.#sessions, id, () => ({
      delivered: new WeakSet(),
      heads: [],
      claimed: undefined,
      asked: [],
      stalls: 0,
      isDoubtful: false,
    }));
  }
}

/**
 * Returns the parts that the `Repo` may lack. They include the `detached` ones, whose base the
 * library cannot find but the `Repo` may have.
 */
function undeliveredParts({ parts, detached }: PartHistory, state: SyncState): readonly Part[] {
  return [...parts, ...detached].filter((part) => !state.delivered.has(part));
}

function headsToClaim(history: PartHistory, state: SyncState): readonly string[] {
  return state.isDoubtful ? state.heads : history.heads;
}

/**
 * Returns true if the library has the `Repo`'s heads, and the `Repo` has the library's. The second
 * test is skipped once a damaged part is suspected.
 */
function isInSync(history: PartHistory, state: SyncState, message: SyncMessage): boolean {
  const held = new Set([...message.heads, ...message.shared]);
  return history.knows(message.heads) && (state.isDoubtful || includesAll(held, history.heads));
}
