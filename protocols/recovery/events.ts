/** The ledger events of recovery. */
import { event } from "../../dsl/index.ts";
import { abortPayload, boolean, bytes, nothing, record } from "../../runtime/schema.ts";

/**
 * The sponsor asks the other guardians to recover the account. The details are in the session's
 * parameters, which the session id binds, so it cannot equivocate.
 */
export const InitiateRecovery = event("InitiateRecovery", nothing, "device");

/** The answer of a guardian's user to a recovery request. @tier advanced */
export interface GuardianApproval {
  readonly approves: boolean;
}

export const approval = record<GuardianApproval>({ approves: boolean() });

/** @tier advanced */
export const GuardianApproval = event("GuardianApproval", approval, "device");

/**
 * A new device confirms that it has its key share, so the guardians can adopt the new constitution.
 * @tier advanced
 */
export interface CompleteRecovery {
  readonly packageHash: Uint8Array;
}

/** @tier advanced */
export const CompleteRecovery = event(
  "CompleteRecovery",
  record<CompleteRecovery>({ packageHash: bytes(32) }),
  "device",
);

/**
 * A device aborts the session. From one of the owner's devices, this is a veto until the cooldown
 * ends.
 */
export const AbortRecovery = event("AbortRecovery", abortPayload, "device");
