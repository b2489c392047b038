/** The events of threshold signing. None contains a nonce or a key share. */
import { event } from "../../dsl/index.ts";
import type { Schema } from "../../runtime/schema.ts";
import { abortPayload, bytes, deviceId, list, record, where } from "../../runtime/schema.ts";
import { pure } from "../../runtime/value/varying.ts";

/** Commits a signer to two nonces. @tier advanced */
export interface CommitNonces {
  readonly commitment: Uint8Array;
}

/** @tier advanced */
export const CommitNonces = event(
  "CommitNonces",
  record<CommitNonces>({ commitment: bytes(64) }),
  "device",
);

/** The coordinator selects the signers of an attempt, with their nonce commitments. @tier advanced */
export interface PinSigners {
  readonly signers: readonly { device: string; commitment: Uint8Array }[];
}

/** @tier advanced */
export const PinSigners = event(
  "PinSigners",
  record<PinSigners>({
    signers: list(record({ device: deviceId, commitment: bytes(64) }), { max: 64 }),
  }),
  "device",
);

/**
 * A selected signer's signature share. Empty if the signer has lost its nonces, as after a restart.
 * @tier advanced
 */
export interface ShareSignature {
  readonly share: Uint8Array;
}

/** @tier advanced */
export const ShareSignature = event(
  "ShareSignature",
  record<ShareSignature>({
    share: pure(
      where(bytes(), ({ length }) => length === 32 || length === 0, "neither 32 bytes nor empty"),
    ),
  }),
  "device",
);

/** The coordinator publishes the aggregated signature. @tier advanced */
export interface FinalizeSignature {
  readonly signature: Uint8Array;
}

export const finalizeSignature: Schema<FinalizeSignature> = record<FinalizeSignature>({
  signature: bytes(64),
});

/** @tier advanced */
export const FinalizeSignature = event("FinalizeSignature", finalizeSignature, "device");

/** The coordinator starts another attempt. `without` lists all signers excluded so far. @tier advanced */
export interface RetrySigning {
  readonly without: readonly string[];
}

export const retrySigning: Schema<RetrySigning> = record<RetrySigning>({
  without: list(deviceId, { max: 64 }),
});

/** @tier advanced */
export const RetrySigning = event("RetrySigning", retrySigning, "device");

/** A device aborts the session. */
export const AbortSigning = event("AbortSigning", abortPayload, "device");
