/**
 * The sync peer that one `Repo` talks to. It answers from the device's library, which stores each
 * document as *parts* (opaque chunks of Automerge changes with their heads), and never opens a
 * document itself. Each of its messages claims the library's heads, so the `Repo` answers with
 * exactly the changes that the library lacks.
 */
import { joinBytes } from "../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { PartHistory } from "../../device/home/documents/history.ts";
import type { DocumentLibrary } from "../../device/home/documents/library.ts";
import { includesAll, partsUpTo } from "../../device/home/documents/part.ts";
import type { Part } from "../../device/home/documents/part.ts";
import type { PacedPort } from "./paced-port.ts";
import {
  countChanges,
  encodeSnapshotRequest,
  encodeSync,
  isSavedDocument,
} from "./sync-message.ts";
import type { SyncMessage } from "./sync-message.ts";

/** The state of the sync protocol with the `Repo`, for one document. */
interface Session {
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
   * The number of consecutive messages after which the `Repo` and the library were still out of
   * sync.
   */
  stalls: number;
  /**
   * True if the `Repo` could not reach the library's heads, which suggests that some device has
   * posted a damaged part. The peer then claims only the heads that the `Repo` has reported, so
   * that the exchange can end.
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
  readonly #library: DocumentLibrary;
  readonly #sessions = new Map<string, Session>();
  /**
   * The epoch at which the `Repo` requested each document that it does not have, by document id.
   */
  readonly #requests = new Map<string, number>();

  constructor(library: DocumentLibrary, port: PacedPort) {
    this.#library = library;
    this.port = port;
  }

  get documentCount(): number {
    return this.#sessions.size;
  }

  /** Returns true if the `Repo` has the document open, or has requested it. */
  hasOpened(id: string): boolean {
    return this.#sessions.has(id);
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
    const session = this.#syncState(id);
    if (message.heads.length === 0) {
      if (!this.#requests.has(id)) this.#requests.set(id, epoch);
      return;
    }
    this.#requests.delete(id);
    this.#store(id, session, message);
    const history = this.#library.documents.get(id);
    if (history?.isRemoved === true) return;
    if (history?.knows(message.heads) === true) {
      session.heads = message.heads;
      history.noteAncestors(session.asked.filter((hash) => message.shared.includes(hash)));
    }
    if (history !== undefined && isInSync(history, session, message)) {
      this.#handleInSync(id, history, session, message);
      return;
    }
    for (const part of partsUpTo(history?.parts ?? [], message.heads)) session.delivered.add(part);
    session.stalls += 1;
    if (session.stalls === RESEND_AT) session.delivered = new WeakSet();
    session.isDoubtful ||= session.stalls === SUSPECT_DAMAGE_AT;
    if (session.stalls < STOP_ANSWERING_AT) this.#send(id, session);
  }

  /** Answers a request by sending the document, or by reporting it as unavailable. */
  answer(id: string): void {
    const session = this.#syncState(id);
    const history = this.#library.documents.get(id);
    this.#requests.delete(id);
    session.heads = [];
    session.delivered = new WeakSet();
    session.stalls += 1;
    if (history?.isHeld === true && session.stalls < STOP_ANSWERING_AT) this.#send(id, session);
    else this.port.unavailable(id);
  }

  /** Sends the parts that the `Repo` lacks, which makes it open the document if it has not yet. */
  update(id: string): void {
    const session = this.#syncState(id);
    const history = this.#library.documents.get(id);
    if (history === undefined || history.isRemoved || this.#requests.has(id)) return;
    for (const part of partsUpTo(history.parts, session.heads)) session.delivered.add(part);
    if (undeliveredParts(history, session).length === 0) return;
    session.stalls = 0;
    this.#send(id, session);
  }

  /**
   * Finds out whether the `Repo` has these changes, by claiming them as heads. It answers with
   * those that it shares.
   */
  ask(id: string, changes: readonly string[]): void {
    const session = this.#syncState(id);
    session.asked = [...session.asked, ...changes];
    this.#send(id, session, changes);
  }

  /** Makes the `Repo` send its latest changes now, instead of after its usual delay. */
  poll(): void {
    for (const [id, session] of this.#sessions) {
      const isOpen = !this.#requests.has(id) && session.heads.length > 0;
      if (isOpen && this.#library.documents.get(id)?.isRemoved === false) this.#send(id, session);
    }
  }

  /** Adds the changes in a sync message to the library, as one part. */
  #store(id: string, session: Session, { heads, shared, chunks }: SyncMessage): void {
    const history = this.#library.documents.get(id);
    const isKnown = history?.knows(heads) === true;
    const isSnapshot = isSavedDocument(chunks[0]);
    if (chunks.length === 0 && !isKnown) return;
    // Build on the previous heads only if the message has changes. Without any, it may come from a
    // document that was reloaded in an older state.
    const before = chunks.length > 0 ? session.heads : [];
    const data = joinBytes(isKnown && !isSnapshot ? [] : chunks);
    const part = {
      heads,
      base: [...new Set([...shared, ...before])],
      isWhole: isSnapshot || (!isKnown && (history?.parts.length ?? 0) === 0),
      changes: countChanges(data),
      data,
    };
    if (chunks.length > 0) session.stalls = 0;
    if (isKnown && isSnapshot) return this.#library.offer({ id, part });
    const kept = this.#library.add({ id, part }, "repo");
    if (kept !== undefined) session.delivered.add(kept);
  }

  /**
   * Handles a message from a `Repo` that is in sync: acknowledges its changes, and requests a
   * snapshot if one is due.
   */
  #handleInSync(id: string, history: PartHistory, session: Session, message: SyncMessage): void {
    session.stalls = 0;
    if (!session.isDoubtful) for (const part of history.parts) session.delivered.add(part);
    const areHeadsAlreadySent = session.claimed === headsToClaim(history, session).join();
    const { needsSnapshot } = history;
    if (message.chunks.length > 0 || !areHeadsAlreadySent || needsSnapshot) this.#send(id, session);
    if (!needsSnapshot) return;
    history.noteSnapshotRequest();
    session.claimed = undefined;
    this.port.sync(id, encodeSnapshotRequest());
  }

  #send(id: string, session: Session, asked: readonly string[] = []): void {
    const history = this.#library.documents.get(id);
    const parts = history === undefined ? [] : undeliveredParts(history, session);
    const claim =
      history === undefined ? [] : [...new Set([...headsToClaim(history, session), ...asked])];
    for (const part of parts) session.delivered.add(part);
    session.claimed = claim.join();
    const chunks = parts.map(({ data }) => data).filter(({ length }) => length > 0);
    this.port.sync(id, encodeSync(claim, chunks));
  }

  #syncState(id: string): Session {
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

function undeliveredParts({ parts, detached }: PartHistory, session: Session): readonly Part[] {
  return [...parts, ...detached].filter((part) => !session.delivered.has(part));
}

function headsToClaim(history: PartHistory, session: Session): readonly string[] {
  return session.isDoubtful ? session.heads : history.heads;
}

function isInSync(history: PartHistory, session: Session, message: SyncMessage): boolean {
  const held = new Set([...message.heads, ...message.shared]);
  return history.knows(message.heads) && (session.isDoubtful || includesAll(held, history.heads));
}
