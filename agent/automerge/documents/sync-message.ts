/**
 * The envelope of Automerge's sync messages. The changes in it stay opaque. The library's own codec is WebAssembly, and
 * a network adapter cannot reach the instance that the application's `Repo` uses.
 */
import { fromHex, joinBytes, toHex } from "../../../runtime/crypto/hash.ts";

export interface SyncMessage {
  readonly heads: readonly string[];
  /** Heads that the sender has, and believes the receiver to have. */
  readonly shared: readonly string[];
  readonly chunks: readonly Uint8Array[];
}

const [V1, V2] = [0x42, 0x43];
const HASH_BYTES = 32;
/** A list of the two versions. A peer that has received it may answer with a whole saved document from then on. */
const CAPABILITIES = Uint8Array.of(2, 1, 2);
/** In a chunk, the type follows the magic bytes and the checksum. */
const [TYPE_AT, DOCUMENT_TYPE] = [8, 0];

/** Says that the sender has exactly these heads, and asks for everything else. */
export function encodeSync(heads: readonly string[], chunks: readonly Uint8Array[]): Uint8Array {
  const hashes = [unsigned(heads.length), ...heads.toSorted().map(fromHex)];
  const [noNeeds, oneSummary, emptyBloomFilter] = [unsigned(0), unsigned(1), unsigned(0)];
  return joinBytes([
    Uint8Array.of(chunks.length > 0 ? V2 : V1),
    ...hashes,
    noNeeds,
    oneSummary,
    ...hashes,
    emptyBloomFilter,
    unsigned(chunks.length),
    ...chunks.flatMap((chunk) => [unsigned(chunk.length), chunk]),
  ]);
}

/** Says that the sender has nothing, which a peer answers with its saved document. */
export function encodeSnapshotRequest(): Uint8Array {
  return joinBytes([encodeSync([], []), CAPABILITIES]);
}

/** Returns nothing for a message of an unknown version, or a malformed one. */
export function decodeSync(bytes: Uint8Array): SyncMessage | undefined {
  let at = 1;
  const number = (): number => {
    let value = 0;
    for (let scale = 1; at < bytes.length; scale *= 0x80) {
      const byte = bytes[at++] ?? 0;
      value += (byte % 0x80) * scale;
      if (byte < 0x80) return value;
    }
    at = Infinity;
    return 0;
  };
  const take = (length: number): Uint8Array => bytes.subarray(at, (at += length));
  const list = <T>(item: () => T): readonly T[] =>
    Array.from({ length: Math.min(number(), bytes.length) }, item);
  const hashes = (): readonly string[] => list(() => toHex(take(HASH_BYTES)));
  const heads = hashes();
  // The changes that the sender needs.
  hashes();
  const summaries = list(() => ({ shared: hashes(), bloomFilter: take(number()) }));
  const chunks = list(() => take(number()));
  const isValid = (bytes[0] === V1 || bytes[0] === V2) && at <= bytes.length;
  return isValid ? { heads, shared: summaries[0]?.shared ?? [], chunks } : undefined;
}

/** Whether the bytes begin with a saved document rather than a change. */
export function isSavedDocument(chunk: Uint8Array | undefined): boolean {
  return chunk?.[TYPE_AT] === DOCUMENT_TYPE;
}

/** LEB128. */
function unsigned(value: number): Uint8Array {
  if (value < 0x80) return Uint8Array.of(value);
  return Uint8Array.of((value % 0x80) + 0x80, ...unsigned(Math.floor(value / 0x80)));
}
