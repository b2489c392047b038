/** A device's copy of all documents of its account. It is what makes them outlast a restart, a full quota or a lost relay. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { PartHistory } from "./history.ts";
import type { AddedPart, DocumentJournal, JournalRecord, Positions } from "./journal.ts";
import type { DocumentPart, Part } from "./part.ts";

/** Replaced parts that the journal may hold beyond the size of the documents. */
const JOURNAL_SLACK_BYTES = 256 * 1024;

export class DocumentLibrary {
  /** Change a history's parts only through the library, which keeps totals so that no step visits every document. */
  readonly documents: Map<string, PartHistory> = new Map();
  /** Whether records were missing from the middle of the journal. */
  readonly wasDamaged: boolean;
  /** As last saved. */
  positions: Positions = { logs: {}, current: "" };
  readonly #journal: DocumentJournal;
  #added: AddedPart[] = [];
  /** Documents whose posted heads may differ from the journal's. */
  readonly #moved = new Set<string>();
  readonly #changed = new Set<string>();
  /** Documents that `compact` has not seen in their present state. */
  readonly #touched = new Set<string>();
  readonly #unsent = new Set<string>();
  #size = 0;
  #held: readonly string[] | undefined;

  constructor(journal: DocumentJournal) {
    const { records, isDamaged } = journal.read();
    this.#journal = journal;
    this.wasDamaged = isDamaged;
    for (const { added, posted, positions } of records) {
      for (const { from, document } of added)
        this.#update(document.id, (one) => one.add(document.part, from === "repo" && !isDamaged));
      if (isDamaged) continue;
      for (const [id, heads] of Object.entries(posted))
        this.#update(id, (one) => one.setPosted(heads));
      this.positions = positions ?? this.positions;
    }
  }

  /** The size of all documents. */
  get size(): number {
    return this.#size;
  }

  /** The ids of the documents that can be opened. It is the same array until one comes or goes. */
  get held(): readonly string[] {
    return (this.#held ??= [...this.documents]
      .filter(([, { isHeld }]) => isHeld)
      .map(([id]) => id));
  }

  get postedSize(): number {
    return [...this.documents.values()].reduce((sum, one) => sum + one.size - one.unsentSize, 0);
  }

  /** Whether the journal lacks a part. */
  get hasUnsaved(): boolean {
    return this.#added.length > 0;
  }

  unsent(): readonly string[] {
    return [...this.#unsent];
  }

  /** Returns the part as it was kept, if it was. */
  add(document: DocumentPart, from: AddedPart["from"]): Part | undefined {
    if (!this.#update(document.id, (one) => one.add(document.part, from === "repo")))
      return undefined;
    this.#added.push({ from, document });
    this.#changed.add(document.id);
    return document.part.isWhole ? this.#history(document.id).parts[0] : document.part;
  }

  /** Keeps a snapshot of known heads for `compact`. */
  offer({ id, part }: DocumentPart): void {
    this.#update(id, (one) => one.offer(part));
  }

  /** Notes that the relay's current log has the part. */
  confirm({ id, part }: DocumentPart): void {
    this.#update(id, (one) => one.confirm(part));
    this.#moved.add(id);
  }

  /** For a log that has lost messages, or a new one. */
  forgetPosted(): void {
    for (const id of this.documents.keys()) {
      this.#update(id, (one) => one.setPosted([]));
      this.#moved.add(id);
    }
  }

  /** The ids of the documents that have got a part since the last call. */
  takeChanged(): readonly string[] {
    const changed = [...this.#changed];
    this.#changed.clear();
    return changed;
  }

  /** Replaces parts by the snapshots that the `Repo` has made of them. */
  compact(): void {
    for (const id of this.#touched) {
      const part = this.#history(id).dueSnapshot();
      if (part !== undefined) this.add({ id, part }, "repo");
    }
    this.#touched.clear();
  }

  /**
   * @param positions absent in the middle of an upload, where reading cannot resume
   * @throws ProtocolError `Storage`
   */
  save(positions: Positions | undefined): void {
    const { size } = this.#journal;
    if (size === undefined || size > 2 * this.size + JOURNAL_SLACK_BYTES) this.#rewrite(positions);
    else {
      const posted = this.#posted(positions === undefined ? [] : this.#moved);
      this.#journal.append({ added: this.#added, posted, positions });
      if (positions !== undefined) this.#moved.clear();
    }
    this.#added = [];
    this.positions = positions ?? this.positions;
  }

  #rewrite(positions: Positions | undefined): void {
    const all = [...this.documents].map(([id, { parts, detached }]): JournalRecord => {
      const from = (origin: AddedPart["from"]) => (part: Part) => ({
        from: origin,
        document: { id, part },
      });
      return { added: [...parts.map(from("repo")), ...detached.map(from("relay"))], posted: {} };
    });
    const posted = this.#posted(positions === undefined ? [] : this.documents.keys());
    const last = { added: [], posted, positions: positions ?? rewound(this.positions) };
    this.#journal.replace([...all, last]);
    if (positions !== undefined) this.#moved.clear();
    else for (const id of this.documents.keys()) this.#moved.add(id);
  }

  #posted(ids: Iterable<string>): JournalRecord["posted"] {
    return Object.fromEntries([...ids].map((id) => [id, this.#history(id).postedHeads]));
  }

  #update<Result>(id: string, change: (history: PartHistory) => Result): Result {
    const history = this.#history(id);
    const { totalSize, isHeld } = history;
    const result = change(history);
    this.#size += history.totalSize - totalSize;
    if (history.isHeld !== isHeld) this.#held = undefined;
    if (history.hasUnsent) this.#unsent.add(id);
    else this.#unsent.delete(id);
    this.#touched.add(id);
    return result;
  }

  #history(id: string): PartHistory {
    return getOrMake(this.documents, id, () => new PartHistory());
  }
}

/** The start of each log. */
export function rewound({ logs, current }: Positions): Positions {
  const starts = Object.entries(logs).map(
    ([id, { fenced }]) => [id, { cursor: "", bytes: 0, fenced }] as const,
  );
  return { logs: Object.fromEntries(starts), current };
}
