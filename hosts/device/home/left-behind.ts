/**
 * Tells a member that the account has continued without it: from a manual override, or from changes
 * whose proof the relay has lost or keeps under a channel key that it lacks. Only its own user can make it adopt the result.
 */
import type { ProtocolError } from "../../../dsl/errors.ts";
import { lossesIn } from "../../../runtime/membership/loss.ts";
import { partsOf } from "../account/device.ts";
import type { PendingWork } from "../account/reconcile.ts";
import type { OpenDevice } from "./lifecycle.ts";
import { voterIds } from "../account/calls.ts";

/** Epochs for the votes or the proof of a removal to arrive after its announcement. */
const GRACE = 10;

/** The voters that have announced a removal that nothing in this device's ledger accounts for. */
export function devicesAhead(open: OpenDevice): readonly string[] {
  const ahead = open.relay?.accountChannel.board.aheadOfDevice() ?? [];
  return ahead.length > 0 && isUnexplained(open) ? ahead : [];
}

export function leftBehind(open: OpenDevice, ahead: readonly string[]): ProtocolError {
  return open.error(
    "InvalidState",
    `${ahead.join(", ") || "the account"} continued from a change of members that this device cannot verify, such as a manual override`,
    "If the owner confirms it, pass the roster of a current member (home.account.agent.ledger.state.roster) to adopt here",
    ahead,
  );
}

export function pendingMembership(open: OpenDevice): readonly PendingWork[] {
  const error = errorOf(open)?.message;
  if (error === undefined) return pendingKey(open);
  return [{ kind: "membership", subject: "roster", waitingFor: [open.device.id], error }];
}

/** A later move of the relay is announced under the key that this device lacks. */
function pendingKey(open: OpenDevice): readonly PendingWork[] {
  const accountChannel = open.relay?.accountChannel;
  if (accountChannel?.board.awaitsKey(accountChannel.kept) !== true) return [];
  const waitingFor = voterIds(open).filter((id) => id !== open.device.id);
  const error = "If the account has moved, pass the new URL as `relay` to Home.open";
  return [{ kind: "channel-key", subject: "relay", waitingFor, error }];
}

/** The user of a restored device may have adopted the change once already, and does not expect to be asked again. */
export function watchMembership(open: OpenDevice): void {
  let reportedFor: string | undefined;
  let cancelTimer: (() => void) | undefined;
  const dueError = (): ProtocolError | undefined =>
    open.wasRestored && !open.isClosed && reportedFor !== open.ledger.state.constitution.hash
      ? errorOf(open)
      : undefined;
  const report = (): void => {
    const error = dueError();
    cancelTimer = undefined;
    if (error === undefined) return;
    reportedFor = open.ledger.state.constitution.hash;
    open.options.onError(error);
  };
  open.watch(() => {
    if (open.isClosed) cancelTimer?.();
    else if (dueError() !== undefined)
      cancelTimer ??= open.time.at(open.time.epoch() + GRACE, report);
  });
}

function errorOf(open: OpenDevice): ProtocolError | undefined {
  const ahead = devicesAhead(open);
  const accountChannel = open.relay?.accountChannel;
  // No device answers a request for a channel key that has been rotated again.
  const isCutOff = accountChannel?.state === "locked-out" || !reachesVoter(open);
  const isBehind =
    isCutOff && accountChannel?.board.hasLaterNotice() === true && isUnexplained(open);
  return ahead.length > 0 || isBehind ? leftBehind(open, ahead) : undefined;
}

/** If so, an announcement that nobody here can verify is junk from a removed device, or its proof is on the way. */
function reachesVoter({ ledger, device, network }: OpenDevice): boolean {
  return voterIds({ ledger }).some((id) => id === device.id || network.connected.includes(id));
}

function isUnexplained({ relay, ledger, account }: OpenDevice): boolean {
  const { recoveries } = partsOf(account);
  return (
    relay?.state() !== "loading" &&
    lossesIn(ledger).every(({ outcome }) => outcome === undefined) &&
    recoveries.sessions
      .all()
      .every(
        (attempt) => !recoveries.isCommitted(attempt) || recoveries.adopted(attempt) !== undefined,
      )
  );
}
