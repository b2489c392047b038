/** Fixed-width rows in one buffer, sorted by their first 32 bytes. It loads without parsing and has no object per row. */
import { toHex } from "../../crypto/hash.ts";

export const KEY_BYTES = 32;

export class SortedTable {
  bytes: Uint8Array = new Uint8Array();
  readonly #width: number;

  constructor(width: number) {
    this.#width = width;
  }

  get size(): number {
    return this.bytes.length / this.#width;
  }

  /** Returns the bytes after the key in the row with this hex key. */
  get(key: string): Uint8Array | undefined {
    if (key.length !== 2 * KEY_BYTES) return undefined;
    const at = this.#bound(key, 0);
    return at < this.size && this.#compare(at, key) === 0
      ? this.#row(at).subarray(KEY_BYTES)
      : undefined;
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** Returns the number of rows whose hex key starts with `prefix`. */
  count(prefix: string): number {
    return this.#bound(prefix, 1) - this.#bound(prefix, 0);
  }

  /** Returns the hex keys that start with `prefix`, in ascending order. */
  keys(prefix: string): readonly string[] {
    const first = this.#bound(prefix, 0);
    return Array.from({ length: this.count(prefix) }, (_, at) => keyOf(this.#row(first + at)));
  }

  /**
   * Inserts rows, skipping those whose key is present. Each call copies the table, so insert in
   * batches.
   */
  insert(rows: readonly Uint8Array[]): void {
    const added = [...new Map(rows.map((row) => [keyOf(row), row]))].filter(
      ([key]) => !this.has(key),
    );
    if (added.length === 0) return;
    const merged = new Uint8Array(this.bytes.length + added.length * this.#width);
    let from = 0;
    let shift = 0;
    for (const [key, row] of added.sort(([a], [b]) => (a < b ? -1 : 1))) {
      const to = this.#bound(key, 0) * this.#width;
      merged.set(this.bytes.subarray(from, to), from + shift);
      merged.set(row, to + shift);
      from = to;
      shift = shift + this.#width;
    }
    merged.set(this.bytes.subarray(from), from + shift);
    this.bytes = merged;
  }

  delete(keys: Iterable<string>): void {
    const starts = [...new Set(keys)]
      .filter((key) => this.has(key))
      .map((key) => this.#bound(key, 0) * this.#width)
      .sort((a, b) => a - b);
    for (const [gone, start] of starts.entries())
      this.bytes.copyWithin(start - gone * this.#width, start + this.#width, starts[gone + 1]);
    this.bytes = this.bytes.subarray(0, this.bytes.length - starts.length * this.#width);
  }

  #row(at: number): Uint8Array {
    return this.bytes.subarray(at * this.#width, (at + 1) * this.#width);
  }

  /**
   * Binary search for a hex prefix. Returns the index of its first row if `order` is 0, and the
   * index after its last row if `order` is 1.
   */
  #bound(prefix: string, order: 0 | 1): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(middle, prefix) < order) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compare(row: number, prefix: string): number {
    for (let at = 0; at < prefix.length; at += 1) {
      const byte = this.bytes[row * this.#width + (at >> 1)] ?? 0;
      const digit = at % 2 === 0 ? byte >> 4 : byte & 15;
      const difference = "0123456789abcdef".charCodeAt(digit) - prefix.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return 0;
  }
}

function keyOf(row: Uint8Array): string {
  return toHex(row.subarray(0, KEY_BYTES));
}
