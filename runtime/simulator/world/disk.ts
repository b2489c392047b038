/**
 * An in-memory disk that can lose power, fail and fill up. Unsynced data may be lost in part or
 * whole, and a write may be torn. The caller supplies the randomness.
 */

import { concatBytes } from "../../crypto/hash.ts";
import type { Files } from "../../platform/files.ts";

/** A file's contents, which several names may share. */
interface Node {
  bytes: Uint8Array;
  /** The contents that are guaranteed to survive a power loss. */
  synced: Uint8Array;
  /**
   * Set after a failed `sync`. Later syncs then succeed without making anything durable, as when an
   * operating system has dropped the unwritten data.
   */
  forgetful?: boolean;
}

/** Thrown by every disk operation after the disk has lost power. */
export class PowerLoss extends Error {}

/** A planned failure of one disk operation. */
export interface Plan {
  /** The index of the disk operation that fails, counted from 0. */
  readonly at: number;
  /** With `power`, this and all later operations fail. With `error`, only this operation throws. */
  readonly kind: "power" | "error";
}

export class SimulatedDisk implements Files {
  /** The number of modifying operations so far. */
  calls = 0;
  plan: Plan | undefined;
  /** While true, writes fail with ENOSPC. */
  isFull = false;
  /** The number of writes that failed for lack of space. */
  refusals = 0;
  /** Called when the disk loses power. */
  onLoss: () => void = () => undefined;
  /** The current directory entries, by path. */
  #names = new Map<string, Node>();
  /**
   * The directory entries as of the last `syncFolder`. After a power loss, each name has its entry
   * from here or from `#names`.
   */
  #syncedNames = new Map<string, Node>();
  #dead = false;
  readonly #locked = new Set<string>();
  readonly #draw: () => number;

  /**
   * Creates an empty disk.
   * @param draw returns a random number in [0, 1)
   */
  constructor(draw: () => number = () => 0) {
    this.#draw = draw;
  }

  get hasPower(): boolean {
    return !this.#dead;
  }

  /** Makes the disk lose power in the middle of its next operation. */
  loseSoon(): void {
    this.plan = { at: this.calls, kind: "power" };
  }

