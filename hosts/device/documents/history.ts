/**
 * Tracks the *parts* of one document that this device has, and which of them are *posted*, which
 * means that the relay has them. A part is an opaque chunk of Automerge changes, with the hashes of
 * its latest changes (`heads`) and of those that it builds on (`base`). A snapshot is a *whole*
 * part, which replaces the parts that it covers.
 *
 * Documents sync even without Automerge loaded, so this file never decodes a part, and works from
 * those hashes alone. For example, of the consecutive changes a, b and c, a part with the last two
 * has `base: [a]` and `heads: [c]`. Nothing names b, so a concurrent part that builds on b stays
 * *detached* until another part or the application's automerge-repo `Repo` shows that b is present.
 */
import { joinBytes } from "../../../runtime/crypto/hash.ts";
import { advance, headsOf, includesAll, isTombstone, partsUpTo, sizeOf } from "./part.ts";
import type { Part } from "./part.ts";

/**
 * Thresholds for asking the application's Automerge `Repo` for a snapshot. Automerge keeps all
 * history, so a snapshot saves little over a few changes, or over large ones.
 */
const MIN_CHANGES = 64;
const MAX_MEAN_CHANGE_BYTES = 32 * 1024;
const MIN_BYTES = 16 * 1024;
const MAX_PARTS = 1000;
/**
 * The number of earlier Automerge heads that a document's snapshot lists in its `base`, since a
 * concurrent change may build on one of them.
 */
const RECENT_HASHES = 16;
/**
 * The most parts (chunks of changes) that `#awaitingBaseAtRelay` holds. Beyond it, the oldest are
 * forgotten.
 */
const MAX_AWAITING_BASE = 256;

export class PartHistory {
  /** The document's parts in dependency order. */
  parts: Part[] = [];
  /**
   * Parts that cannot be placed in `parts`, because this history does not know their base. That
   * base is either missing or inside a snapshot, and only Automerge can tell which.
   */
  detached: Part[] = [];
  /** The estimated size of `parts` in bytes. */
  size = 0;
  /** Hashes of the latest changes in `parts`, on which no other builds. */
  #heads = new Set<string>();
  /**
   * Hashes of the changes that this history is known to contain. A change in the middle of a part
   * is unknown until something names it.
   */
  #known = new Set<string>();
  /** The number of individually encoded changes in `parts`, which a snapshot would compress. */
  #changeCount = 0;
  readonly #posted = new Set<Part>();
  /** Hashes of the changes that the relay has, together with all their ancestors. */
  #atRelay = new Set<string>();
  /**
   * Chunks of changes that were read from the relay before the changes that they build on, and so
   * do not count as posted yet.
   */
  #awaitingBaseAtRelay: Part[] = [];
  /** A snapshot of the document that `offer` has received, held until `dueSnapshot` returns it. */
  #offeredSnapshot: Part | undefined;
  /** The value of `#changeCount` when a snapshot was last requested. */
  #changesAtRequest = 0;

