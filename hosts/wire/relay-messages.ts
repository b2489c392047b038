/**
 * The part of automerge-repo's protocol that devices and relays speak. The library trusts its peers: a few bytes can make
 * it allocate gigabytes, or write any file. So both ends read each message here first, and pass on a checked copy.
 */
import * as Automerge from "@automerge/automerge/slim";
import { cbor, isValidDocumentId } from "@automerge/automerge-repo/slim";
import type { DocumentId, Message, PeerId } from "@automerge/automerge-repo/slim";
import bs58check from "bs58check";
import { Tokenizer, Type } from "cborg";
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { isEventChange } from "../../runtime/ledger/sync/document.ts";

import { batches } from "../../runtime/ledger/sync/batches.ts";

/** No message has more CBOR items. */
const MOST_ITEMS = 64;
/** At 128 kbit/s, a piece arrives well within the five-second keep-alive of a stock server. */
const PIECE_BYTES = 32 * 1024;
/** Of the Bloom filters that Automerge makes. It runs as many probes as a peer's filter asks for. */
const BITS_PER_ENTRY = 10;
const PROBES = 7;

const name = v.pipe(v.string(), v.minLength(1), v.maxLength(200));
/** The library uses it as a key of plain objects. */
const peerId = v.custom<PeerId>((id) => v.is(name, id) && !(id in Object.prototype));
const documentId = v.custom<DocumentId>((id) => v.is(name, id) && isValidDocumentId(id));
const bytes = v.custom<Uint8Array>(isBytes);
const aboutDocument = { senderId: peerId, targetId: peerId, documentId };
const syncing = { ...aboutDocument, data: v.pipe(bytes, v.transform(withLettersOnly)) };

/** Fields that are not named here are dropped: the library makes a file's path of `peerMetadata`. */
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

/** The protocol has no ping, but every relay answers a request for a document that it does not have. */
export const PING_DOCUMENT: DocumentId = v.parse(documentId, bs58check.encode(new Uint8Array(16)));

/** Nothing where it is malformed. */
export function readRelayMessage(encoded: Uint8Array): RelayMessage | undefined {
  try {
    return v.parse(message, decodeSmall(encoded), { abortEarly: true });
  } catch {
    return undefined;
  }
}

/**
 * A message as it is sent. Automerge puts all that a peer lacks into one: in pieces it fits the relay's limit, and a
 * connection that breaks has brought some. The pieces announce no capabilities, so the peer sends nothing compressed.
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

/** The library's decoder knows tags that take quadratic time, and allocates whatever length an array claims. */
function decodeSmall(encoded: Uint8Array): unknown {
  const tokens = new Tokenizer(encoded);
  for (let items = 0; !tokens.done(); items += 1) {
    const token = tokens.next();
    const isLong = !token.type.terminal && token.value > MOST_ITEMS;
    if (items === MOST_ITEMS || token.type === Type.tag || isLong) return undefined;
  }
  return cbor.decode(encoded);
}

/** Any other change, and any whole document, can be a compression bomb, or use the actor and sequence number of a letter. */
function withLettersOnly(data: Uint8Array): Uint8Array {
  const { heads, need, have, changes } = Automerge.decodeSyncMessage(data);
  return Automerge.encodeSyncMessage({
    heads,
    need: [...new Set(need)],
    have: have.slice(0, 1).filter(({ bloom }) => isUsualFilter(bloom)),
    changes: changes.filter(isEventChange),
  });
}

/** A filter begins with three LEB128 numbers: entries, bits for each, and probes. */
function isUsualFilter(bloom: Uint8Array): boolean {
  const at = bloom.findIndex((byte) => byte < 0x80) + 1;
  return bloom.length === 0 || (bloom[at] === BITS_PER_ENTRY && bloom[at + 1] === PROBES);
}
