/**
 * Detects that this member has missed a removal, and tells its user how to catch up.
 *
 * After each removal, the remaining devices rotate the relay channel's key and post an
 * *announcement* (`ChannelNotice`) with the number of members removed so far. If this member's
 * ledger shows fewer, either it is behind, or a removed device has forged the announcement. The
 * member then reads the new channel, in search of the votes or signatures that prove the removal. A
 * manual override has no such proof, so the user must pass the new roster to `Home.adopt`.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { lossesIn } from "../../../runtime/membership/loss.ts";
import type { PendingWork } from "../account/follow-up.ts";
import { isNewcomer } from "../network/channel/key-forward.ts";
import type { ChannelNotice } from "../network/channel/notice.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { RememberedChange } from "./remembered-change.ts";
import { guardiansOf } from "../account/sharing.ts";
import { isUnheardSinceRestore } from "../account/recovery-set/lost-history.ts";
import { NOT_ADOPTED } from "../account/recovery/outcome.ts";
import { otherVoters, voterIds } from "../account/calls.ts";
import { ON_MEMBERS } from "../account/follow-up.ts";
import { isBeforeRecovery } from "../context/restore.ts";
import { until, isReadingRelay } from "../context/waits.ts";
import type { DeviceStanding } from "../account/standing.ts";

type RestoreState = Pick<DeviceStanding, "restoring">;

/**
 * Epochs to wait for the votes or proof of a member's removal, after the resulting key rotation is
 * announced.
 */
const PROOF_WAIT = 10;
/**
 * Epochs to wait for an online device to send the latest channel key, and to post the account's
 * events to that channel.
 */
const ANSWER_WAIT = 20;
const ADOPT_ADVICE =
  "pass the roster of a current member (home.account.agent.ledger.state.roster) to adopt here (in aura device: roster there, and adopt here)";

/**
 * Returns the voters that have announced a removal unknown to this device. The list is empty while
 * the device may still learn of that removal by itself.
 */
export function devicesAhead(open: DeviceContext): readonly string[] {
  const ahead = announcers(open);
  return ahead.length > 0 && cannotCatchUp(open, open.standing()) ? ahead : [];
}

function announcers({ relay }: DeviceContext): readonly string[] {
  return relay?.accountChannel.board.aheadOfDevice() ?? [];
}

/**
 * Builds the error which says that the devices `ahead` have adopted a change that this device
 * cannot verify.
 */
export function leftBehindError(open: DeviceContext, ahead: readonly string[]): ProtocolError {
  return open.error(
    "InvalidState",
    `${ahead.join(", ") || "the account"} adopted a membership change that this device cannot verify, such as a manual override`,
    `If the owner confirms it, ${ADOPT_ADVICE}`,
    ahead,
  );
}

/**
 * Returns the entry for `status().pending` if this device has missed a membership change, or lacks
 * the relay channel's latest key.
 */
export function pendingMembership(open: DeviceContext): readonly PendingWork[] {
  const error = open.standing().missedChange;
  if (error === undefined) return pendingChannelKey(open);
  return [
    { kind: "membership", subject: "roster", waitingFor: error.missing, error: error.message },
  ];
}

/**
 * Returns a pending entry if this device lacks the relay channel's latest key. The entry suggests
 * that the account may have moved to another relay, since a move is announced under that key and
 * this device would not see it.
 */
function pendingChannelKey(open: DeviceContext): readonly PendingWork[] {
  const accountChannel = open.relay?.accountChannel;
  if (accountChannel === undefined) return [];
  const { board, kept } = accountChannel;
  // A restored voter that cannot decrypt the channel key announces a new one, and so seems to be up
  // to date. If no other voter has been heard since, they may have left this relay.
  const isUnanswered =
    board.hasReplacedKey(kept) && seesNoOtherVoter(open) && isUnheardSinceRestore(open);
  if (!board.awaitsKey(kept) && !isUnanswered) return [];
  // The new device of a recovery gets the key from a guardian, and any other member from a voter.
  const waitingFor = isNewcomer(open.ledger, open.device.id)
    ? guardiansOf(open.ledger)
    : otherVoters(open);
  const error =
    "If the account has moved, pass the new URL as `relay` to Home.open (aura device open --relay)";
  return [{ kind: "channel-key", subject: "relay", waitingFor, error }];
}

/** Finds the change that this device has missed, for its standing, and looks for that change's proof. */
export class MissedChanges {
  readonly #open: DeviceContext;
  readonly #remembered: RememberedChange;

