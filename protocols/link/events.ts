/**
 * The events of the link protocol. The peer's identity is encrypted, and no event contains the
 * secret.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, bytes, record } from "../../runtime/schema.ts";
import { signedOffer } from "./offer.ts";
import type { SignedOffer } from "./offer.ts";

/**
 * The coordinator's request in the link protocol: the other account's public link key, blinded, to
 * which the devices apply their shares.
 * @tier advanced
 */
export interface AskForLink {
  readonly element: Uint8Array;
  /**
   * Proof that `element` blinds the offer's link key. Verifying it takes the decrypted offer and
   * mask.
   */
  readonly proof: Uint8Array;
}

/** @tier advanced */
export const AskForLink = event(
  "AskForLink",
  record<AskForLink>({ element: bytes(32), proof: bytes(64) }),
  "device",
);

/** The peer's offer, which is encrypted to each participant. @tier advanced */
export interface DescribeLink {
  readonly offer: SignedOffer;
  /** The Ed25519 key of the other account's group. */
  readonly groupKey: Uint8Array;
  /** A random secret that is needed to verify the proof of blinding. */
  readonly mask: Uint8Array;
}

/** @tier advanced */
export const DescribeLink = event(
  "DescribeLink",
  record<DescribeLink>({ offer: signedOffer, groupKey: bytes(32), mask: bytes(32) }),
  "device",
);

/**
 * A participant's contribution to a secret shared with another account: that account's blinded link
 * key times the participant's key share, with a proof.
 * @tier advanced
 */
export interface EvaluateLink {
  readonly element: Uint8Array;
  readonly proof: Uint8Array;
}

/** @tier advanced */
export const EvaluateLink = event(
  "EvaluateLink",
  record<EvaluateLink>({ element: bytes(32), proof: bytes(64) }),
  "device",
);

/**
 * The confirmation value that the application sends to the peer, to prove that this account has the
 * secret.
 * @tier advanced
 */
export interface ShowLink {
  readonly confirmation: Uint8Array;
}

/** @tier advanced */
export const ShowLink = event("ShowLink", record<ShowLink>({ confirmation: bytes(16) }), "device");

/** A device aborts the session. */
export const AbortLink = event("AbortLink", abortPayload, "device");
