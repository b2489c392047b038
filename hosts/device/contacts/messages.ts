/**
 * Encodes and encrypts the messages that contacts (devices of different accounts) send to each
 * other's inboxes at a relay. Events are encrypted under the session's key, which travels in the
 * *charter*.
 *
 * The device that starts the session (the *starter*) signs the charter. Every sender encrypts it to
 * a receiver that it has not heard from, since a third party's events can arrive before the
 * starter's.
 */
import * as v from "valibot";
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { labelled, toHex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { open, seal } from "../../../runtime/crypto/hpke.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { openAtRest, sealAtRest } from "../../../runtime/crypto/vault.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { VERSION, binary, readAs } from "../../wire/encoding.ts";
import { readEvents } from "../../wire/ledger.ts";
import { parseCard } from "./card.ts";
import type { Card } from "./card.ts";

/**
 * The starter's signed description of a session with contacts: its id, the parties' cards and its
 * encryption key.
 */
export interface Charter {
  readonly session: string;
  /**
   * The parties' cards (each a device's signed name, keys and inbox URL), with the starter's first.
   */
  readonly cards: readonly string[];
  readonly key: Uint8Array;
  readonly signature: Uint8Array;
}

/** One inbox message, with its contents still encrypted. */
export interface Message {
  /** The hash of the session's id, in hex. */
  readonly tag: string;
  /**
   * The signed charter, which carries the session's key, encrypted to the receiver. Absent if the
   * sender expects the receiver to have it.
   */
  readonly charter?: Uint8Array | undefined;
  /** The list of signed events, encrypted under the session's key. */
  readonly events: Uint8Array;
  /** An `EventRequest`, encrypted under the session's key. */
  readonly request?: Uint8Array | undefined;
  /** The whole encoded message, as received. */
  readonly bytes: Uint8Array;
}

/** Asks the receiver to retransmit those of its events that the sender lacks. */
export interface EventRequest {
  /** The id of the party that sends the request. */
  readonly by: string;
  /** The number of the receiver's events that the sender has, up to the first gap. */
  readonly has: number;
  /**
   * The number of events that this request's sender has authored and sent in the session. A
   * receiver that has fewer of them replies with a request of its own, which omits this field.
   */
  readonly sent?: number | undefined;
  /**
   * True if the sender knows that the session is aborted. If `sent` is present too, a receiver that
   * also knows replies to confirm it.
   */
  readonly aborted?: boolean | undefined;
}

/** A request as its receiver reads it. */
export interface ReceivedRequest extends EventRequest {
  /** The card of the party that `by` names. */
  readonly from: Card;
  /**
   * True if no other party can have made the request. All parties have the session's key, and
   * the requests that versions up to 0.4 left in an inbox are unsigned.
   */
  readonly isAuthentic: boolean;
}

const REQUEST_LABEL = "aura/party/request/v1";
const LABEL = "aura/party/charter/v1";
export const TAG: RegExp = /^[0-9a-f]{64}$/;
export const charterShape: v.GenericSchema<Charter> = v.strictObject({
  session: v.string(),
  cards: v.pipe(v.array(v.string()), v.maxLength(64)),
  key: binary(32),
  signature: binary(64),
});
const messageShape = v.object({
  tag: v.pipe(v.string(), v.regex(TAG)),
  charter: v.optional(binary()),
  events: binary(),
  request: v.optional(binary()),
});
const requestShape = v.object({
  by: v.string(),
  has: v.number(),
  sent: v.optional(v.number()),
  aborted: v.optional(v.boolean()),
  signature: v.optional(binary(64)),
});

/**
 * Returns the hash of a session's id that identifies the session in inbox messages and file names.
 */
export function tagOf(session: string): string {
  return toHex(labelled("aura/party/tag/v1", session));
}

export function signCharter(
  session: string,
  cards: readonly string[],
  { signing, random }: Device,
): Charter {
  const body = { session, cards, key: random(32) };
  return { ...body, signature: signatures.sign(signing.secretKey, labelled(LABEL, encode(body))) };
}

/**
 * Encodes an inbox message with encrypted events.
 * @param recipient the sealing key of a receiver that may lack the charter, which is then included
 */
export async function writeMessage(
  charter: Charter,
  events: readonly Uint8Array[],
  recipient: Uint8Array | undefined,
  sender: Device,
): Promise<Uint8Array> {
  const message = messageFields(charter, events, sender);
  if (recipient === undefined) return encode(message);
  const sealed = await seal({
    recipient,
    info: LABEL,
    aad: utf8ToBytes(message.tag),
    plaintext: encode(charter),
    entropy: derivedEntropy(sender, "charter", encode(charter), recipient)(64),
  });
  return encode({ ...message, charter: sealed });
}

/**
 * Encodes a request for missing events.
 */
export function writeRequest(charter: Charter, request: EventRequest, sender: Device): Uint8Array {
  const message = messageFields(charter, [], sender);
  const signature = signatures.sign(sender.signing.secretKey, signedRequest(charter, request));
  return encode({ ...message, request: encrypt(charter, { ...request, signature }, sender) });
}

function signedRequest({ session }: Charter, { by, has, sent, aborted }: EventRequest): Uint8Array {
  return labelled(REQUEST_LABEL, encode([session, by, has, sent ?? null, aborted ?? null]));
}

function messageFields(charter: Charter, events: readonly Uint8Array[], sender: Device) {
  const tag = tagOf(charter.session);
  return { version: VERSION, tag, events: encrypt(charter, events, sender) };
}

function encrypt({ session, key }: Charter, value: unknown, sender: Device): Uint8Array {
  const plain = encode(value);
  const aad = utf8ToBytes(tagOf(session));
  return sealAtRest(plain, key, aad, derivedEntropy(sender, "nonce", key, aad, plain));
}

/**
 * Derives randomness from the sender's secret key and the plaintext, as in SIV (RFC 5297). A
 * retransmitted message then has the same bytes, which an inbox stores once, and different
 * plaintexts never share a nonce or an ephemeral key.
 */
function derivedEntropy({ signing }: Device, use: string, ...inputs: Uint8Array[]): RandomBytes {
  const info = labelled(use, ...inputs);
  return (length) => hkdf(signing.secretKey, "aura/party/message/v1", info, length);
}

export function readMessage(bytes: Uint8Array): Message | undefined {
  const fields = readAs(messageShape, bytes, "a contact's message");
  return fields && { ...fields, bytes };
}

/**
 * Decrypts a message's charter, the signed invitation that carries the session's key. Returns
 * `undefined` if there is none, it belongs to another session, or the session's starter has not
 * signed it. Throws if it cannot be decrypted.
 */
export async function charterIn(
  { tag, charter: sealed }: Message,
  sealingSecret: Uint8Array,
): Promise<Charter | undefined> {
  if (sealed === undefined) return undefined;
  const plain = await open(sealingSecret, { info: LABEL, aad: utf8ToBytes(tag), sealed });
  const charter = readAs(charterShape, plain, "a contact's invitation");
  if (charter === undefined || tagOf(charter.session) !== tag) return undefined;
  const { signature, ...body } = charter;
  return signatures.verify(
    parseCard(charter.cards[0] ?? "").key,
    labelled(LABEL, encode(body)),
    signature,
  )
    ? charter
    : undefined;
}

/**
 * Decrypts a message's events. Returns none if decryption fails, since anyone can write to an
 * inbox.
 */
export function eventsIn({ tag, events }: Message, { key }: Charter): readonly SignedEvent[] {
  try {
    return readEvents(
      readAs(v.array(binary()), openAtRest(events, key, utf8ToBytes(tag)), "an event") ?? [],
    );
  } catch {
    return [];
  }
}

/**
 * Decrypts a message's request. Returns `undefined` unless it names one of `others`, the session's
 * parties without this device.
 */
export function requestIn(
  message: Message,
  charter: Charter,
  others: readonly Card[],
): ReceivedRequest | undefined {
  const request = decryptRequest(message, charter);
  const from = others.find(({ id }) => id === request?.by);
  if (request === undefined || from === undefined) return undefined;
  const { signature } = request;
  const isAuthentic =
    others.length === 1 ||
    (signature !== undefined &&
      signatures.verify(from.key, signedRequest(charter, request), signature));
  return { ...request, from, isAuthentic };
}

function decryptRequest(
  { tag, request }: Message,
  { key }: Charter,
): v.InferOutput<typeof requestShape> | undefined {
  try {
    return request && readAs(requestShape, openAtRest(request, key, utf8ToBytes(tag)), "a request");
  } catch {
    return undefined;
  }
}
