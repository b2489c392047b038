/** Tells a member that the account has continued from a manual override, which only its own user can make it adopt. */
import type { ProtocolError } from "../../dsl/errors.ts";
import { lossesIn } from "../../runtime/membership/loss.ts";
import { partsOf } from "../account/device.ts";
import type { PendingWork } from "../account/reconcile.ts";
import type { OpenDevice } from "./lifecycle.ts";

/** Epochs for the votes or the proof of a removal to arrive after its announcement. */
const GRACE = 10;

/** The devices that have announced a removal that nothing in this device's ledger accounts for. */
export function devicesAhead({ relay, ledger, account }: OpenDevice): readonly string[] {
  const ahead =
    relay === undefined || relay.state() === "loading" ? [] : relay.room.aheadOfDevice();
  const { recoveries } = partsOf(account);
  const isExplained = (): boolean =>
    lossesIn(ledger).some(({ outcome }) => outcome !== undefined) ||
    recoveries.sessions
      .all()
      .some(
        (attempt) => recoveries.isCommitted(attempt) && recoveries.adopted(attempt) === undefined,
      );
  return ahead.length === 0 || isExplained() ? [] : ahead;
}

export function missedOverride(open: OpenDevice, ahead: readonly string[]): ProtocolError {
  return open.error(
    "InvalidState",
    `${ahead.join(", ")} continued from a manual override that this device has not adopted`,
    "If the owner confirms it, pass the roster of a current member (home.account.agent.ledger.state.roster) to adopt here",
    ahead,
  );
}

export function pendingOverride(open: OpenDevice): readonly PendingWork[] {
  const ahead = devicesAhead(open);
  if (ahead.length === 0) return [];
  const error = missedOverride(open, ahead).message;
  return [{ kind: "membership", subject: "manual override", waitingFor: [open.device.id], error }];
}

/** The user of a restored device has adopted the override once already, and does not expect to be asked again. */
export function watchOverrides(open: OpenDevice): void {
  let reportedFor: string | undefined;
  let cancelTimer: (() => void) | undefined;
  const isDue = (): boolean =>
    open.wasRestored &&
    !open.isClosed &&
    reportedFor !== open.ledger.state.constitution.hash &&
    devicesAhead(open).length > 0;
  const report = (): void => {
    cancelTimer = undefined;
    if (!isDue()) return;
    reportedFor = open.ledger.state.constitution.hash;
    open.options.onError(missedOverride(open, devicesAhead(open)));
  };
  open.watch(() => {
    if (open.isClosed) cancelTimer?.();
    else if (isDue()) cancelTimer ??= open.time.at(open.time.epoch() + GRACE, report);
  });
}
