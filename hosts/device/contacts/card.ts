/**
 * Contact cards. A card is a signed text with a device's name, its public keys for sessions with
 * other accounts, and its inbox address.
 */
import { base64urlnopad } from "@scure/base";
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes, labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { DEVICE_ID } from "../../../runtime/event/envelope.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { bytesOfCode, codesIn, readWords, searchable } from "../transport/pasted.ts";
import { VERSION, binary, readAs } from "../../wire/encoding.ts";

/** A device of another account, identified by its card. @tier everyday */
export interface Contact {
  /**
   * The contact's name in sessions, errors and receipts: the device name and the start of the
   * fingerprint.
   */
  readonly id: string;
  /** The device's name. Its owner chose it, so it proves nothing. */
  readonly name: string;
  /** Identifies the device: 32 hex digits of its key's hash, in groups of four. */
  readonly fingerprint: string;
  /** The text of the contact's card, to pass to `contact`. */
  readonly card: string;
}

/**
 * Identifies the other parties of a session with contacts. Both fields are absent in a session of
 * this device's own account.
 */
export interface FromContact {
  /** The contact that started the session. Absent if this device started it, and in a session of its account. */
  readonly contact?: Contact;
  /** All parties, by their names in `session.participants`. */
  readonly contacts?: Readonly<Record<string, Contact>>;
}

interface CardBody {
  readonly name: string;
  /** The public key that verifies the card and the device's events. */
  readonly key: Uint8Array;
  /** The HPKE public key to which other devices encrypt invitations. */
  readonly sealingKey: Uint8Array;
  /** The URL at which the device's relay accepts messages for it. */
  readonly inbox: string;
}

export type Card = Contact & CardBody;

export const CARD_PREFIX = "aura-card:";
const CARD_LABEL = "aura/card/v1";
/**
 * The most copies of a card that are tried in one pasted message, which bounds the signature
 * checks.
 */
const MAX_COPIES = 4;
const INBOX_URL = /^wss?:\/\/[^\s?#@]{1,500}\/inbox-[0-9a-f]{16}(?:-[0-9a-f]{32}){2}$/;
const shape = v.object({
  name: v.pipe(v.string(), v.regex(DEVICE_ID)),
  key: binary(32),
  sealingKey: binary(SEALING_KEY_BYTES),
  inbox: v.pipe(
    v.string(),
    v.check((url) => INBOX_URL.test(url) && URL.canParse(url)),
  ),
});

/**
 * Names the card's device as a participant in `Home.start`. The card may be quoted, wrapped, or inside a message.
 *
 * @throws ProtocolError `InvalidInput` for an incomplete or altered card, or a message with different cards;
 *   `Outdated` for a card of a newer release
 * @tier everyday
 */
export function contact(card: string): string {
  return findCard(card).card;
}

/** Verifies a card from `Home.card`, and returns the identity of its device. Throws as `contact` does. @tier everyday */
export function readCard(card: string): Contact {
  return contactOf(findCard(card));
}

/** Copies only the public `Contact` fields out of a card. */
export function contactOf({ id, name, fingerprint, card }: Contact): Contact {
  return { id, name, fingerprint, card };
}

export function identify(name: string, key: Uint8Array): Pick<Contact, "id" | "fingerprint"> {
  const digits = toHex(labelled("aura/card/fingerprint/v1", key)).slice(0, 32);
  return {
    id: `${name.slice(0, 15)}-${digits.slice(0, 16)}`,
    fingerprint: digits.replaceAll(/.{4}\B/g, "$& "),
  };
}

export function signCard(fields: CardBody, secretKey: Uint8Array): string {
  const body = encode({ version: VERSION, ...fields });
  const signature = signatures.sign(secretKey, labelled(CARD_LABEL, body));
  return CARD_PREFIX + base64urlnopad.encode(concatBytes(signature, body));
}

/** Parses and verifies a card that a device sent or stored. */
export function parseCard(text: string): Card {
  return leadingCard(text) ?? refuse();
}

/** Finds and verifies the card in text that a user pasted. */
export function findCard(message: string): Card {
  const leading = leadingCard(message);
  if (leading !== undefined) return leading;
  const codes = codesIn(searchable(message), CARD_PREFIX);
  // Tell cards apart by their first characters, which belong to the signature. An altered card
  // counts too, since it may be the intended one.
  if (new Set(codes.map((words) => words.join("").slice(0, 16))).size > 1)
    refuse("the text holds more than one card");
  const found = codes.slice(0, MAX_COPIES).map((words) => readWords(words, decodeCard));
  return found.find(Boolean) ?? refuse();
}

/**
 * Verifies the card at the start of the text, ignoring white space and quotes. Returns `undefined`
 * if there is no valid one.
 */
function leadingCard(pasted: string): Card | undefined {
  const text = searchable(pasted).replaceAll(/[\s\p{Cf}"'`<>“”]/gu, "");
  return decodeCard(/^aura-card:([\w-]{1,4000})/.exec(text)?.[1] ?? "");
}

function decodeCard(base64: string): Card | undefined {
  const bytes = bytesOfCode(base64);
  if (bytes === undefined) return undefined;
  const fields = readAs(shape, bytes.slice(64), "the card");
  return fields !== undefined &&
    signatures.verify(fields.key, labelled(CARD_LABEL, bytes.slice(64)), bytes.slice(0, 64))
    ? { ...fields, ...identify(fields.name, fields.key), card: CARD_PREFIX + base64 }
    : undefined;
}

function refuse(what = "the card is invalid, incomplete or altered"): never {
  throw new ProtocolError({
    code: "InvalidInput",
    what,
    todo: "Pass one whole card, as `await home.card()` returns it on the other device",
  });
}
