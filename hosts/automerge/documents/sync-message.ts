/**
 * The envelope of Automerge's sync messages. The changes in it stay opaque. The library's own codec is WebAssembly, and
 * a network adapter cannot reach the instance that the application's `Repo` uses.
 */
import { fromHex, joinBytes } from "../../../runtime/crypto/hash.ts";
import { BinaryReader } from "../../../runtime/ledger/automerge/binary-reader.ts";

export interface SyncMessage {
  readonly heads: readonly string[];
  /** Heads that the sender has, and believes the receiver to have. */
  readonly shared: readonly string[];
  readonly chunks: readonly Uint8Array[];
}

const V1 = 0x42;
const V2 = 0x43;
/** A list of the two versions. A peer that has received it may answer with a whole saved document from then on. */
const CAPABILITIES = Uint8Array.of(2, 1, 2);
/** In a chunk, the type follows the magic bytes and the checksum. */
const TYPE_AT = 8;
const DOCUMENT_TYPE = 0;

/** Says that the sender has exactly these heads, and asks for everything else. */
export function encodeSync(heads: readonly string[], chunks: readonly Uint8Array[]): Uint8Array {
  const hashes = [unsigned(heads.length), ...heads.toSorted().map(fromHex)];
  const noNeeds = unsigned(0);
  const oneSummary = unsigned(1);
  const emptyBloomFilter = unsigned(0);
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
  const reader = new BinaryReader(bytes);
  const [version] = reader.take(1);
  const heads = reader.hashes();
  // The changes that the sender needs.
  reader.hashes();
  const summaries = reader.list(() => ({ shared: reader.hashes(), bloomFilter: reader.sized() }));
  const chunks = reader.list(() => reader.sized());
  const isValid = (version === V1 || version === V2) && reader.remaining >= 0;
  return isValid ? { heads, shared: summaries[0]?.shared ?? [], chunks } : undefined;
}

/** A message may carry its changes singly or joined. */
export function countChanges(joined: Uint8Array): number {
  let count = 0;
  for (const reader = new BinaryReader(joined); reader.remaining > 0; reader.sized())
    if (!isSavedDocument(reader.take(TYPE_AT + 1))) count += 1;
  return count;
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
