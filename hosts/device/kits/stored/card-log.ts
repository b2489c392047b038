/**
 * The messages at a recovery kit's address: its card, and each key of the account's relay channel,
 * sealed to the kit. The sealing is deterministic, so a device checks another's by comparing it with its own.
 */
import { deriveEntropy } from "../../../../runtime/crypto/entropy.ts";
import { equalBytes, labelled } from "../../../../runtime/crypto/hash.ts";
import { isSignedBy } from "../../../../runtime/event/envelope.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import type { Note } from "../../../../runtime/ledger/notes.ts";
import { bytes, fits, oneOf, record } from "../../../../runtime/schema.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { kitCards } from "../../account/kit-records.ts";
import type { Kit, KitCard } from "../../account/kit-records.ts";
import type { KitSecrets } from "../paper/secrets.ts";
import { eventsIn } from "./succession.ts";
import { sealTo, unsealWith } from "../../account/secrets/recipients.ts";
import {
  CHANNEL_KEY_BYTES,
  encodedKeyField,
  fromEncoded,
  toEncoded,
} from "../../transport/place.ts";
import type { Encoded } from "../../transport/place.ts";

export const CARD_LOG = "card";

export interface ChannelKeys {
  readonly channelKey: Uint8Array;
  readonly boardKey: Uint8Array;
}

const SUBJECT = "channel keys";
const LIMITS = { maxBytes: 4096, maxDepth: 1 };
const envelope = record({ version: oneOf(2), sealed: bytes() });
const channelKeys = record<Encoded<ChannelKeys>>({
  ...encodedKeyField,
  boardKey: bytes(CHANNEL_KEY_BYTES),
});

/** Returns the hash by which a card names the board. */
export function boardHash(boardKey: Uint8Array): Uint8Array {
  return labelled("aura/kit/board/v1", boardKey);
}

export async function sealChannelKeys(
  ledger: Ledger,
  { card }: Kit,
  { channelKey, boardKey }: ChannelKeys,
): Promise<Uint8Array> {
  const { sealingKey } = card.payload;
  const device = { random: deriveEntropy(channelKey, "aura/kit/channel/v1", sealingKey, boardKey) };
  const plaintext = encode(toEncoded({ channelKey, boardKey }));
  const sealed = await sealTo({ ledger, device }, sealingKey, SUBJECT, plaintext);
  return encode({ version: 2, sealed });
}

/** Returns the first card that the kit has signed. */
export function findCard(
  messages: readonly Uint8Array[],
  { signing }: KitSecrets,
): Note<KitCard> | undefined {
  return eventsIn(messages)
    .filter(kitCards.matches)
    .find((card) => isSignedBy(card, signing.publicKey));
}

/** Opens the channel keys that name the card's board. Any present or former member may have sealed them. */
export async function openChannelKeys(
  messages: readonly Uint8Array[],
  { account, payload }: Note<KitCard>,
  { sealing }: KitSecrets,
): Promise<readonly ChannelKeys[]> {
  const all: ChannelKeys[] = [];
  for (const message of messages) {
    const outer = readCbor(message, LIMITS);
    if (!outer.ok || !fits(envelope, outer.value)) continue;
    const opened = await unsealWith(sealing, account, SUBJECT, outer.value.sealed);
    const inner = opened && readCbor(opened, LIMITS);
    if (inner?.ok !== true || !fits(channelKeys, inner.value)) continue;
    if (equalBytes(boardHash(inner.value.boardKey), payload.board))
      all.push(fromEncoded(inner.value));
  }
  return all;
}
