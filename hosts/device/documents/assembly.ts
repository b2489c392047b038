/**
 * Reassembles uploads from a relay's document log. An *upload* is one batch of document changes,
 * cut into *pieces* of one message each. Pieces from different devices may be interleaved.
 */
import { joinBytes } from "../../../runtime/crypto/hash.ts";
import { contentOf } from "./pieces.ts";
import type { Piece } from "./pieces.ts";

/**
 * An unfinished upload is abandoned once this many bytes of other uploads follow its last piece.
 * All readers, including its author, reach the same decision, so a log can be truncated wherever no
 * upload is open.
 */
export const ABANDON_AFTER_BYTES: number = 1024 * 1024;

interface Upload {
  readonly contents: Uint8Array[];
  /** The value of `Assembly`'s byte offset after this upload's latest piece. */
  lastAt: number;
}

export function uploadKey({ author, upload }: Piece): string {
  return `${author} ${upload}`;
}

export class Assembly {
  readonly #uploads = new Map<string, Upload>();
  #offset = 0;

  /** True if no upload is partly assembled. */
  get isIdle(): boolean {
    return this.#uploads.size === 0;
  }

  /**
   * Returns true if the upload with this `uploadKey` has begun, and is neither complete nor
   * abandoned.
   */
  isOpen(upload: string): boolean {
    return this.#uploads.has(upload);
  }

  /**
   * Adds the next piece (one message of an upload) from the document log. Returns the upload's
   * bytes if this piece completes it. A piece that is out of order or cannot be decompressed
   * discards its upload.
   */
  add(piece: Piece): Uint8Array | undefined {
    const name = uploadKey(piece);
    const upload = this.#uploads.get(name) ?? { contents: [], lastAt: 0 };
    const content = piece.index === upload.contents.length ? contentOf(piece) : undefined;
    this.#uploads.delete(name);
    this.#offset += piece.length;
    for (const [other, { lastAt }] of this.#uploads)
      if (this.#offset - lastAt > ABANDON_AFTER_BYTES) this.#uploads.delete(other);
    if (content === undefined) return undefined;
    upload.contents.push(content);
    if (upload.contents.length === piece.count) return joinBytes(upload.contents);
    upload.lastAt = this.#offset;
    this.#uploads.set(name, upload);
    return undefined;
  }
}