  /** Power-cycles the disk, which randomly drops unsynced changes. It also clears `isFull`. */
  reboot(): void {
    const pending = [...new Set([...this.#names.keys(), ...this.#syncedNames.keys()])];
    const names = new Map<string, Node>();
    for (const name of pending) {
      const now = this.#names.get(name);
      const before = this.#syncedNames.get(name);
      const node = now === before || this.#draw() < 0.5 ? before : now;
      if (node !== undefined) names.set(name, node);
    }
    for (const node of new Set(names.values())) {
      const left = this.#afterLoss(node);
      node.bytes = left;
      node.synced = left;
    }
    this.#names = names;
    this.#syncedNames = new Map(names);
    this.#locked.clear();
    this.#dead = false;
    this.isFull = false;
    this.plan = undefined;
  }

  /** Returns copies of all files, for tests that corrupt them. */
  snapshot(): Map<string, Uint8Array> {
    return new Map([...this.#names].map(([name, { bytes }]) => [name, bytes.slice()]));
  }

  /** Replaces all files with these, as if they were synced, and releases all locks. */
  restore(files: ReadonlyMap<string, Uint8Array>): void {
    const nodes = [...files].map(([name, bytes]) => [name, { bytes, synced: bytes }] as const);
    this.#names = new Map(nodes);
    this.#syncedNames = new Map(nodes);
    this.#locked.clear();
  }

  makeFolder(): void {
    this.#operate(() => undefined);
  }

  list(folder: string): readonly string[] {
    this.#requirePower();
    return [...this.#names.keys()]
      .filter((path) => path.startsWith(`${folder}/`))
      .map((path) => path.slice(folder.length + 1));
  }

  read(path: string): Uint8Array {
    this.#requirePower();
    return this.#node(path).bytes.slice();
  }

  readRange(path: string, from: number, to: number): Uint8Array {
    this.#requirePower();
    return this.#node(path).bytes.slice(from, to);
  }

  create(path: string, bytes: Uint8Array): void {
    this.#requireSpace();
    if (this.#names.has(path)) throw new Error(`EEXIST: ${path}`);
    const node: Node = { bytes: new Uint8Array(), synced: new Uint8Array() };
    this.#operate(
      () => {
        this.#names.set(path, node);
        node.bytes = bytes.slice();
      },
      () => {
        this.#names.set(path, node);
        node.bytes = this.#randomPrefix(bytes);
      },
    );
  }

  append(path: string, bytes: Uint8Array): void {
    this.#requireSpace();
    const node = this.#node(path);
    const before = node.bytes;
    this.#operate(
      () => (node.bytes = concatBytes(before, bytes)),
      () => (node.bytes = concatBytes(before, this.#randomPrefix(bytes))),
    );
  }

  sync(path: string): void {
    const node = this.#node(path);
    this.#operate(
      () => {
        if (node.forgetful !== true) node.synced = node.bytes;
      },
      () => (node.forgetful = true),
    );
  }

  syncFolder(): void {
    this.#operate(() => (this.#syncedNames = new Map(this.#names)));
  }

  rename(from: string, to: string): void {
    const node = this.#node(from);
    this.#operate(() => {
      this.#names.delete(from);
      this.#names.set(to, node);
    });
  }

  link(from: string, to: string): boolean {
    const node = this.#node(from);
    if (this.#names.has(to)) return false;
    this.#operate(() => this.#names.set(to, node));
    return true;
  }

  remove(path: string): void {
    this.#node(path);
    this.#operate(() => this.#names.delete(path));
  }

  lock(folder: string = ""): () => void {
    this.#requirePower();
    if (this.#locked.has(folder)) throw new Error("locked");
    this.#locked.add(folder);
    return () => void this.#locked.delete(folder);
  }

  /**
   * Runs one modifying operation. If it is the one planned to fail, throws after running
   * `partialWork`, `work` or neither, at random.
   */
  #operate(work: () => unknown, partialWork: () => unknown = () => undefined): void {
    this.#requirePower();
    const call = this.calls;
    this.calls += 1;
    if (this.plan === undefined || call !== this.plan.at) {
      work();
      return;
    }
    if (this.plan.kind === "power") {
      this.#dead = true;
      this.onLoss();
    }
    const how = this.#draw();
    if (how < 0.5) partialWork();
    else if (this.plan.kind === "power" && how < 0.75) work();
    const { kind } = this.plan;
    // Failures are correlated: a power loss may follow soon after an error.
    const soon = call + 1 + Math.floor(this.#draw() * 8);
    if (kind === "error") this.plan = how < 0.5 ? { at: soon, kind: "power" } : undefined;
    throw kind === "power" ? new PowerLoss("no power") : new Error("ENOSPC: no space");
  }

  #requireSpace(): void {
    if (!this.isFull) return;
    this.refusals += 1;
    throw new Error("ENOSPC: no space");
  }

  #requirePower(): void {
    if (this.#dead) throw new PowerLoss("no power");
  }

  #node(path: string): Node {
    const node = this.#names.get(path);
    if (node === undefined) throw new Error(`ENOENT: ${path}`);
    return node;
  }

  #randomPrefix(bytes: Uint8Array): Uint8Array {
    return bytes.slice(0, Math.floor(this.#draw() * (bytes.length + 1)));
  }

  /**
   * Returns a file's contents after a power loss: the synced bytes, a prefix of the unsynced bytes,
   * and perhaps zeros.
   */
  #afterLoss({ bytes, synced }: Node): Uint8Array {
    if (bytes.length <= synced.length) return this.#draw() < 0.5 ? bytes : synced;
    const tail = bytes.slice(synced.length);
    const kept = this.#randomPrefix(tail);
    const zeros = new Uint8Array(this.#draw() < 0.3 ? tail.length - kept.length : 0);
    return concatBytes(synced, kept, zeros);
  }
}
