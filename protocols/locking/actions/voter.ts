/**
 * Actions of the `voter` role in the lock protocol. Each request for a lock runs in its own
 * session. A voter ranks the requests of all sessions by a hash that every voter computes alike, so
 * that concurrent requests do not split the vote.
 */
import { Rivals } from "../../ballot/rivals.ts";
import { showVote } from "../../ballot/shown-vote.ts";
import type { ShownVote } from "../../ballot/shown-vote.ts";
import type { Requested } from "../context.ts";
import { canGrant, requestedGrant, grantsVotedForBy, lockVotes } from "../rules.ts";
import type { Grant } from "../rules.ts";

/**
 * The latest request from each device, per voter and lock. It is module state because it must span
 * sessions.
 */
const competingRequests = new Rivals<Grant>();

/** Records this session's request among the competing requests for the lock. */
export function hear(context: Requested): true {
  const { device, params, participants } = context;
  const sequence = lockVotes(device.keeper.ledger, params.operation);
  competingRequests.hear(device.keeper, sequence, participants.holder, requestedGrant(context));
  return true;
}

/**
 * Votes for the best-ranked request that the voting rules allow, which may be another session's,
 * and returns a copy of the vote. Abstains if the rules allow none. If this device has already
 * voted on the requested fencing token, repeats that vote.
 */
export async function vote(context: Requested): Promise<ShownVote> {
  const { self, epoch, params, Request } = context;
  const { keeper } = context.device;
  const { ledger } = keeper;
  const cast = await keeper.vote(() => {
    const alreadyVotedFor = grantsVotedForBy(ledger, params.operation, self);
    const requests = competingRequests.inOrder(keeper, lockVotes(ledger, params.operation));
    const payload =
      alreadyVotedFor.find(({ token }) => token === Request.token) ??
      requests.find((grant) => canGrant(ledger, { device: self, epoch }, grant));
    return payload === undefined ? undefined : { type: "GrantOperationLock", payload };
  });
  return showVote(cast);
}
