/**
 * Encodes the messages of a document log, the relay's list of an account's document changes. A
 * *batch*, the changes that a device uploads at once, is cut into *pieces*. Each piece is
 * compressed, signed and encrypted as one message.
 */
import { deflateSync, inflateSync } from "fflate";
import { concatBytes, labelled, toHex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { sealAtRest } from "../../../runtime/crypto/vault.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { FORMAT, versionOf } from "../../../runtime/format.ts";
import { bytes, deviceId, fits, integer, oneOf, record, text } from "../../../runtime/schema.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import { documentChannel } from "./fences.ts";
import { tryDecoding, tryOpening } from "./sealed.ts";

/**
 * The maximum size of a piece, small enough that the account's own messages do not wait long behind
 * one.
 */
export const PIECE_BYTES: number = 256 * 1024;
const SIGNATURE_BYTES = 64;
/** The overhead that each message counts against the relay's quota, besides its length. */
const ROW_BYTES = 200;
/** A large piece is compressed only if a sample of this size shrinks by a tenth. */
const SAMPLE_BYTES = 4096;

/**
 * The DEFLATE preset dictionary: a batch's CBOR field names, which would otherwise be a tenth of a
 * small edit's message. It is part of the format.
 */
const dictionary = utf8ToBytes("epartsbidxdpartdbasex@ddataXeheadsx@gchangesgisWhole");

export interface Piece {
  readonly version: typeof FORMAT;
  readonly author: string;
  /** A random id that all pieces of one batch share. */
  readonly upload: string;
  readonly index: number;
  /** The number of pieces into which the uploaded batch of changes was cut. */
  readonly count: number;
  /** The length before compression. `data` is compressed if it is shorter than this. */
  readonly length: number;
  readonly data: Uint8Array;
}

export interface SealedPiece {
  readonly message: Uint8Array;
  readonly piece: Piece;
}

/**
 * A decrypted message: a piece whose signature is not checked yet, a message in a later release's
 * format, or an invalid one.
 */
export type OpenedPiece =
  | {
      readonly kind: "piece";
      readonly piece: Piece;
      readonly isSignedBy: (key: Uint8Array) => boolean;
    }
  | { readonly kind: "newer"; readonly version: number }
  | { readonly kind: "junk" };

const schema = record<Piece>({
  version: oneOf(FORMAT),
  author: deviceId,
  upload: text({ max: 32 }),
  index: integer({ min: 0 }),
  count: integer({ min: 1 }),
  length: integer({ min: 0, max: PIECE_BYTES }),
  data: bytes({ max: PIECE_BYTES }),
});

export class PieceCodec {
  readonly channel: string;
  readonly #device: Device;
  readonly #key: Uint8Array;
  readonly #aad: Uint8Array;

  constructor(key: DataKey, device: Device) {
    this.channel = documentChannel(key);
    this.#device = device;
    this.#key = hkdf(key.key, "aura/documents/messages/v1", "", 32);
    this.#aad = utf8ToBytes(this.channel);
  }

  /** Returns a random id for the pieces of one batch. */
  newUpload(): string {
    return toHex(this.#device.random(4));
  }

  /**
   * Cuts a batch into pieces, and yields each encrypted message together with its uncompressed
   * piece.
   */
  *seal(upload: string, batch: Uint8Array): Generator<SealedPiece> {
    const { id: author, signing, random } = this.#device;
    const count = Math.ceil(batch.length / PIECE_BYTES);
    for (let index = 0; index < count; index += 1) {
      const plain = batch.subarray(index * PIECE_BYTES, (index + 1) * PIECE_BYTES);
      const { length } = plain;
      const piece: Piece = { version: FORMAT, author, upload, index, count, length, data: plain };
      const body = encode({ ...piece, data: compressed(plain) });
      const signature = signatures.sign(signing.secretKey, this.#signed(body));
      const message = sealAtRest(concatBytes(signature, body), this.#key, this.#aad, random);
      yield { message, piece };
    }
  }

  open(message: Uint8Array): OpenedPiece {
    const plain = tryOpening(message, this.#key, this.#aad) ?? new Uint8Array();
    const signature = plain.subarray(0, SIGNATURE_BYTES);
    const body = plain.subarray(SIGNATURE_BYTES);
    const value = tryDecoding(body);
    if (versionOf(value) > FORMAT) return { kind: "newer", version: versionOf(value) };
    if (!fits(schema, value)) return { kind: "junk" };
    const isSignedBy = (key: Uint8Array): boolean =>
      signatures.verify(key, this.#signed(body), signature);
    return { kind: "piece", piece: value, isSignedBy };
  }

  #signed(body: Uint8Array): Uint8Array {
    return labelled("aura/documents/piece/v1", this.channel, body);
  }
}

/** Returns the bytes that a message counts against the relay's quota. */
export function storedSize({ length }: Uint8Array): number {
  return length + ROW_BYTES;
}

/** Returns a piece's uncompressed data, or `undefined` if it does not inflate. */
export function contentOf({ length, data }: Piece): Uint8Array | undefined {
  try {
    return data.length < length
      ? inflateSync(data, { out: new Uint8Array(length), dictionary })
      : data;
  } catch {
    return undefined;
  }
}

function compressed(plain: Uint8Array): Uint8Array {
  const sample = plain.subarray(-SAMPLE_BYTES);
  if (plain.length > 4 * SAMPLE_BYTES && deflateSync(sample).length > 0.9 * sample.length)
    return plain;
  const deflated = deflateSync(plain, { dictionary });
  return deflated.length < plain.length ? deflated : plain;
}
