/**
 * Splits long messages into pieces and joins them again. A WebSocket delivers nothing of a message
 * until it is complete, so on a slow link a long one would look like silence.
 */

/**
 * The length of a piece's header, which holds the piece's offset and the length of the whole
 * message.
 */
const HEADER_BYTES = 8;
/** The longest message that is reassembled, so that a peer cannot exhaust this device's memory. */
const MAX_BYTES = 2 * 1024 * 1024;

export function piecesOf(message: Uint8Array, size: number): readonly Uint8Array[] {
  return Array.from({ length: Math.ceil(message.length / size) }, (_, index) => {
    const part = message.subarray(index * size, (index + 1) * size);
    const piece = new Uint8Array(HEADER_BYTES + part.length);
    const header = new DataView(piece.buffer);
    header.setUint32(0, index * size);
    header.setUint32(4, message.length);
    piece.set(part, HEADER_BYTES);
    return piece;
  });
}

/**
 * Reassembles one message at a time from its pieces, which must arrive in order. A message that
 * lacks a piece is dropped.
 */
export class Assembler {
  #message: Uint8Array | undefined;
  #length = 0;

  /** Adds a piece. Returns the whole message if this piece completes it. */
  add(piece: Uint8Array): Uint8Array | undefined {
    if (piece.length <= HEADER_BYTES) return undefined;
    const header = new DataView(piece.buffer, piece.byteOffset);
    const offset = header.getUint32(0);
    const total = header.getUint32(4);
    if (offset === 0 && total <= MAX_BYTES) {
      this.#message = new Uint8Array(total);
      this.#length = 0;
    }
    const message = this.#message;
    const end = offset + piece.length - HEADER_BYTES;
    const isNext = offset === this.#length && total === message?.length && end <= total;
    if (isNext) message.set(piece.subarray(HEADER_BYTES), offset);
    this.#message = isNext && end < total ? message : undefined;
    this.#length = end;
    return isNext && end === total ? message : undefined;
  }
}
