/**
 * Handles a member that has missed a change of membership. After each removal, the remaining
 * devices move to a relay channel with a new key, and post an *announcement* (a `ChannelNotice`) of
 * that key, from which the member learns that it is behind. It looks in the latest channel for the
 * change's *proof*, such as the votes, and tells its user what it is waiting for. A manual override
 * has no proof, so only the member's own user can make it adopt one.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { lossesIn } from "../../../runtime/membership/loss.ts";
import { partsOf } from "../account/device.ts";
import type { PendingWork } from "../account/reconcile.ts";
import { isNewcomer } from "../network/channel/key-forward.ts";
import type { ChannelNotice } from "../network/channel/notice.ts";
import type { OpenDevice } from "./lifecycle.ts";
import { guardiansOf } from "../account/sharing.ts";
import { isUnheardSinceRestore } from "../account/recovery-set/lost-history.ts";
import { voterIds } from "../account/calls.ts";

/** Epochs to wait for the votes or proof of a removal after its announcement. */
const GRACE = 10;
/**
 * Epochs to wait for an online device to send the latest channel key, and to post the account's
 * events to that channel.
 */
const ANSWER_WAIT = 20;
const ADOPT_ADVICE =
  "pass the roster of a current member (home.account.agent.ledger.state.roster) to adopt here (in aura device: roster there, and adopt here)";

/**
 * Returns the voters that have announced a removal that nothing in this device's ledger explains.
 */
export function devicesAhead(open: OpenDevice): readonly string[] {
  const ahead = open.relay?.accountChannel.board.aheadOfDevice() ?? [];
  return ahead.length > 0 && isUnexplained(open) ? ahead : [];
}

export function leftBehindError(open: OpenDevice, ahead: readonly string[]): ProtocolError {
  return open.error(
    "InvalidState",
    `${ahead.join(", ") || "the account"} adopted a membership change that this device cannot verify, such as a manual override`,
    `If the owner confirms it, ${ADOPT_ADVICE}`,
    ahead,
  );
}

/**
 * Returns the entry for `status().pending` if this device has missed a change, or lacks the latest
 * channel key.
 */
export function pendingMembership(open: OpenDevice): readonly PendingWork[] {
  const error = missedChangeError(open);
  if (error === undefined) return pendingChannelKey(open);
  return [
    { kind: "membership", subject: "roster", waitingFor: error.missing, error: error.message },
  ];
}

/**
 * Returns a pending entry if this device lacks the relay channel's latest key. Its advice mentions
 * a move of the relay, since that would be announced under the missing key.
 */
function pendingChannelKey(open: OpenDevice): readonly PendingWork[] {
  const accountChannel = open.relay?.accountChannel;
  if (accountChannel === undefined) return [];
  const { board, kept } = accountChannel;
  // A restored voter replaces a channel key that it cannot decrypt. If no other device has answered
  // since, they may have left this relay.
  const isUnanswered = board.hasReplacedKey(kept) && isAlone(open) && isUnheardSinceRestore(open);
  if (!board.awaitsKey(kept) && !isUnanswered) return [];
  const waitingFor = isNewcomer(open.ledger, open.device.id)
    ? guardiansOf(open.ledger)
    : voterIds(open).filter((id) => id !== open.device.id);
  const error =
    "If the account has moved, pass the new URL as `relay` to Home.open (aura device open --relay)";
  return [{ kind: "channel-key", subject: "relay", waitingFor, error }];
}

/**
 * Starts watching for a missed change. If one persists, the device looks for its proof in the
 * latest channel, and a restored device also reports it to `onError`.
 */
export function watchMembership(open: OpenDevice): void {
  const isStuck = (): boolean =>
    missedChangeError(open) !== undefined ||
    (isAlone(open) && unadoptedAnnouncement(open) !== undefined && isUnexplained(open));
  whenConditionPersists(open, GRACE, isStuck, () => open.relay?.accountChannel.readAhead());
  // Report to `onError` on a restored device, whose user may have adopted the change once already
  // and does not expect to do so again.
  const mustReport = (): boolean => open.wasRestored && missedChangeError(open) !== undefined;
  whenConditionPersists(open, GRACE + ANSWER_WAIT, mustReport, () =>
    open.options.onError(missedChangeError(open)),
  );
}

