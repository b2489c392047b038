/**
 * A member that the account has continued without looks for the proof in the latest relay channel, and tells its user
 * what it waits for. A manual override has no proof: only the member's own user can make it adopt the result.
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

/** Epochs for the votes or the proof of a removal to arrive after its announcement. */
const GRACE = 10;
/** Epochs for an online device to send the latest channel key, and to refill that mailbox. */
const ANSWER_WAIT = 20;
const ADOPT =
  "pass the roster of a current member (home.account.agent.ledger.state.roster) to adopt here (in aura device: roster there, and adopt here)";

/** The voters that have announced a removal that nothing in this device's ledger accounts for. */
export function devicesAhead(open: OpenDevice): readonly string[] {
  const ahead = open.relay?.accountChannel.board.aheadOfDevice() ?? [];
  return ahead.length > 0 && isUnexplained(open) ? ahead : [];
}

export function leftBehind(open: OpenDevice, ahead: readonly string[]): ProtocolError {
  return open.error(
    "InvalidState",
    `${ahead.join(", ") || "the account"} continued from a change of members that this device cannot verify, such as a manual override`,
    `If the owner confirms it, ${ADOPT}`,
    ahead,
  );
}

export function pendingMembership(open: OpenDevice): readonly PendingWork[] {
  const error = errorOf(open);
  if (error === undefined) return pendingKey(open);
  return [
    { kind: "membership", subject: "roster", waitingFor: error.missing, error: error.message },
  ];
}

/** A later move of the relay is announced under the key that this device lacks. */
function pendingKey(open: OpenDevice): readonly PendingWork[] {
  const accountChannel = open.relay?.accountChannel;
  if (accountChannel === undefined) return [];
  const { board, kept } = accountChannel;
  // A voter replaces a key that it cannot open, perhaps at a relay that the others have left.
  const isUnanswered = board.hasReplacedKey(kept) && isAlone(open) && isUnheardSinceRestore(open);
  if (!board.awaitsKey(kept) && !isUnanswered) return [];
  const waitingFor = isNewcomer(open.ledger, open.device.id)
    ? guardiansOf(open.ledger)
    : voterIds(open).filter((id) => id !== open.device.id);
  const error =
    "If the account has moved, pass the new URL as `relay` to Home.open (aura device open --relay)";
  return [{ kind: "channel-key", subject: "relay", waitingFor, error }];
}

export function watchMembership(open: OpenDevice): void {
  const isStuck = (): boolean =>
    errorOf(open) !== undefined ||
    (isAlone(open) && laterNotice(open) !== undefined && isUnexplained(open));
  whenLasting(open, GRACE, isStuck, () => open.relay?.accountChannel.readAhead());
  // The user of a restored device may have adopted the change once already, and does not expect to be asked again.
  const isDue = (): boolean => open.wasRestored && errorOf(open) !== undefined;
  whenLasting(open, GRACE + ANSWER_WAIT, isDue, () => open.options.onError(errorOf(open)));
}

/** Acts once for each constitution under which the condition lasts for so many epochs. */
function whenLasting(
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

function laterNotice({ relay }: OpenDevice): ChannelNotice | undefined {
  return relay?.accountChannel.board.laterNotice();
}

function errorOf(open: OpenDevice): ProtocolError | undefined {
  const notice = laterNotice(open);
  if (notice === undefined || !isUnexplained(open)) return undefined;
  const { relay, device, ledger } = open;
  const ahead = devicesAhead(open);
  const isCutOff =
    relay?.state() === "locked-out" || !reachesVoter(open) || (open.wasRestored && isAlone(open));
  if (ahead.length === 0 && !isCutOff) return undefined;
  const { what, todo } = leftBehind(
    open,
    ahead.filter((id) => id !== device.id),
  );
  const members = new Set(notice.boxes.map(({ to }) => to));
  if (!members.delete(device.id))
    return open.error(
      "InvalidState",
      `${what}, and the latest announcement no longer lists this device`,
      `If it was removed, join again from a new folder under a new name. If it is still a member, ${ADOPT}`,
    );
  const helpers = [...members].filter((id) => !guardiansOf(ledger).includes(id));
  if (helpers.length === 0 || relay?.client.logs?.() === undefined)
    return open.error("InvalidState", what, todo);
  const advice = `After a recovery or a loss, bring one of ${helpers.join(", ")} online, and this device catches up. If it does not, and the owner confirms the change, ${ADOPT}`;
  return open.error("InvalidState", what, advice, helpers);
}

/** Whether there are other voters, and none is connected. */
function isAlone(open: OpenDevice): boolean {
  const others = voterIds(open).filter((id) => id !== open.device.id);
  return others.length > 0 && others.every((id) => !open.network.connected.includes(id));
}

/** If so, an announcement that nobody here can verify is junk from a removed device, or its proof is on the way. */
function reachesVoter({ ledger, device, network }: OpenDevice): boolean {
  return voterIds({ ledger }).some((id) => id === device.id || network.connected.includes(id));
}

function isUnexplained(open: OpenDevice): boolean {
  const { relay, ledger, account } = open;
  return (
    relay?.state() !== "loading" &&
    !open.isBeforeRecovery() &&
    lossesIn(ledger).every(({ outcome }) => outcome === undefined) &&
    !partsOf(account).outcomes.hasUnadopted()
  );
}
