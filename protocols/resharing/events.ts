/** The events of resharing. Each sub-share on the ledger is encrypted to its member. */
import { event } from "../../dsl/index.ts";
import {
  abortPayload,
  bytes,
  deviceId,
  integer,
  list,
  record,
  text,
} from "../../runtime/schema.ts";
import { complaints, dealingKeys, elements, sealedShares } from "../dealing.ts";
import type { Complaint, Dealing } from "../dealing.ts";

/**
 * Describes the key's current public package (its holders and commitments), which new members do
 * not know yet.
 * @tier advanced
 */
export interface ProposeResharing {
  readonly account: string;
  readonly keyset: string;
  readonly members: readonly string[];
  readonly commitments: readonly Uint8Array[];
}

export const proposeResharing = record<ProposeResharing>({
  account: text(),
  keyset: text(),
  members: list(deviceId, { max: 64 }),
  commitments: elements,
});

/** @tier advanced */
export const ProposeResharing = event("ProposeResharing", proposeResharing, "device");

/** A new member's public encryption keys for this session, one per dealer. @tier advanced */
export interface JoinResharing {
  readonly keys: readonly Uint8Array[];
}

/** @tier advanced */
export const JoinResharing = event(
  "JoinResharing",
  record<JoinResharing>({ keys: dealingKeys }),
  "device",
);

/** A dealer's sharing of its own key share among the new members. @tier advanced */
export interface DistributeSubShare extends Dealing {}

export const distributeSubShare = record<DistributeSubShare>({
  coefficients: elements,
  shares: sealedShares,
});

/** @tier advanced */
export const DistributeSubShare = event("DistributeSubShare", distributeSubShare, "device");

/**
 * A member proves that it has its new share, or lists the dealers whose sub-shares were invalid.
 * @tier advanced
 */
export interface AcknowledgeSubShares {
  /** Proof of possession of the new share: 64 bytes, or empty if there are complaints. */
  readonly proof: Uint8Array;
  readonly complaints: readonly Complaint[];
}

export const acknowledgeSubShares = record<AcknowledgeSubShares>({
  proof: bytes({ max: 64 }),
  complaints,
});

/** @tier advanced */
export const AcknowledgeSubShares = event("AcknowledgeSubShares", acknowledgeSubShares, "device");

/**
 * The proposer announces that all members have their shares, so the account can adopt the new
 * package.
 * @tier advanced
 */
export interface FinalizeResharing {
  readonly packageHash: Uint8Array;
}

/** @tier advanced */
export const FinalizeResharing = event(
  "FinalizeResharing",
  record<FinalizeResharing>({ packageHash: bytes(32) }),
  "device",
);

/** The proposer announces that it holds the account's `resharing` lock. @tier advanced */
export interface BeginResharing {
  readonly token: number;
}

const beginResharing = record<BeginResharing>({ token: integer({ min: 1 }) });

/** @tier advanced */
export const BeginResharing = event("BeginResharing", beginResharing, "device");

/** The proposer announces that the account has adopted the new package. @tier advanced */
export interface CompleteResharing extends FinalizeResharing {
  /** The fencing token of the lock under which the key's new public package was made. */
  readonly token: number;
}

/** @tier advanced */
export const CompleteResharing = event(
  "CompleteResharing",
  record<CompleteResharing>({ packageHash: bytes(32), token: integer({ min: 1 }) }),
  "device",
);

/** A device aborts the session. The old shares stay valid. */
export const AbortResharing = event("AbortResharing", abortPayload, "device");
