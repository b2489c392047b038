/** The parts of one document that this device has, and which of them the relay has. */
import { joinBytes } from "../../../../runtime/crypto/hash.ts";
import { advance, headsOf, includesAll, isTombstone, partsUpTo, sizeOf } from "./part.ts";
import type { Part } from "./part.ts";

/** Automerge keeps all history, so a snapshot gains little over a few changes, or over large ones. */
const MIN_CHANGES = 64;
const MAX_MEAN_CHANGE_BYTES = 32 * 1024;
const MIN_BYTES = 16 * 1024;
const MAX_PARTS = 1000;
/** Heads from just before a snapshot, on which a concurrent change may be based. */
const RECENT_HASHES = 16;
const MAX_UNCONFIRMED = 256;

export class PartHistory {
  /** Each follows the parts that it needs. */
  parts: Part[] = [];
  /** Parts whose base is missing, or is hidden inside a snapshot. Only Automerge can tell which. */
  detached: Part[] = [];
  size = 0;
  #heads = new Set<string>();
  #known = new Set<string>();
  #changes = 0;
  readonly #posted = new Set<Part>();
  /** Changes that the relay has with all their ancestors. */
  #atRelay = new Set<string>();
  /** Read from the relay before their base. */
  #unconfirmed: Part[] = [];
  #snapshot: Part | undefined;
  #changesAtRequest = 0;

