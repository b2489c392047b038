/**
 * Actions of the `holder` role, the device that requests or releases a lock. The account's devices
 * vote on each request, and a *grant* is what they vote for: a holder, a fencing token and a lease.
 * A grant is *void* once its holder has released the token or was removed from the account.
 * `params.operation` is the lock's name, and `turn` counts the tries from 0.
 */
import { isHeld } from "../../../runtime/account/locks.ts";
import { nextOpenNumber, votesAt } from "../../ballot/vote-sequence.ts";
import { showVotes } from "../../ballot/shown-vote.ts";
import type { ShownVotes } from "../../ballot/shown-vote.ts";
import type { GiveContext, LockContext, Requested } from "../context.ts";
import type { RequestOperationLock, ReturnOperationLock } from "../events.ts";
import {
  grantAt,
  requestedGrant,
  isVoid,
  lastReleased,
  latestGrant,
  lockVotes,
  votesNeeded,
} from "../rules.ts";

/**
 * Requests the lock with a lease that starts in the current epoch. The fencing token is the lowest
 * that a quorum can still vote for, that is above the latest grant, and that is above all that this
 * device has released.
 */
export function request({ device, params, self, epoch }: LockContext): RequestOperationLock {
  const { ledger } = device.keeper;
  const { operation } = params;
  const next = nextOpenNumber(ledger, lockVotes(ledger, operation));
  const granted = latestGrant(ledger, operation)?.token ?? 0;
  const token = Math.max(next, granted + 1, lastReleased(ledger, operation, self) + 1);
  return { token, from: epoch };
}

/**
 * Returns true if the ledger shows the lock as granted to this request.
 *
 * Otherwise it releases the requested token as a side effect, if the token has any votes or this is
 * the last try. Late votes could still grant the failed request, so its voters support no other one
 * until it is released or its whole lease has passed.
 */
export function isGranted(context: Requested): boolean {
  const { device, params, self, session, epoch, Request, turn } = context;
  const { operation, tries } = params;
  const { token, from } = Request;
  const { ledger } = device.keeper;
  const grant = grantAt(ledger, operation, token);
  if (grant?.holder === self && !isVoid(ledger, grant)) {
    // If the token went to another session of this device, this request has failed, but releasing
    // the token would take the lock from that session.
    if (grant.session !== session) return false;
    const lock = ledger.state.lock(operation);
    // `state.lock` shows only grants by a full quorum, so for a majority lock check the lease
    // directly.
    const isInForce =
      params.majority === true
        ? epoch < from + params.lease
        : lock?.token === token && isHeld(lock, epoch);
    if (isInForce && grant.from === from) return true;
  }
  const isLastTry = turn + 1 === tries;
  if (isLastTry || votesAt(ledger, lockVotes(ledger, operation), token).length > 0)
    device.keeper.release(operation, token);
  return false;
}

/**
 * Attaches the votes that grant the lock, so that the other devices need not wait for replication.
 */
export function hold(context: Requested): ShownVotes {
  const { ledger } = context.device.keeper;
  const sequence = lockVotes(ledger, context.params.operation);
  return showVotes(
    ledger,
    sequence,
    context.Request.token,
    requestedGrant(context),
    votesNeeded(context.params),
  );
}

/**
 * Records the lock's release on the account's ledger, and returns the payload that notifies the
 * voters.
 */
export function giveBack({ device, params }: GiveContext): ReturnOperationLock {
  const { operation, token } = params;
  device.keeper.release(operation, token);
  return { token };
}
