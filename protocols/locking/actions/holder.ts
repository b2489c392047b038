/** What whoever wants the lock says and does. */
import { isHeld } from "../../../runtime/account/locks.ts";
import { nextPlace, votesAt } from "../../ballot/places.ts";
import { showVotes } from "../../ballot/shown-vote.ts";
import type { ShownVotes } from "../../ballot/shown-vote.ts";
import type { GiveContext, LockContext, Requested } from "../context.ts";
import type { RequestOperationLock, ReturnOperationLock } from "../events.ts";
import {
  grantAt,
  grantOf,
  isVoid,
  lastReturned,
  latestGrant,
  rowOf,
  votesNeeded,
} from "../rules.ts";

/** Asks for the next token, from now on. */
export function request({ device, params, self, epoch }: LockContext): RequestOperationLock {
  const { ledger } = device.keeper;
  const { operation } = params;
  const next = nextPlace(ledger, rowOf(ledger, operation));
  const granted = latestGrant(ledger, operation)?.token ?? 0;
  const token = Math.max(next, granted + 1, lastReturned(ledger, operation, self) + 1);
  return { token, from: epoch };
}

/**
 * Whether the account says so. Where it does not, and somebody has voted for this device, it does without: else they
 * would have to wait, for the other votes may still come.
 */
export function isGranted(context: Requested): boolean {
  const { device, params, self, session, epoch, Request, turn } = context;
  const { operation, tries } = params;
  const { token, from } = Request;
  const { ledger } = device.keeper;
  const grant = grantAt(ledger, operation, token);
  if (grant?.holder === self && !isVoid(ledger, grant)) {
    // Another session of this device has asked for the same token, and keeps what it was granted.
    if (grant.session !== session) return false;
    const lock = ledger.state.lock(operation);
    const isDecided =
      params.majority === true
        ? epoch < from + params.lease
        : lock?.token === token && isHeld(lock, epoch);
    if (isDecided && grant.from === from) return true;
  }
  const isLast = turn + 1 === tries;
  if (isLast || votesAt(ledger, rowOf(ledger, operation), token).length > 0)
    device.keeper.release(operation, token);
  return false;
}

/** Shows the votes, so that nobody has to wait for them. */
export function hold(context: Requested): ShownVotes {
  const { ledger } = context.device.keeper;
  const row = rowOf(ledger, context.params.operation);
  return showVotes(
    ledger,
    row,
    context.Request.token,
    grantOf(context),
    votesNeeded(context.params),
  );
}

/** Tells the account, and then those who wait for it. */
export function giveBack({ device, params }: GiveContext): ReturnOperationLock {
  const { operation, token } = params;
  device.keeper.release(operation, token);
  return { token };
}
