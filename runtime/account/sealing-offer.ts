/**
 * The payload schema of `OfferSealingKey`, the event by which a device publishes a key for
 * encrypting messages to it. `serial` orders a device's offers, and the highest is the newest. The
 * schema has its own module because a web client needs it, but none of the other account events.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { SEALING_KEY_BYTES } from "../crypto/hpke.ts";
import { count } from "./constitution-schema.ts";
import type { AccountPayload } from "./events.ts";

export const sealingOffer: v.GenericSchema<
  unknown,
  AccountPayload<"OfferSealingKey">
> = v.strictObject({
  serial: count,
  key: v.custom<Uint8Array>(
    (value) => isBytes(value) && value.length === SEALING_KEY_BYTES,
    "no sealing key",
  ),
});

export function isSealingOffer(payload: unknown): payload is AccountPayload<"OfferSealingKey"> {
  return v.is(sealingOffer, payload);
}
