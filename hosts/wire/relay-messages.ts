/**
 * Validates the subset of automerge-repo's protocol that devices and relays use. That library
 * trusts its peers: a few bytes can make it allocate gigabytes, or write any file. So both ends
 * parse each message here first, and pass on a checked copy.
 */
import * as Automerge from "@automerge/automerge/slim";
import { cbor, isValidDocumentId } from "@automerge/automerge-repo/slim";
import type { DocumentId, Message, PeerId } from "@automerge/automerge-repo/slim";
import { Tokenizer, Type } from "cborg";
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { isEventChange } from "../../runtime/ledger/sync/document.ts";

import { batches } from "../../runtime/ledger/sync/batches.ts";
import { base58check } from "./base58check.ts";

/** The most CBOR items in a valid automerge-repo message. */
const MAX_ITEMS = 64;
/**
 * The size of the pieces of a large sync message. At 128 kbit/s, a piece arrives well within the
 * five-second keep-alive of a stock server.
 */
const PIECE_BYTES = 32 * 1024;
/**
 * The parameters of the Bloom filters that Automerge makes. Other filters are dropped, since
 * Automerge runs as many probes as a peer's filter asks for.
 */
const BITS_PER_ENTRY = 10;
const PROBES = 7;

const name = v.pipe(v.string(), v.minLength(1), v.maxLength(200));
/**
 * A peer id must not name a property of `Object.prototype`, since automerge-repo uses it as a key
 * of plain objects.
 */
const peerId = v.custom<PeerId>((id) => v.is(name, id) && !(id in Object.prototype));
const documentId = v.custom<DocumentId>((id) => v.is(name, id) && isValidDocumentId(id));
const bytes = v.custom<Uint8Array>(isBytes);
const aboutDocument = { senderId: peerId, targetId: peerId, documentId };
const syncing = { ...aboutDocument, data: v.pipe(bytes, v.transform(withEventChangesOnly)) };

/**
 * The accepted messages. Fields that are not named here are dropped, since automerge-repo builds a
 * file path from `peerMetadata`.
 */
const message = v.variant("type", [
  v.object({ type: v.literal("join"), senderId: peerId }),
  v.object({ type: v.literal("peer"), senderId: peerId }),
  v.object({ type: v.literal("sync"), ...syncing }),
  v.object({ type: v.literal("request"), ...syncing }),
  v.object({
    type: v.literal("ephemeral"),
    ...aboutDocument,
    data: v.pipe(
      bytes,
      v.check((data) => v.is(bytes, decodeSmall(data))),
    ),
    count: v.number(),
  }),
  v.object({ type: v.literal("doc-unavailable"), ...aboutDocument }),
]);

export type RelayMessage = v.InferOutput<typeof message>;

/**
 * A document id that is requested as a ping. The protocol has none, but every relay answers a
 * request for a document that it does not have.
 */
export const PING_DOCUMENT: DocumentId = v.parse(
  documentId,
  base58check.encode(new Uint8Array(16)),
);

/** Parses and sanitizes a message. Returns `undefined` if it is malformed. */
export function readRelayMessage(encoded: Uint8Array): RelayMessage | undefined {
  try {
    return v.parse(message, decodeSmall(encoded), { abortEarly: true });
  } catch {
    return undefined;
  }
}

/**
 * Splits a sync message, into which Automerge puts all that a peer lacks. The pieces fit the
 * relay's limit, and a connection that breaks has still delivered some. They announce no
 * capabilities, so the peer sends nothing compressed.
 */
export function inPieces<M extends Pick<Message, "type" | "data">>(whole: M): readonly M[] {
  if (whole.type !== "sync" || whole.data === undefined) return [whole];
  const { heads, need, have, changes: all } = Automerge.decodeSyncMessage(whole.data);
  const [first = [], ...rest] = batches(all, all.length, PIECE_BYTES, ({ length }) => length);
  return [first, ...rest].map((changes) => ({
    ...whole,
    data: Automerge.encodeSyncMessage({ heads, need, have, changes }),
  }));
}

/**
 * Decodes CBOR only if it has few items and no tags. automerge-repo's decoder supports tags that
 * take quadratic time, and allocates whatever length an array claims.
 */
function decodeSmall(encoded: Uint8Array): unknown {
  const tokens = new Tokenizer(encoded);
  for (let items = 0; !tokens.done(); items += 1) {
    const token = tokens.next();
    const isLong = !token.type.terminal && token.value > MAX_ITEMS;
    if (items === MAX_ITEMS || token.type === Type.tag || isLong) return undefined;
  }
  return cbor.decode(encoded);
}

/**
 * Rewrites a sync message to keep only the changes that carry one stored message each. Any other
 * change, or a whole document, could be a compression bomb, or reuse such a change's actor and
 * sequence number.
 */
function withEventChangesOnly(data: Uint8Array): Uint8Array {
  const { heads, need, have, changes } = Automerge.decodeSyncMessage(data);
  return Automerge.encodeSyncMessage({
    heads,
    need: [...new Set(need)],
    have: have.slice(0, 1).filter(({ bloom }) => isUsualFilter(bloom)),
    changes: changes.filter(isEventChange),
  });
}

/**
 * Returns true if a Bloom filter has Automerge's usual parameters. A filter begins with three
 * LEB128 numbers: entries, bits per entry, and probes.
 */
function isUsualFilter(bloom: Uint8Array): boolean {
  const at = bloom.findIndex((byte) => byte < 0x80) + 1;
  return bloom.length === 0 || (bloom[at] === BITS_PER_ENTRY && bloom[at + 1] === PROBES);
}
