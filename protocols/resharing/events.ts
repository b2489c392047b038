/** The ledger events of resharing. Sub-shares stand on the ledger sealed, each to its member. */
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

/** The key as it is now: for new members, who do not know it. */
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

export const ProposeResharing = event("ProposeResharing", proposeResharing, "device");

/** A member makes keys for this session, one a dealer, by which it can be dealt to. */
export interface JoinResharing {
  readonly keys: readonly Uint8Array[];
}

export const JoinResharing = event(
  "JoinResharing",
  record<JoinResharing>({ keys: dealingKeys }),
  "device",
);

/** A dealer shares its share of the key. */
export interface DistributeSubShare extends Dealing {}

export const distributeSubShare = record<DistributeSubShare>({
  coefficients: elements,
  shares: sealedShares,
});

export const DistributeSubShare = event("DistributeSubShare", distributeSubShare, "device");

/** A member has its share of the new package; or it shows which dealers gave it none. */
export interface AcknowledgeSubShares {
  /** That it knows its share: 64 bytes, or none. */
  readonly proof: Uint8Array;
  readonly complaints: readonly Complaint[];
}

export const acknowledgeSubShares = record<AcknowledgeSubShares>({
  proof: bytes({ max: 64 }),
  complaints,
});

export const AcknowledgeSubShares = event("AcknowledgeSubShares", acknowledgeSubShares, "device");

/** All members have their shares: the account can go on to the new package. */
export interface FinalizeResharing {
  readonly packageHash: Uint8Array;
}

export const FinalizeResharing = event(
  "FinalizeResharing",
  record<FinalizeResharing>({ packageHash: bytes(32) }),
  "device",
);

/** The proposer has the account's lock. */
export interface BeginResharing {
  readonly token: number;
}

export const beginResharing = record<BeginResharing>({ token: integer({ min: 1 }) });

export const BeginResharing = event("BeginResharing", beginResharing, "device");

/** The account goes by the new package. */
export interface CompleteResharing extends FinalizeResharing {
  /** Of the lock under which it was made. */
  readonly token: number;
}

export const CompleteResharing = event(
  "CompleteResharing",
  record<CompleteResharing>({ packageHash: bytes(32), token: integer({ min: 1 }) }),
  "device",
);

/** A device gives the session up. Whoever holds a share of the old package keeps it. */
export const AbortResharing = event("AbortResharing", abortPayload, "device");
