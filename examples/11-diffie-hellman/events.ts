/**
 * The exchange's messages: each side's public key, and its proof that it derived the same secret.
 */
import { event } from "aura-choreography/dsl";
import { abortPayload, bytes, record } from "aura-choreography/runtime/schema";

export interface OfferKey {
  readonly publicKey: Uint8Array;
}

export const OfferKey = event("OfferKey", record<OfferKey>({ publicKey: bytes(32) }), "device");

export interface AnswerKey {
  readonly publicKey: Uint8Array;
  readonly proof: Uint8Array;
}

export const AnswerKey = event(
  "AnswerKey",
  record<AnswerKey>({ publicKey: bytes(32), proof: bytes(32) }),
  "device",
);

export interface ConfirmKey {
  readonly proof: Uint8Array;
}

export const ConfirmKey = event("ConfirmKey", record<ConfirmKey>({ proof: bytes(32) }), "device");

export const AbortExchange = event("AbortExchange", abortPayload, "device");