  get heads(): readonly string[] {
    return [...this.#heads];
  }

  get isRemoved(): boolean {
    return isTombstone(this.parts[0]);
  }

  /** Whether there is a document to open. */
  get isHeld(): boolean {
    return this.parts.length > 0 && !this.isRemoved;
  }

  /** With the detached parts. */
  get totalSize(): number {
    return this.size + sizeOf(this.detached);
  }

  get hasUnsent(): boolean {
    return this.#posted.size < this.parts.length;
  }

  get postedHeads(): readonly string[] {
    return this.hasUnsent ? headsOf(this.parts.filter((one) => this.#posted.has(one))) : this.heads;
  }

  get unsentSize(): number {
    return sizeOf(this.parts.filter((part) => !this.#posted.has(part)));
  }

  /** Whether the relay has these changes, which the history has. */
  hasPosted(changes: readonly string[]): boolean {
    return !this.hasUnsent || includesAll(this.#atRelay, changes);
  }

  knows(changes: readonly string[]): boolean {
    return includesAll(this.#known, changes);
  }

  /** Notes changes that the `Repo` has found inside a snapshot. */
  noteAncestors(changes: readonly string[]): void {
    for (const hash of changes) this.#known.add(hash);
  }

  /**
   * Returns whether the part was kept.
   *
   * @param isLocal it comes from the `Repo`, which has been told what this history has
   */
  add(part: Part, isLocal: boolean): boolean {
    if (this.isRemoved) return false;
    const isKnown = this.knows(part.heads);
    if (part.isWhole) {
      const covered = isTombstone(part) ? this.parts : this.#coveredBy(part);
      if (isKnown && !isLocal && sizeOf(covered) <= sizeOf([part])) return false;
      this.#replace(covered, part);
    } else if (isKnown && !this.#shortensHeads(part)) return false;
    else if (isLocal || this.knows(part.base)) this.#append(part);
    else if (this.detached.some(({ heads }) => heads.join() === part.heads.join())) return false;
    else this.detached.push(part);
    this.#attach();
    this.#confirmWaiting();
    return true;
  }

  /** Notes that the relay's current log has this part. */
  confirm(part: Part): void {
    this.#unconfirmed = [...this.#unconfirmed.slice(-MAX_UNCONFIRMED), part];
    this.#confirmWaiting();
  }

  /** Replaces the knowledge of what the relay has. */
  setPosted(heads: readonly string[]): void {
    this.#posted.clear();
    this.#atRelay = new Set(heads);
    this.#unconfirmed = [];
    this.#markPosted();
  }

  /** What the relay lacks, as one part. */
  unsent(): Part {
    if (this.#posted.size === 0) return this.whole();
    const parts = this.parts.filter((part) => !this.#posted.has(part));
    return { ...merged(parts), heads: this.heads, base: this.postedHeads, isWhole: false };
  }

  whole(): Part {
    const { parts, heads } = this;
    return { ...merged(parts), heads, base: recentHashes(parts, heads), isWhole: true };
  }

  /** Whether enough changes have accumulated. An unanswered request is repeated only after as many again. */
  get needsSnapshot(): boolean {
    if (this.#snapshot !== undefined || this.#changes < 2 * this.#changesAtRequest + MIN_CHANGES)
      return false;
    const saved = sizeOf(this.parts.slice(0, 1).filter(({ changes }) => changes === 0));
    const added = this.size - saved;
    const mayShrink = added < this.#changes * MAX_MEAN_CHANGE_BYTES || this.#hasCopies();
    return (mayShrink && added >= Math.max(saved, MIN_BYTES)) || this.parts.length >= MAX_PARTS;
  }

  noteSnapshotRequest(): void {
    this.#changesAtRequest = this.#changes;
  }

  /** Keeps a snapshot of known heads until `dueSnapshot` returns it. */
  offer(snapshot: Part): void {
    this.#snapshot = snapshot;
  }

  /** A snapshot waits while it would turn a small upload into a large one. */
  dueSnapshot(): Part | undefined {
    const snapshot = this.#snapshot;
    // Without a snapshot, as from Automerge 2, joining the parts at least bounds the cost of an edit.
    if (snapshot === undefined)
      return this.parts.length >= 2 * MAX_PARTS && !this.hasUnsent ? this.whole() : undefined;
    const unsent = this.#coveredBy(snapshot).filter((part) => !this.#posted.has(part));
    if (unsent.length > 0 && sizeOf(unsent) < snapshot.data.length) return undefined;
    this.#snapshot = undefined;
    return snapshot;
  }

  #hasCopies(): boolean {
    return this.parts.slice(1).some(({ isWhole }) => isWhole);
  }

  #coveredBy({ heads, base }: Part): readonly Part[] {
    return partsUpTo(this.parts, [...heads, ...base]);
  }

  /** A part without data only says that some of the heads are ancestors of others. */
  #shortensHeads({ heads, base, data }: Part): boolean {
    return data.length === 0 && base.some((hash) => this.#heads.has(hash) && !heads.includes(hash));
  }

  #append(part: Part): void {
    this.parts.push(part);
    this.size += sizeOf([part]);
    // A second copy of the whole document is worth a snapshot too.
    this.#changes += part.changes + (part.isWhole && this.parts.length > 1 ? MIN_CHANGES : 0);
    advance(this.#heads, part);
    for (const hash of [...part.heads, ...part.base]) this.#known.add(hash);
    if (includesAll(this.#atRelay, part.heads)) this.#markPosted();
  }

  #replace(covered: readonly Part[], whole: Part): void {
    const gone = new Set(covered);
    const rest = this.parts.filter((part) => !gone.has(part));
    const atRelay = this.#atRelay;
    // Others go on from what the relay has, however far this device has gone offline.
    const anchors = covered
      .filter((part) => !this.#posted.has(part))
      .flatMap((part) =>
        part.base.filter((hash) => atRelay.has(hash) && !whole.heads.includes(hash)),
      );
    const recent = recentHashes([...covered, whole], whole.heads);
    const base = [...new Set([...anchors.slice(0, RECENT_HASHES), ...recent])];
    this.parts = [];
    this.size = 0;
    this.#changes = 0;
    this.#changesAtRequest = 0;
    this.#heads = new Set();
    this.#known = new Set();
    this.#atRelay = new Set();
    for (const part of [{ ...whole, base }, ...rest]) this.#append(part);
    if (this.isRemoved) {
      this.detached = [];
      this.#unconfirmed = [];
    }
    this.#snapshot = undefined;
    this.#posted.clear();
    this.#atRelay = new Set([...atRelay].filter((hash) => this.#known.has(hash)));
    this.#markPosted();
  }

  #attach(): void {
    for (;;) {
      // Newest first: whoever has a part's heads has its base too.
      for (const { heads, base } of this.detached.toReversed())
        if (this.knows(heads)) for (const hash of base) this.#known.add(hash);
      this.detached = this.detached.filter(({ heads }) => !this.knows(heads));
      const next = this.detached.find(({ base }) => this.knows(base));
      if (next === undefined) return;
      this.#append(next);
    }
  }

  /** A part counts as posted only with its base: the relay may have lost that. */
  #confirmWaiting(): void {
    for (;;) {
      const next = this.#unconfirmed.find(
        ({ isWhole, base }) => isWhole || includesAll(this.#atRelay, base),
      );
      if (next === undefined) return;
      this.#unconfirmed = this.#unconfirmed.filter((part) => part !== next);
      for (const hash of [...next.heads, ...next.base]) this.#atRelay.add(hash);
      this.#markPosted();
    }
  }

  #markPosted(): void {
    for (let at = this.parts.length - 1; at >= 0 && this.hasUnsent; at -= 1) {
      const part = this.parts[at];
      if (part === undefined || this.#posted.has(part)) continue;
      if (!includesAll(this.#atRelay, part.heads)) continue;
      this.#posted.add(part);
      for (const hash of part.base) this.#atRelay.add(hash);
    }
  }
}

function merged(parts: readonly Part[]): Pick<Part, "changes" | "data"> {
  return {
    changes: parts.reduce((sum, { changes }) => sum + changes, 0),
    data: joinBytes(parts.map(({ data }) => data)),
  };
}

/** The base of the last part, and a few hashes from before it. */
function recentHashes(parts: readonly Part[], except: readonly string[]): readonly string[] {
  const newestFirst = parts
    .slice(-RECENT_HASHES)
    .toReversed()
    .flatMap(({ heads, base }) => [...base, ...heads]);
  const excluded = new Set(except);
  const count = RECENT_HASHES + (parts.at(-1)?.base.length ?? 0);
  return [...new Set(newestFirst)].filter((hash) => !excluded.has(hash)).slice(0, count);
}