  get heads(): readonly string[] {
    return [...this.#heads];
  }

  /**
   * True if the document was deleted from the account. Its history is then a *tombstone*, a special
   * whole part.
   */
  get isRemoved(): boolean {
    return isTombstone(this.parts[0]);
  }

  /** True if the document has content and has not been removed. */
  get isHeld(): boolean {
    return this.parts.length > 0 && !this.isRemoved;
  }

  /** The size in bytes, including the detached parts. */
  get totalSize(): number {
    return this.size + sizeOf(this.detached);
  }

  get hasUnsent(): boolean {
    return this.#posted.size < this.parts.length;
  }

  /** The heads of the document as far as the relay has it. */
  get postedHeads(): readonly string[] {
    return this.hasUnsent ? headsOf(this.parts.filter((one) => this.#posted.has(one))) : this.heads;
  }

  get unsentSize(): number {
    return sizeOf(this.parts.filter((part) => !this.#posted.has(part)));
  }

  /** Returns true if the relay has these changes, which must be in this history. */
  hasPosted(changes: readonly string[]): boolean {
    return !this.hasUnsent || includesAll(this.#atRelay, changes);
  }

  /**
   * Returns true if this history is known to contain all these changes. False does not prove that
   * one is absent.
   */
  knows(changes: readonly string[]): boolean {
    return includesAll(this.#known, changes);
  }

  /**
   * Marks changes as known in this document's history, after the `Repo` has found them inside a
   * snapshot.
   */
  noteAncestors(changes: readonly string[]): void {
    for (const hash of changes) this.#known.add(hash);
  }

  /**
   * Adds a part (a chunk of Automerge changes) to the document's history. Returns false if it was
   * dropped as redundant, or because the document was removed.
   * @param isLocal true if the part comes from the `Repo`, which knows this history, so that the
   * part's base is present
   */
  add(part: Part, isLocal: boolean): boolean {
    if (this.isRemoved) return false;
    const isKnown = this.knows(part.heads);
    if (part.isWhole) {
      const covered = isTombstone(part) ? this.parts : this.#coveredBy(part);
      if (isKnown && !isLocal && sizeOf(covered) <= sizeOf([part])) return false;
      this.#replaceWithWhole(covered, part);
    } else if (isKnown && !this.#shortensHeads(part)) return false;
    else if (isLocal || this.knows(part.base)) this.#append(part);
    else if (this.detached.some(({ heads }) => heads.join() === part.heads.join())) return false;
    else this.detached.push(part);
    this.#attachDetachedParts();
    this.#confirmWaiting();
    return true;
  }

  /** Records that the relay's current log has this chunk of the document's changes. */
  confirm(part: Part): void {
    this.#awaitingBaseAtRelay = [...this.#awaitingBaseAtRelay.slice(-MAX_AWAITING_BASE), part];
    this.#confirmWaiting();
  }

  /** Resets the record of what the relay has to the changes up to `heads`. */
  setPosted(heads: readonly string[]): void {
    this.#posted.clear();
    this.#atRelay = new Set(heads);
    this.#awaitingBaseAtRelay = [];
    this.#markPosted();
  }

  /** Returns all of the document's changes that the relay lacks, merged into one chunk. */
  unsent(): Part {
    if (this.#posted.size === 0) return this.whole();
    const parts = this.parts.filter((part) => !this.#posted.has(part));
    return { ...merged(parts), heads: this.heads, base: this.postedHeads, isWhole: false };
  }

  /** Returns all of `parts` merged into one part that needs no base. */
  whole(): Part {
    const { parts, heads } = this;
    return { ...merged(parts), heads, base: recentHashes(parts, heads), isWhole: true };
  }

  /**
   * True if enough changes have accumulated for a snapshot. An unanswered request is repeated only
   * after their number has doubled.
   */
  get needsSnapshot(): boolean {
    if (
      this.#offeredSnapshot !== undefined ||
      this.#changeCount < 2 * this.#changesAtRequest + MIN_CHANGES
    )
      return false;
    const snapshotSize = sizeOf(this.parts.slice(0, 1).filter(({ changes }) => changes === 0));
    const added = this.size - snapshotSize;
    const mayShrink =
      added < this.#changeCount * MAX_MEAN_CHANGE_BYTES || this.#hasSecondWholePart();
    return (
      (mayShrink && added >= Math.max(snapshotSize, MIN_BYTES)) || this.parts.length >= MAX_PARTS
    );
  }

  noteSnapshotRequest(): void {
    this.#changesAtRequest = this.#changeCount;
  }

  /**
   * Holds a snapshot of the document, whose heads this history knows, until `dueSnapshot` returns
   * it.
   */
  offer(snapshot: Part): void {
    this.#offeredSnapshot = snapshot;
  }

  /**
   * Returns the document snapshot to apply now, if any. A snapshot that covers unsent changes would
   * have to be uploaded in full, so it is held back while those changes are smaller than it.
   */
  dueSnapshot(): Part | undefined {
    const snapshot = this.#offeredSnapshot;
    // Automerge 2 provides no snapshots. Joining the parts into one at least bounds the cost of
    // each edit.
    if (snapshot === undefined)
      return this.parts.length >= 2 * MAX_PARTS && !this.hasUnsent ? this.whole() : undefined;
    const unsent = this.#coveredBy(snapshot).filter((part) => !this.#posted.has(part));
    if (unsent.length > 0 && sizeOf(unsent) < snapshot.data.length) return undefined;
    this.#offeredSnapshot = undefined;
    return snapshot;
  }

  #hasSecondWholePart(): boolean {
    return this.parts.slice(1).some(({ isWhole }) => isWhole);
  }

  #coveredBy({ heads, base }: Part): readonly Part[] {
    return partsUpTo(this.parts, [...heads, ...base]);
  }

  /**
   * Returns true for a part (a chunk of Automerge changes) without data which shows that some of
   * the document's current heads are ancestors of others.
   */
  #shortensHeads({ heads, base, data }: Part): boolean {
    return data.length === 0 && base.some((hash) => this.#heads.has(hash) && !heads.includes(hash));
  }

  #append(part: Part): void {
    this.parts.push(part);
    this.size += sizeOf([part]);
    // Count a second whole copy of the document as enough changes to trigger a snapshot.
    this.#changeCount += part.changes + (part.isWhole && this.parts.length > 1 ? MIN_CHANGES : 0);
    advance(this.#heads, part);
    for (const hash of [...part.heads, ...part.base]) this.#known.add(hash);
    if (includesAll(this.#atRelay, part.heads)) this.#markPosted();
  }

  /**
   * Replaces the `covered` parts of the document's history by a snapshot that contains them, and
   * rebuilds the indexes.
   */
  #replaceWithWhole(covered: readonly Part[], whole: Part): void {
    const gone = new Set(covered);
    const rest = this.parts.filter((part) => !gone.has(part));
    const atRelay = this.#atRelay;
    // Keep the last hashes that the relay has in the snapshot's base. Other devices build on those,
    // however many offline changes this device has made.
    const anchors = covered
      .filter((part) => !this.#posted.has(part))
      .flatMap((part) =>
        part.base.filter((hash) => atRelay.has(hash) && !whole.heads.includes(hash)),
      );
    const recent = recentHashes([...covered, whole], whole.heads);
    const base = [...new Set([...anchors.slice(0, RECENT_HASHES), ...recent])];
    this.parts = [];
    this.size = 0;
    this.#changeCount = 0;
    this.#changesAtRequest = 0;
    this.#heads = new Set();
    this.#known = new Set();
    this.#atRelay = new Set();
    for (const part of [{ ...whole, base }, ...rest]) this.#append(part);
    if (this.isRemoved) {
      this.detached = [];
      this.#awaitingBaseAtRelay = [];
    }
    this.#offeredSnapshot = undefined;
    this.#posted.clear();
    this.#atRelay = new Set([...atRelay].filter((hash) => this.#known.has(hash)));
    this.#markPosted();
  }

  #attachDetachedParts(): void {
    for (;;) {
      // Knowing a part's heads implies knowing its base. Go newest first, so that this carries
      // through a chain of parts.
      for (const { heads, base } of this.detached.toReversed())
        if (this.knows(heads)) for (const hash of base) this.#known.add(hash);
      this.detached = this.detached.filter(({ heads }) => !this.knows(heads));
      const next = this.detached.find(({ base }) => this.knows(base));
      if (next === undefined) return;
      this.#append(next);
    }
  }

  /**
   * Marks the waiting chunks of changes as posted, but only if the relay also has the changes that
   * they build on, since it may have lost those.
   */
  #confirmWaiting(): void {
    for (;;) {
      const next = this.#awaitingBaseAtRelay.find(
        ({ isWhole, base }) => isWhole || includesAll(this.#atRelay, base),
      );
      if (next === undefined) return;
      this.#awaitingBaseAtRelay = this.#awaitingBaseAtRelay.filter((part) => part !== next);
      for (const hash of [...next.heads, ...next.base]) this.#atRelay.add(hash);
      this.#markPosted();
    }
  }

  /**
   * Marks as posted each part (chunk of Automerge changes) whose heads the relay has. It goes
   * newest first, so that a posted part's base marks its ancestors too.
   */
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

/**
 * Returns the change hashes that a document's last part builds on, and a few from before it, newest
 * first.
 */
function recentHashes(parts: readonly Part[], except: readonly string[]): readonly string[] {
  const newestFirst = parts
    .slice(-RECENT_HASHES)
    .toReversed()
    .flatMap(({ heads, base }) => [...base, ...heads]);
  const excluded = new Set(except);
  const count = RECENT_HASHES + (parts.at(-1)?.base.length ?? 0);
  return [...new Set(newestFirst)].filter((hash) => !excluded.has(hash)).slice(0, count);
}
