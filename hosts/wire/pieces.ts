/** A WebSocket shows nothing of a message until it is whole, so on a slow link a long one looks like silence. */

/** The piece's offset, and the length of the whole message. */
const HEAD_BYTES = 8;
/** No message is longer, and no peer is to fill this device's memory. */
const MAX_BYTES = 2 * 1024 * 1024;

export function piecesOf(message: Uint8Array, size: number): readonly Uint8Array[] {
  return Array.from({ length: Math.ceil(message.length / size) }, (_, index) => {
    const part = message.subarray(index * size, (index + 1) * size);
    const piece = new Uint8Array(HEAD_BYTES + part.length);
    const head = new DataView(piece.buffer);
    head.setUint32(0, index * size);
    head.setUint32(4, message.length);
    piece.set(part, HEAD_BYTES);
    return piece;
  });
}

/** Joins the pieces of one message after another. A message that lacks a piece is lost. */
export class Assembler {
  #message: Uint8Array | undefined;
  #length = 0;

  /** Returns the message that this piece completes. */
  add(piece: Uint8Array): Uint8Array | undefined {
    if (piece.length <= HEAD_BYTES) return undefined;
    const head = new DataView(piece.buffer, piece.byteOffset);
    const offset = head.getUint32(0);
    const total = head.getUint32(4);
    if (offset === 0 && total <= MAX_BYTES) {
      this.#message = new Uint8Array(total);
      this.#length = 0;
    }
    const message = this.#message;
    const end = offset + piece.length - HEAD_BYTES;
    const isNext = offset === this.#length && total === message?.length && end <= total;
    if (isNext) message.set(piece.subarray(HEAD_BYTES), offset);
    this.#message = isNext && end < total ? message : undefined;
    this.#length = end;
    return isNext && end === total ? message : undefined;
  }
}
