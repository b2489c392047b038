/** A device's copy of all documents of its account. It is what makes them outlast a restart, a full quota or a lost relay. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { PartHistory } from "./history.ts";
import type { AddedPart, DocumentJournal, JournalRecord, Positions } from "./journal.ts";
import { sizeOf } from "./part.ts";
import type { DocumentPart, Part } from "./part.ts";

/** Replaced parts that the journal may hold beyond the size of the documents. */
const JOURNAL_SLACK_BYTES = 256 * 1024;

export class DocumentLibrary {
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

  constructor(journal: DocumentJournal) {
    const { records, isDamaged } = journal.read();
    [this.#journal, this.wasDamaged] = [journal, isDamaged];
    for (const { added, posted, positions } of records) {
      for (const { from, document } of added)
        this.#history(document.id).add(document.part, from === "repo" && !isDamaged);
      if (isDamaged) continue;
      for (const [id, heads] of Object.entries(posted)) this.#history(id).setPosted(heads);
      this.positions = positions ?? this.positions;
    }
  }

  /** The size of all documents. */
  get size(): number {
    return [...this.documents.values()].reduce(
      (sum, { size, detached }) => sum + size + sizeOf(detached),
      0,
    );
  }

  get postedSize(): number {
    return [...this.documents.values()].reduce((sum, one) => sum + one.size - one.unsentSize, 0);
  }

  /** Whether the journal lacks a part. */
  get hasUnsaved(): boolean {
    return this.#added.length > 0;
  }

  unsent(): readonly string[] {
    return [...this.documents].filter(([, { hasUnsent }]) => hasUnsent).map(([id]) => id);
  }

  /** Returns the part as it was kept, if it was. */
  add(document: DocumentPart, from: AddedPart["from"]): Part | undefined {
    const history = this.#history(document.id);
    if (!history.add(document.part, from === "repo")) return undefined;
    this.#added.push({ from, document });
    this.#changed.add(document.id);
    return document.part.isWhole ? history.parts[0] : document.part;
  }

  /** Notes that the relay's current log has the part. */
  confirm({ id, part }: DocumentPart): void {
    this.#history(id).confirm(part);
    this.#moved.add(id);
  }

  /** For a log that has lost messages, or a new one. */
  forgetPosted(): void {
    for (const [id, history] of this.documents) {
      history.setPosted([]);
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
    for (const [id, history] of this.documents) {
      const part = history.dueSnapshot();
      if (part !== undefined) this.add({ id, part }, "repo");
    }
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