/**
 * Calls `act` if the condition holds and still holds `epochs` later, at most once for each
 * constitution.
 */
function whenConditionPersists(
  open: OpenDevice,
  epochs: number,
  holds: () => boolean,
  act: () => void,
): void {
  let timer: { readonly hash: string; readonly cancel: () => void } | undefined;
  open.watch(() => {
    const { hash } = open.ledger.state.constitution;
    if (timer?.hash === hash && !open.isClosed) return;
    timer?.cancel();
    timer = undefined;
    if (open.isClosed || !holds()) return;
    const cancel = open.time.at(open.time.epoch() + epochs, () => {
      if (holds()) act();
      else timer = undefined;
    });
    timer = { hash, cancel };
  });
}

/**
 * Returns the latest announcement of a removal that this device has not adopted. Its author is not
 * verified.
 */
function unadoptedAnnouncement({ relay }: OpenDevice): ChannelNotice | undefined {
  return relay?.accountChannel.board.laterNotice();
}

/**
 * Returns the error to show if this device cannot explain an announcement, and either a known voter
 * made it or the device is cut off from the account. Anything else may be junk from a removed
 * device. The advice depends on whether the announcement still lists this device.
 */
function missedChangeError(open: OpenDevice): ProtocolError | undefined {
  const notice = unadoptedAnnouncement(open);
  if (notice === undefined || !isUnexplained(open)) return undefined;
  const { relay, device, ledger } = open;
  const ahead = devicesAhead(open);
  const isCutOff =
    relay?.state() === "locked-out" || !reachesVoter(open) || (open.wasRestored && isAlone(open));
  if (ahead.length === 0 && !isCutOff) return undefined;
  const { what, todo } = leftBehindError(
    open,
    ahead.filter((id) => id !== device.id),
  );
  const members = new Set(notice.boxes.map(({ to }) => to));
  if (!members.delete(device.id))
    return open.error(
      "InvalidState",
      `${what}, and the latest key-rotation announcement no longer lists this device`,
      `If it was removed, join again from a new folder under a new name. If it is still a member, ${ADOPT_ADVICE}`,
    );
  const helpers = [...members].filter((id) => !guardiansOf(ledger).includes(id));
  if (helpers.length === 0 || relay?.client.logs?.() === undefined)
    return open.error("InvalidState", what, todo);
  const advice = `After a recovery or a loss, bring one of ${helpers.join(", ")} online, and this device catches up. If it does not, and the owner confirms the change, ${ADOPT_ADVICE}`;
  return open.error("InvalidState", what, advice, helpers);
}

/** Returns true if the account has other voters and none of them is connected. */
function isAlone(open: OpenDevice): boolean {
  const others = voterIds(open).filter((id) => id !== open.device.id);
  return others.length > 0 && others.every((id) => !open.network.connected.includes(id));
}

/**
 * Returns true if this device is a voter or is connected to one. An unverifiable announcement is
 * then junk from a removed device, or its proof is about to arrive.
 */
function reachesVoter({ ledger, device, network }: OpenDevice): boolean {
  return voterIds({ ledger }).some((id) => id === device.id || network.connected.includes(id));
}

/**
 * Returns true if this device has read the relay, and knows of no confirmed loss or recovery that
 * would account for an announcement.
 */
function isUnexplained(open: OpenDevice): boolean {
  const { relay, ledger, account } = open;
  return (
    relay?.state() !== "loading" &&
    !open.isBeforeRecovery() &&
    lossesIn(ledger).every(({ outcome }) => outcome === undefined) &&
    !partsOf(account).outcomes.hasUnadopted()
  );
}
