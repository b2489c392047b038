/**
 * A device's local copy of all its account's documents, as *parts* (chunks of Automerge changes),
 * with a record of which parts are *posted*, meaning that the relay has them. It is saved in a
 * file, the *journal*, so that documents survive a restart, a full quota or a lost relay.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { PartHistory } from "./history.ts";
import type { AddedPart, DocumentJournal, JournalRecord, Positions } from "./journal.ts";
import type { DocumentPart, Part } from "./part.ts";

/** The journal is rewritten when it exceeds twice the size of the documents by this many bytes. */
const JOURNAL_SLACK_BYTES = 256 * 1024;

export class DocumentLibrary {
  /**
   * Each document's history, by id. Change a history only through the library, which keeps running
   * totals so that no step has to visit every document.
   */
  readonly documents: Map<string, PartHistory> = new Map();
  /** True if records were missing from the middle of the journal when it was read. */
  readonly wasDamaged: boolean;
  /** The read positions in the relay's document logs, as last saved. */
  positions: Positions = { logs: {}, current: "" };
  readonly #journal: DocumentJournal;
  #unsavedParts: AddedPart[] = [];
  /** The ids of the documents whose posted heads may differ from those in the journal. */
  readonly #idsWithNewPostedHeads = new Set<string>();
  readonly #idsWithNewParts = new Set<string>();
  /** The ids of the documents that have changed since the last `compact`. */
  readonly #idsToCompact = new Set<string>();
  readonly #unsent = new Set<string>();
  #size = 0;
  #heldIdsCache: readonly string[] | undefined;

  constructor(journal: DocumentJournal) {
    const { records, isDamaged } = journal.read();
    this.#journal = journal;
    this.wasDamaged = isDamaged;
    for (const { added, posted, positions } of records) {
      for (const { from, document } of added)
        this.#update(document.id, (one) => one.add(document.part, from === "repo" && !isDamaged));
      // A lost journal record may have held document changes, so trust neither the read positions
      // nor which heads the relay has. The logs are then read again from their start.
      if (isDamaged) continue;
      for (const [id, heads] of Object.entries(posted))
        this.#update(id, (one) => one.setPosted(heads));
      this.positions = positions ?? this.positions;
    }
  }

  /** The total size of all documents, in bytes. */
  get size(): number {
    return this.#size;
  }

  /**
   * The ids of the documents that can be opened. The same array is returned until a document is
   * added or removed.
   */
  get held(): readonly string[] {
    return (this.#heldIdsCache ??= [...this.documents]
      .filter(([, { isHeld }]) => isHeld)
      .map(([id]) => id));
  }

  get postedSize(): number {
    return [...this.documents.values()].reduce((sum, one) => sum + one.size - one.unsentSize, 0);
  }

  /** True if some part has not been written to the journal yet. */
  get hasUnsaved(): boolean {
    return this.#unsavedParts.length > 0;
  }

