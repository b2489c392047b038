/**
 * Detects and reports forks of the account's membership, and validates manual overrides. A
 * *constitution* is one membership configuration, and its *height* is its sequence number. In a
 * fork, two get a quorum at the same height, and a device keeps the one that it has adopted. A
 * *manual override* is a constitution that users adopt without a vote.
 */
import { isPayloadOf } from "../../../runtime/account/events.ts";
import type { AccountRoster, Constitution, MemoryLedger } from "../../../runtime/index.ts";
import { lossProof, lossReports } from "../../../runtime/membership/loss.ts";
import { votedConstitutions } from "../../../runtime/membership/voted.ts";
import { REJOIN } from "../account/refusal.ts";
import { idsOf, lineageOf } from "../account/sharing.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { successorIn } from "../../../runtime/account/successor.ts";

const BY_HAND =
  "with changedByHand (in aura device: override) on the device of this account that is most up to date";

/** Evidence that two different constitutions were voted for at the same height. */
export interface AccountFork {
  /** A constitution that a quorum voted for, in place of the one that this device adopted at that height. */
  readonly rival: Constitution;
  /** Ids of the devices that voted for the rival constitution. */
  readonly voters: readonly string[];
  /** Hashes of all signed votes at the rival constitution's height, for `ledger.get`. */
  readonly evidence: readonly string[];
}

export function forksIn(ledger: MemoryLedger): readonly AccountFork[] {
  const type = "AdoptConstitution";
  return ledger.rivals().flatMap((rival) => {
    const votes = ledger.events({ session: ledger.account, type, iteration: rival.height });
    const forRival = votes.filter(
      ({ payload }) =>
        isPayloadOf(type, payload) &&
        successorIn(payload, (hash) => ledger.state.past(hash)).hash === rival.hash,
    );
    const voters = [...new Set(forRival.map(({ author }) => author))];
    if (isOverruled(ledger, rival, voters)) return [];
    return { rival, voters, evidence: votes.map(({ hash }) => hash) };
  });
}

/**
 * Returns true if a recovery or a manual override took the rival's place, and the rival has a quorum
 * only with devices that are now removed. Nobody has equivocated then: a lost device can complete a
 * vote that was open when it was removed.
 */
function isOverruled(
  ledger: MemoryLedger,
  rival: Constitution,
  voters: readonly string[],
): boolean {
  const [adopted, base] = lineageOf(ledger).filter(({ height }) => height <= rival.height);
  if (adopted === undefined || base === undefined) return false;
  const isSignedByVoters =
    votedConstitutions(ledger).has(adopted.hash) ||
    lossProof(ledger.events({ session: lossReports.session }), base, adopted, []).length > 0;
  const remaining = voters.filter((id) => ledger.state.member(id) !== undefined);
  return !isSignedByVoters && remaining.length < base.quorum;
}

/** Reports each new fork to `onError` once, and saves this device's side of it. */
export function watchForks(open: DeviceContext): void {
  const { ledger, storage, options } = open;
  const reported = new Set<string>();
  open.watch(() => {
    for (const { rival, voters } of open.isClosed ? [] : forksIn(ledger)) {
      // Skip a fork that was reported, or in which the saved roster already fixes this device's
      // side.
      if (reported.has(rival.hash) || rival.height <= storage.saved().roster.constitution.height)
        continue;
      // Save the current roster, so that after a restart the side of the fork does not depend on
      // the order in which stored events are read.
      storage.save({ roster: ledger.state.roster });
      reported.add(rival.hash);
      const what = `the account has forked: ${voters.join(", ")} voted for a rival membership at height ${rival.height}, which this device ignores`;
      options.onError(
        open.error(
          "InvalidState",
          what,
          "Close any old copy of these devices. If a backup was stolen, remove its device. status().forks has the evidence",
        ),
      );
    }
  });
}

/**
 * Checks a roster that is passed to `Home.adopt`.
 * @throws ProtocolError `InvalidInput` if it is of another account, omits this device, or undoes a
 * change
 */
export function requireAdoptable(open: DeviceContext, roster: AccountRoster): void {
  const fault = reasonToRefuse(open, roster);
  if (fault === undefined) return;
  throw open.error(
    "InvalidInput",
    `this roster ${fault}`,
    open.standing().name === "removed" ||
      !idsOf(roster.constitution.members).includes(open.device.id)
      ? `If this device was removed, ${REJOIN}. Otherwise make the roster ${BY_HAND}`
      : `Make it ${BY_HAND}`,
  );
}

/**
 * Returns why this device must not adopt the roster, as the end of a sentence, or `undefined` if it
 * may.
 */
function reasonToRefuse(
  { ledger, device, storage }: DeviceContext,
  { account, constitution: next }: AccountRoster,
): string | undefined {
  const { constitution: current } = ledger.state;
  if (account !== ledger.account) return "belongs to another account";
  if (next.members.every(({ id }) => id !== device.id)) return "does not include this device";
  if (current.former.some(({ id }) => next.former.every((one) => one.id !== id)))
    return "undoes a removal";
  // Refuse an unknown roster that is no higher than the current one, with two exceptions. It may
  // replace a saved roster of the same height, to correct an earlier manual override. And it may
  // resolve a detected fork.
  const isCurrentSaved = storage.saved().roster.constitution.hash === current.hash;
  const isRival =
    next.height < current.height + (isCurrentSaved ? 0 : 1) &&
    ledger.state.past(next.hash) === undefined;
  return isRival && ledger.rivals().length === 0
    ? "would undo a change that this device has adopted"
    : undefined;
}
