/**
 * Reads and writes the archive in a ledger's folder: the segments, which are immutable files of
 * finished events, and the checkpoint, which indexes them.
 */
import { isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { joinBytes } from "../../crypto/hash.ts";
import type { SegmentStore } from "../archive/archive.ts";
import type { Checkpoint } from "../archive/checkpoint.ts";
import { encodeCheckpoint, readCheckpoint } from "./checkpoint-file.ts";
import type { RecordCodec } from "./codec.ts";
import type { FileProblem } from "./contents.ts";
import { type Files, writeWhole } from "../../platform/files.ts";
import { CHECKPOINT_FILE, asideName, segmentFile, segmentOf } from "./names.ts";

export class ArchiveFiles implements SegmentStore {
  /** The file problems found while opening the folder. */
  readonly problems: FileProblem[] = [];
  /**
   * Set when a read finds damage. No checkpoint is written after that, so that the next opening
   * verifies every segment.
   */
  damage: ProtocolError | undefined;
  /** Called when `damage` is set. */
  onDamage: ((error: ProtocolError) => void) | undefined;
  readonly #files: Files;
  readonly #folder: string;
  readonly #codec: RecordCodec;
  #nextId: number;
  /** The id of the encryption key last used, and the first segment id written under it. */
  #key = { keyId: "", keyFrom: 0 };

  constructor(files: Files, folder: string, codec: RecordCodec) {
    this.#files = files;
    this.#folder = folder;
    this.#codec = codec;
    this.#nextId = (this.ids().at(-1) ?? 0) + 1;
  }

  /** Returns the ids of the segment files, in ascending order. */
  ids(): readonly number[] {
    return this.#files
      .list(this.#folder)
      .flatMap((file) => segmentOf(file) ?? [])
      .sort((a, b) => a - b);
  }

  /**
   * Returns the first segment id that is encrypted with the current key. Lower ids use an earlier
   * key, or none, which identifies the segments that a key change has left stale.
   */
  keyFrom(): number {
    const { keyId } = this.#codec;
    if (keyId !== this.#key.keyId) this.#key = { keyId, keyFrom: this.#nextId };
    return this.#key.keyFrom;
  }

  /**
   * Reads the checkpoint, and restores from it which segments use the current key. Returns
   * `undefined` if it is absent or damaged, or if a segment that it lists is missing, which is
   * added to `problems`.
   */
  checkpoint(): Checkpoint | undefined {
    if (!this.#files.list(this.#folder).includes(CHECKPOINT_FILE)) return undefined;
    const path = this.#pathOf(CHECKPOINT_FILE);
    const stored = readCheckpoint(this.#codec, path, this.#files.read(path));
    if (stored === undefined) return undefined;
    this.#key = { keyId: stored.keyId, keyFrom: stored.keyFrom };
    this.#nextId = Math.max(this.#nextId, stored.keyFrom);
    const present = new Set(this.ids());
    const missing = stored.segments.filter(({ id }) => !present.has(id));
    for (const { id } of missing)
      this.problems.push({
        file: segmentFile(id),
        fault: "Missing",
        detail: "the checkpoint lists it",
      });
    return missing.length === 0 ? stored : undefined;
  }

  /**
   * Reads all intact events of a segment that no checkpoint covers, and adds any damage to
   * `problems`.
   */
  salvage(id: number): readonly Uint8Array[] {
    const file = segmentFile(id);
    const { records, damaged, torn } = this.#codec.read(
      this.#pathOf(file),
      this.#files.read(this.#pathOf(file)),
    );
    if (torn || damaged > 0)
      this.problems.push({
        file,
        fault: "Damaged",
        detail: torn ? "it is truncated" : `${damaged} bytes`,
      });
    return records.map(({ payload }) => payload);
  }

  write(events: readonly Uint8Array[]): ReturnType<SegmentStore["write"]> {
    const id = Math.max(this.#nextId, this.keyFrom());
    this.#nextId = id + 1;
    const records = events.map((event) => this.#codec.encode("event", event));
    writeWhole(this.#files, this.#folder, segmentFile(id), joinBytes(records));
    let end = 0;
    return { id, offsets: [0, ...records.map(({ length }) => (end += length))] };
  }

  read(id: number, from: number, to: number): readonly Uint8Array[] {
    const path = this.#pathOf(segmentFile(id));
    try {
      const bytes =
        this.#files.readRange?.(path, from, to) ?? this.#files.read(path).subarray(from, to);
      const { records, damaged, torn } = this.#codec.read(path, bytes);
      if (damaged > 0 || torn || bytes.length < to - from) this.#reportDamage(`${path} is damaged`);
      return records.map(({ payload }) => payload);
    } catch (error) {
      this.#reportDamage(`${path} cannot be read (${isError(error) ? error.message : "unknown"})`);
      return [];
    }
  }

  /**
   * Writes the checkpoint, and removes the segment files that it does not list. The caller must
   * already have stored their events elsewhere. A damaged file is renamed instead of removed.
   */
  commit(checkpoint: Checkpoint): void {
    const files = this.#files;
    const stored = { ...checkpoint, keyFrom: this.keyFrom(), keyId: this.#codec.keyId };
    writeWhole(files, this.#folder, CHECKPOINT_FILE, encodeCheckpoint(this.#codec, stored));
    const listed = new Set(checkpoint.segments.map(({ id }) => id));
    for (const file of this.ids()
      .filter((id) => !listed.has(id))
      .map(segmentFile)) {
      if (this.problems.every((problem) => problem.file !== file)) files.remove(this.#pathOf(file));
      else
        files.rename(this.#pathOf(file), this.#pathOf(asideName(file, files.list(this.#folder))));
    }
  }

  /**
   * Deletes the checkpoint, so that the next opening verifies everything and rebuilds the index.
   */
  discardCheckpoint(): void {
    if (this.#files.list(this.#folder).includes(CHECKPOINT_FILE))
      this.#files.remove(this.#pathOf(CHECKPOINT_FILE));
  }

  #reportDamage(what: string): void {
    if (this.damage !== undefined) return;
    const todo =
      "Check the disk, then close and reopen the device: it keeps what is intact, and its peers resend the rest";
    this.damage = new ProtocolError({ code: "Storage", what, todo });
    this.onDamage?.(this.damage);
  }

  #pathOf(file: string): string {
    return `${this.#folder}/${file}`;
  }
}
