/** A card: a device's name, its public keys for other parties and its inbox address, signed. */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors.ts";
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { DEVICE_ID } from "../../../runtime/event/envelope.ts";
import { VERSION, binary, readAs } from "../encoding.ts";

/** A device of another account, identified by its card. */
export interface Contact {
  /** Its name in sessions, errors and receipts: the device name and the start of the fingerprint. */
  readonly id: string;
  /** Chosen by its owner, so it proves nothing. */
  readonly name: string;
  /** Identifies the device: 32 hex digits of its key's hash, in groups of four. */
  readonly fingerprint: string;
  /** Its card, to pass to `contact`. */
  readonly card: string;
}

/** Absent in a session of this device's own account. */
export interface FromContact {
  /** The contact that started the session. Absent if this device started it, and in a session of its account. */
  readonly contact?: Contact;
  /** All parties, by their names in `session.participants`. */
  readonly contacts?: Readonly<Record<string, Contact>>;
}

interface CardBody {
  readonly name: string;
  readonly key: Uint8Array;
  readonly sealingKey: Uint8Array;
  readonly inbox: string;
}

export type Card = Contact & CardBody;

export const CARD_PREFIX = "aura-card:";
const LABEL = "aura/card/v1";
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
 * Names the card's device as a participant in `Home.start`.
 *
 * @throws ProtocolError `InvalidInput` for an incomplete or altered card, `Outdated` for one of a newer release
 */
export function contact(card: string): string {
  return parseCard(card).card;
}

/** Verifies a card from `Home.card`, and returns the identity of its device. Throws as `contact` does. */
export function readCard(card: string): Contact {
  return contactOf(parseCard(card));
}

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
  const base64 = btoa(
    String.fromCharCode(...signatures.sign(secretKey, labelled(LABEL, body)), ...body),
  );
  return CARD_PREFIX + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** Ignores the line breaks and quotes that mail and chat add. */
export function parseCard(pasted: string): Card {
  const text = typeof pasted === "string" ? pasted.replaceAll(/[\s\p{Cf}"'`<>“”]/gu, "") : "";
  const [card = "", base64 = ""] = /^aura-card:([\w-]{1,4000})/.exec(text) ?? [];
  const decoded =
    base64.length % 4 === 1 ? "" : atob(base64.replaceAll("-", "+").replaceAll("_", "/"));
  const bytes = Uint8Array.from(decoded, (letter) => letter.charCodeAt(0));
  const fields = readAs(shape, bytes.slice(64), "the card");
  if (
    fields !== undefined &&
    signatures.verify(fields.key, labelled(LABEL, bytes.slice(64)), bytes.slice(0, 64))
  )
    return { ...fields, ...identify(fields.name, fields.key), card };
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the card is invalid, incomplete or altered",
    todo: "Pass the whole string that `await home.card()` returns on the other device",
  });
}
