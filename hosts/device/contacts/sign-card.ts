/** Makes a card. It is apart from reading one, so that a page loads it on demand. */
import { labelled } from "../../../runtime/crypto/hash.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { VERSION } from "../../wire/encoding.ts";
import { CARD_LABEL, CARD_PREFIX } from "./card.ts";
import type { CardBody } from "./card.ts";

export function signCard(fields: CardBody, secretKey: Uint8Array): string {
  const body = encode({ version: VERSION, ...fields });
  const base64 = btoa(
    String.fromCharCode(...signatures.sign(secretKey, labelled(CARD_LABEL, body)), ...body),
  );
  return CARD_PREFIX + base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}
