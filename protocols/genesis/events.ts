/**
 * The events of distributed key generation. Each share on the ledger is encrypted to its member.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, bytes, record } from "../../runtime/schema.ts";
import { complaints, dealingKeys, elements, sealedShares } from "../dealing.ts";
import type { Complaint, Dealing } from "../dealing.ts";

/** Binds a member to its polynomial before any polynomial is revealed. @tier advanced */
export interface CommitGenesis {
  readonly commitment: Uint8Array;
  /**
   * The public keys to which the dealers encrypt this member's shares: one per dealer, in the
   * members' order.
   */
  readonly keys: readonly Uint8Array[];
}

/** @tier advanced */
export const CommitGenesis = event(
  "CommitGenesis",
  record<CommitGenesis>({ commitment: bytes(32), keys: dealingKeys }),
  "device",
);

/** A member's sharing of its own random secret. The key is the sum of all members' secrets. @tier advanced */
export interface DealGenesis extends Dealing {
  /** Proof that the member knows the random secret that it contributes to the key. */
  readonly proof: Uint8Array;
}

/** @tier advanced */
export const DealGenesis = event(
  "DealGenesis",
  record<DealGenesis>({ coefficients: elements, shares: sealedShares, proof: bytes(64) }),
  "device",
);

/**
 * A member confirms the public package that it computed, and lists the dealers whose shares were
 * invalid.
 * @tier advanced
 */
export interface ConfirmGenesis {
  readonly packageHash: Uint8Array;
  readonly complaints: readonly Complaint[];
}

/** @tier advanced */
export const ConfirmGenesis = event(
  "ConfirmGenesis",
  record<ConfirmGenesis>({ packageHash: bytes(32), complaints }),
  "device",
);

/** A device aborts the session. */
export const AbortGenesis = event("AbortGenesis", abortPayload, "device");
