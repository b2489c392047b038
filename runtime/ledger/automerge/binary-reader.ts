/** Reads the fields of Automerge's binary format: https://automerge.org/automerge-binary-format-spec/ */
import { toHex } from "../../crypto/hash.ts";

const HASH_BYTES = 32;

export class BinaryReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The number of unread bytes. Negative after reading past the end. */
  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  take(length: number): Uint8Array {
    return this.#bytes.subarray(this.#at, (this.#at += length));
  }

  /** Reads a length-prefixed byte string. */
  sized(): Uint8Array {
    return this.take(this.unsigned());
  }

  list<Item>(item: () => Item): readonly Item[] {
    const items: Item[] = [];
    for (let left = this.unsigned(); left > 0 && this.remaining >= 0; left -= 1) items.push(item());
    return items;
  }

  hashes(): readonly string[] {
    return this.list(() => toHex(this.take(HASH_BYTES)));
  }

  /** Reads an unsigned LEB128 integer. */
  unsigned(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const [byte = 0] = this.take(1);
      value += (byte % 0x80) * scale;
      if (byte < 0x80) return value;
    }
  }
}
