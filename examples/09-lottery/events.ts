/**
 * The lottery's messages. Each server first sends a commitment to a number, and then reveals the
 * number.
 */
import { event } from "aura-choreography/dsl";
import { abortPayload, bytes, record } from "aura-choreography/runtime/schema";

export interface CommitNumber {
  readonly commitment: Uint8Array;
}

export const CommitNumber = event(
  "CommitNumber",
  record<CommitNumber>({ commitment: bytes(32) }),
  "device",
);

/**
 * A server's secret number. Its 32 random bytes are too many to guess, so the commitment needs no
 * separate nonce.
 */
export interface RevealNumber {
  readonly number: Uint8Array;
}

export const RevealNumber = event(
  "RevealNumber",
  record<RevealNumber>({ number: bytes(32) }),
  "device",
);

export const AbortLottery = event("AbortLottery", abortPayload, "device");
