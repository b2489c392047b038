/** The ledger events of signing. All of it may be seen: no nonce and no key share is among it. */
import { event } from "../../dsl/index.ts";
import type { Schema } from "../../runtime/schema.ts";
import { abortPayload, bytes, deviceId, list, record, where } from "../../runtime/schema.ts";
import { pure } from "../../runtime/value/varying.ts";

/** Commits a signer to two nonces. */
export interface CommitNonces {
  readonly commitment: Uint8Array;
}

export const CommitNonces = event(
  "CommitNonces",
  record<CommitNonces>({ commitment: bytes(64) }),
  "device",
);

/** Pins who signs in an attempt, and under which commitments. */
export interface PinSigners {
  readonly signers: readonly { device: string; commitment: Uint8Array }[];
}

export const PinSigners = event(
  "PinSigners",
  record<PinSigners>({
    signers: list(record({ device: deviceId, commitment: bytes(64) }), { max: 64 }),
  }),
  "device",
);

/** A signer's share of the signature; no bytes where it is not pinned, or its nonces are gone. */
export interface ShareSignature {
  readonly share: Uint8Array;
}

export const ShareSignature = event(
  "ShareSignature",
  record<ShareSignature>({
    share: pure(
      where(bytes(), ({ length }) => length === 32 || length === 0, "neither 32 bytes nor none"),
    ),
  }),
  "device",
);

/** The signature. */
export interface FinalizeSignature {
  readonly signature: Uint8Array;
}

export const finalizeSignature: Schema<FinalizeSignature> = record<FinalizeSignature>({
  signature: bytes(64),
});

export const FinalizeSignature = event("FinalizeSignature", finalizeSignature, "device");

/** An attempt failed: the next is made without these, and those left out before. */
export interface RetrySigning {
  readonly without: readonly string[];
}

export const retrySigning: Schema<RetrySigning> = record<RetrySigning>({
  without: list(deviceId, { max: 64 }),
});

export const RetrySigning = event("RetrySigning", retrySigning, "device");

/** A device gives the session up. */
export const AbortSigning = event("AbortSigning", abortPayload, "device");
