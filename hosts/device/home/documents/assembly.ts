/** Puts the pieces in a log together again. */
import { joinBytes } from "../../../../runtime/crypto/hash.ts";
import { contentOf } from "./pieces.ts";
import type { Piece } from "./pieces.ts";

/**
 * An upload is abandoned once this many bytes of others follow its last piece. All readers decide alike, its author
 * included, so a log can be truncated wherever no upload is open.
 */
export const PATIENCE_BYTES: number = 1024 * 1024;

interface Upload {
  readonly contents: Uint8Array[];
  lastAt: number;
}

export function uploadOf({ author, upload }: Piece): string {
  return `${author} ${upload}`;
}

export class Assembly {
  readonly #uploads = new Map<string, Upload>();
  #offset = 0;

  /** Whether no upload is open. */
  get isIdle(): boolean {
    return this.#uploads.size === 0;
  }

  isOpen(upload: string): boolean {
    return this.#uploads.has(upload);
  }

  /** Returns the batch that this piece completes. */
  add(piece: Piece): Uint8Array | undefined {
    const name = uploadOf(piece);
    const upload = this.#uploads.get(name) ?? { contents: [], lastAt: 0 };
    const content = piece.index === upload.contents.length ? contentOf(piece) : undefined;
    this.#uploads.delete(name);
    this.#offset += piece.length;
    for (const [other, { lastAt }] of this.#uploads)
      if (this.#offset - lastAt > PATIENCE_BYTES) this.#uploads.delete(other);
    if (content === undefined) return undefined;
    upload.contents.push(content);
    if (upload.contents.length === piece.count) return joinBytes(upload.contents);
    upload.lastAt = this.#offset;
    this.#uploads.set(name, upload);
    return undefined;
  }
}