  /** Returns the ids of the documents that have changes which the relay lacks. */
  unsent(): readonly string[] {
    return [...this.#unsent];
  }

  /**
   * Adds a part (a chunk of Automerge changes) to its document. Returns the part as stored, or
   * `undefined` if it was dropped.
   */
  add(document: DocumentPart, from: AddedPart["from"]): Part | undefined {
    if (!this.#update(document.id, (one) => one.add(document.part, from === "repo")))
      return undefined;
    this.#unsavedParts.push({ from, document });
    this.#idsWithNewParts.add(document.id);
    return document.part.isWhole ? this.#history(document.id).parts[0] : document.part;
  }

  /**
   * Holds a snapshot (one compressed part that replaces many) from the application's Automerge
   * `Repo`, until `compact` applies it.
   */
  offer({ id, part }: DocumentPart): void {
    this.#update(id, (one) => one.offer(part));
  }

  /**
   * Records that the relay's current log has this part (chunk of Automerge changes) of a document.
   */
  confirm({ id, part }: DocumentPart): void {
    this.#update(id, (one) => one.confirm(part));
    this.#idsWithNewPostedHeads.add(id);
  }

  /** Marks every part as not posted, because the relay's log is new or has lost messages. */
  forgetPosted(): void {
    for (const id of this.documents.keys()) {
      this.#update(id, (one) => one.setPosted([]));
      this.#idsWithNewPostedHeads.add(id);
    }
  }

  /** Returns the ids of the documents that have gained a part since the last call. */
  takeChanged(): readonly string[] {
    const changed = [...this.#idsWithNewParts];
    this.#idsWithNewParts.clear();
    return changed;
  }

  /** Replaces documents' chunks of changes by the snapshots that the `Repo` has made of them. */
  compact(): void {
    for (const id of this.#idsToCompact) {
      const part = this.#history(id).dueSnapshot();
      if (part !== undefined) this.add({ id, part }, "repo");
    }
    this.#idsToCompact.clear();
  }

  /**
   * Writes the new document parts and the read positions in the relay's logs to the journal file,
   * rewriting it if it has grown too large.
   * @param positions absent in the middle of an upload, where reading cannot resume
   * @throws ProtocolError `Storage`
   */
  save(positions: Positions | undefined): void {
    const { size } = this.#journal;
    if (size === undefined || size > 2 * this.size + JOURNAL_SLACK_BYTES) this.#rewrite(positions);
    else {
      const posted = this.#postedHeadsById(
        positions === undefined ? [] : this.#idsWithNewPostedHeads,
      );
      this.#journal.append({ added: this.#unsavedParts, posted, positions });
      if (positions !== undefined) this.#idsWithNewPostedHeads.clear();
    }
    this.#unsavedParts = [];
    this.positions = positions ?? this.positions;
  }

  /**
   * Replaces the journal with the library's current state. Without `positions`, it records nothing
   * as posted and every log as unread, so that a restart reads the relay again.
   */
  #rewrite(positions: Positions | undefined): void {
    const all = [...this.documents].map(([id, { parts, detached }]): JournalRecord => {
      const from = (origin: AddedPart["from"]) => (part: Part) => ({
        from: origin,
        document: { id, part },
      });
      // Label attached parts as `repo` whatever their source, so that loading appends them without
      // checking their base.
      return { added: [...parts.map(from("repo")), ...detached.map(from("relay"))], posted: {} };
    });
    const posted = this.#postedHeadsById(positions === undefined ? [] : this.documents.keys());
    const last = { added: [], posted, positions: positions ?? rewindPositions(this.positions) };
    this.#journal.replace([...all, last]);
    if (positions !== undefined) this.#idsWithNewPostedHeads.clear();
    else for (const id of this.documents.keys()) this.#idsWithNewPostedHeads.add(id);
  }

  #postedHeadsById(ids: Iterable<string>): JournalRecord["posted"] {
    return Object.fromEntries([...ids].map((id) => [id, this.#history(id).postedHeads]));
  }

  #update<Result>(id: string, change: (history: PartHistory) => Result): Result {
    const history = this.#history(id);
    const { totalSize, isHeld } = history;
    const result = change(history);
    this.#size += history.totalSize - totalSize;
    if (history.isHeld !== isHeld) this.#heldIdsCache = undefined;
    if (history.hasUnsent) this.#unsent.add(id);
    else this.#unsent.delete(id);
    this.#idsToCompact.add(id);
    return result;
  }

  #history(id: string): PartHistory {
    return getOrMake(this.documents, id, () => new PartHistory());
  }
}

/**
 * Returns the positions with each log reset to its start, keeping the fences (markers of a device's
 * removal) that were seen.
 */
export function rewindPositions({ logs, current }: Positions): Positions {
  const starts = Object.entries(logs).map(
    ([id, { fenced }]) => [id, { cursor: "", bytes: 0, fenced }] as const,
  );
  return { logs: Object.fromEntries(starts), current };
}
