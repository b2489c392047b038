/** Builds the description of a recovery that a user is asked to approve. */
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { codeOf } from "../../runtime/membership/by-hand.ts";
import { recoveredRoster } from "./account.ts";
import type { RecoveryContext, RecoveryRequest } from "./context.ts";

/**
 * Summarises a recovery session for a user.
 * @param ledger the ledger of a guardian or new device. Without it the request has no `code`
 * @throws ProtocolError `InvalidInput` if the ledger has only some of the new devices, or other
 * keys for them
 */
export function recoveryRequest(
  { params, participants }: Pick<RecoveryContext, "params" | "participants">,
  ledger?: Ledger,
): RecoveryRequest {
  return {
    ...(ledger === undefined ? {} : { code: codeOf(recoveredRoster(ledger, params)) }),
    sponsor: participants.sponsor,
    cooldown: params.cooldown,
    add: params.add.map((one) => one.device),
    remove: params.remove.map((one) => one.device),
    threshold: params.nextThreshold,
  };
}
