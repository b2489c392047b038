/**
 * Encodes and decodes the envelope of Automerge's sync messages, leaving the changes in it opaque.
 * Automerge's own codec is WebAssembly, and a network adapter cannot reach the instance that the
 * application's `Repo` uses.
 */
import { fromHex, joinBytes } from "../../../runtime/crypto/hash.ts";
import { BinaryReader } from "../../../runtime/ledger/automerge/binary-reader.ts";

export interface SyncMessage {
  /** The hashes of the sender's latest changes. */
  readonly heads: readonly string[];
  /** Heads that the sender has, and believes the receiver to have. */
  readonly shared: readonly string[];
  /** The hashes of the changes that the sender asks for. */
  readonly needs: readonly string[];
  /** True if the sender summarises its whole history, because it knows of no shared heads. */
  readonly isFromStart: boolean;
  /** The changes or saved documents that the message carries, in Automerge's binary format. */
  readonly chunks: readonly Uint8Array[];
  /** True if the `Repo` has sent it with the type `request`. */
  readonly isRequest?: boolean;
}

/** The first byte of a sync message of version 1. `V2` is that of version 2. */
const V1 = 0x42;
const V2 = 0x43;
/**
 * The encoded list of supported message versions, 1 and 2. A peer that has received it may answer
 * with a whole saved document from then on.
 */
const CAPABILITIES = Uint8Array.of(2, 1, 2);
/** The offset of a chunk's type byte, after its magic bytes and checksum. */
const TYPE_AT = 8;
const DOCUMENT_TYPE = 0;
/** The hash of no change. */
export const PROBE: string = "00".repeat(32);

/** Encodes a sync message that claims exactly these heads, and so asks for every other change. */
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

/**
 * Encodes a sync message that claims an empty document, which a peer answers with its whole saved
 * document.
 */
export function encodeSnapshotRequest(): Uint8Array {
  return joinBytes([encodeSync([], []), CAPABILITIES]);
}

/**
 * Encodes a sync message that claims only the head `PROBE`. A peer answers it even if nothing has
 * changed, to ask for that change, and keeps the heads that it believes to be shared.
 */
export function encodeProbe(): Uint8Array {
  const [noNeeds, noSummaries, noChunks] = [0, 0, 0];
  return Uint8Array.of(V1, 1, ...fromHex(PROBE), noNeeds, noSummaries, noChunks);
}

/** Encodes a sync message without heads, whose last exchange no peer knows. So each answers it, to start afresh. */
export function encodeQuestion(): Uint8Array {
  const [noHeads, noNeeds, oneSummary, emptyBloomFilter, noChunks] = [0, 0, 1, 0, 0];
  const summary = [1, ...fromHex(PROBE), emptyBloomFilter];
  return Uint8Array.of(V1, noHeads, noNeeds, oneSummary, ...summary, noChunks);
}

/** Decodes a sync message. Returns `undefined` if it is malformed or of an unknown version. */
export function decodeSync(bytes: Uint8Array): SyncMessage | undefined {
  const reader = new BinaryReader(bytes);
  const [version] = reader.take(1);
  const heads = reader.hashes();
  const needs = reader.hashes();
  const summaries = reader.list(() => ({ shared: reader.hashes(), bloomFilter: reader.sized() }));
  const chunks = reader.list(() => reader.sized());
  const isValid = (version === V1 || version === V2) && reader.remaining >= 0;
  const shared = summaries[0]?.shared ?? [];
  const isFromStart = shared.length === 0 && (summaries[0]?.bloomFilter.length ?? 0) > 0;
  return isValid ? { heads, shared, needs, isFromStart, chunks } : undefined;
}

/** Counts the change chunks in concatenated Automerge chunks, ignoring saved documents. */
export function countChanges(joined: Uint8Array): number {
  let count = 0;
  for (const reader = new BinaryReader(joined); reader.remaining > 0; reader.sized())
    if (!isSavedDocument(reader.take(TYPE_AT + 1))) count += 1;
  return count;
}

/** Returns true if the bytes begin with a saved document instead of a change. */
export function isSavedDocument(chunk: Uint8Array | undefined): boolean {
  return chunk?.[TYPE_AT] === DOCUMENT_TYPE;
}

/** Encodes a number as unsigned LEB128. */
function unsigned(value: number): Uint8Array {
  if (value < 0x80) return Uint8Array.of(value);
  return Uint8Array.of((value % 0x80) + 0x80, ...unsigned(Math.floor(value / 0x80)));
}