  constructor(open: DeviceContext) {
    this.#open = open;
    this.#remembered = new RememberedChange(open);
    open.watch(() => this.#remembered.update(missedChangeError(open, open.standing())));
    open.reconciler.add({
      kind: "membership",
      on: [...ON_MEMBERS, "restoring"],
      watch: (wake) => open.watch(wake),
      due: () => {
        const { hash } = open.ledger.state.constitution;
        const run = (): Promise<void> => searchForProof(open, hash);
        return isStuck(open) ? [{ subject: hash, waitingFor: [], run }] : [];
      },
      pending: () => pendingMembership(open),
    });
  }

  /** The standing rests on this, so nothing that it calls may ask for the standing. */
  error(restore: RestoreState): ProtocolError | undefined {
    return (
      missedChangeError(this.#open, restore) ??
      divergedError(this.#open) ??
      this.#remembered.error()
    );
  }
}

function isStuck(open: DeviceContext): boolean {
  const standing = open.standing();
  return (
    missedChangeError(open, standing) !== undefined ||
    (seesNoOtherVoter(open) &&
      unadoptedAnnouncement(open) !== undefined &&
      cannotCatchUp(open, standing))
  );
}

/**
 * Reads the latest channel if the device stays stuck at the constitution `hash`. The search then
 * lasts for as long as that constitution, so that it starts and is reported only once.
 */
async function searchForProof(open: DeviceContext, hash: string): Promise<void> {
  const isOver = (): boolean =>
    open.closing.aborted || open.ledger.state.constitution.hash !== hash;
  const movesOnWithin = (epochs: number): Promise<boolean> => until(open, isOver, epochs);
  if ((await movesOnWithin(PROOF_WAIT)) || !isStuck(open)) return;
  open.relay?.accountChannel.readAhead();
  if (await movesOnWithin(ANSWER_WAIT)) return;
  // The user of a restored device may have adopted the change once already, and does not expect to
  // do so again.
  const mustReport = (): boolean =>
    open.wasRestored && missedChangeError(open, open.standing()) !== undefined;
  await until(open, () => isOver() || mustReport(), Infinity);
  if (!isOver()) open.options.onError(missedChangeError(open, open.standing()));
  await movesOnWithin(Infinity);
}

/** Returns an error if this device cannot adopt a recovery, because its own membership has changed. */
function divergedError(open: DeviceContext): ProtocolError | undefined {
  if (open.account.recovering.outcomes.unfollowedRemoval() !== "diverged") return undefined;
  const [what, remedy] = NOT_ADOPTED.diverged;
  return open.error("InvalidState", what, `If you asked for the recovery, ${remedy}`);
}

/**
 * Returns the latest announcement of a removal that this device has not adopted. Its author is not
 * verified.
 */
function unadoptedAnnouncement({ relay }: DeviceContext): ChannelNotice | undefined {
  return relay?.accountChannel.board.laterNotice();
}

/**
 * Returns the error to show if this device has missed a removal. Since a removed device can forge
 * an announcement, it is believed only if a known voter signed it or this device is cut off from
 * the account. The advice depends on whether the announcement lists this device as a recipient.
 */
function missedChangeError(open: DeviceContext, restore: RestoreState): ProtocolError | undefined {
  const notice = unadoptedAnnouncement(open);
  if (notice === undefined || !cannotCatchUp(open, restore)) return undefined;
  const { relay, device, ledger } = open;
  // A member that has missed several removals follows them one key after the other.
  if (relay?.accountChannel.isTryingKey === true) return undefined;
  const ahead = announcers(open);
  const isCutOff =
    relay?.state() === "locked-out" ||
    !reachesVoter(open) ||
    (open.wasRestored && seesNoOtherVoter(open));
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
  // The listed devices can post the proof of the removal in the new channel, if the relay has the
  // log protocol.
  const helpers = [...members].filter((id) => !guardiansOf(ledger).includes(id));
  if (helpers.length === 0 || relay?.client.logs?.() === undefined)
    return open.error("InvalidState", what, todo);
  const advice = `After a recovery or a loss, bring one of ${helpers.join(", ")} online, and this device catches up. If it does not, and the owner confirms the change, ${ADOPT_ADVICE}`;
  return open.error("InvalidState", what, advice, helpers);
}

/** Returns true if the account has other voters and none of them is connected. */
function seesNoOtherVoter(open: DeviceContext): boolean {
  const others = otherVoters(open);
  return others.length > 0 && others.every((id) => !open.network.connected.includes(id));
}

/**
 * Returns true if this device is a voter or is connected to one, and so would normally receive the
 * proof of a real removal.
 */
function reachesVoter({ ledger, device, network }: DeviceContext): boolean {
  return voterIds({ ledger }).some((id) => id === device.id || network.connected.includes(id));
}

/**
 * Returns true if nothing under way would bring this device up to date with an announced removal of
 * a member: it is not still reading the relay, and knows of no confirmed loss or recovery that it
 * has yet to adopt.
 */
function cannotCatchUp(open: DeviceContext, { restoring }: RestoreState): boolean {
  const { ledger, account } = open;
  return (
    !isReadingRelay(open) &&
    !(restoring !== undefined && isBeforeRecovery(open)) &&
    lossesIn(ledger).every(({ outcome }) => outcome === undefined) &&
    !account.recovering.outcomes.hasUnadopted()
  );
}
