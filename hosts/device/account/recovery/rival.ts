/**
 * Keeps a device from completing a change of the constitution after a recovery has replaced that
 * constitution. The change may have lacked only this device's vote for weeks, and no device that
 * adopts it can follow the recovery any more.
 */
import type { Constitution } from "../../../../runtime/index.ts";
import type { RivalRecovery } from "../../../../runtime/membership/keeper.ts";
import { nextMoveIn, proposalsIn, votedBy } from "../../../../runtime/membership/proceedings.ts";
import { otherVoters } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import type { PendingWork } from "../follow-up.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { RecoveryOutcomes } from "./outcome.ts";
import { idsOf } from "../sharing.ts";

const AWAITS_ANSWER =
  "A recovery has committed, and this device's vote could split the account. Accept or refuse the recovery in policy.recovery.isWanted";
const AWAITS_RELAY =
  "This device votes once it has read the relay, which may have a recovery. Connect it to the relay";

/** @param parts is a function, since the keeper is built before them */
export function rivalRecovery(parts: () => readonly [KeyContext, RecoveryOutcomes]): RivalRecovery {
  return {
    isPossible: (successor) => whyVoteWaits(...parts(), successor) !== undefined,
    watch: (wake) => {
      const [{ reconciler, backlog, kits }] = parts();
      const stops = [reconciler.watch(wake), backlog?.watch(wake), kits.watch(wake)];
      return () => stops.forEach((stop) => stop?.());
    },
  };
}

/** Returns the reason to hold the vote for `successor`, or the final signature on a loss, if there is one. */
export function whyVoteWaits(
  context: KeyContext,
  outcomes: RecoveryOutcomes,
  successor?: Constitution,
): string | undefined {
  const isRecovered =
    context.recoveries.removing(context.device.id) !== undefined ||
    outcomes.isAboutToAdopt() ||
    // Revoking the kit is the owner's answer to a thief's recovery, so that vote does not wait.
    context.kits.inCooldown().some((kit) => !idsOf(successor?.former ?? []).includes(kit));
  if (isRecovered) return AWAITS_ANSWER;
  return mayMissOne(context) ? AWAITS_RELAY : undefined;
}

/** Returns an entry for `status().pending` if the consensus needs this device's vote, and that waits. */
export function pendingVote(
  context: KeyContext,
  outcomes: RecoveryOutcomes,
): readonly PendingWork[] {
  const { ledger, device } = context;
  const proposals = proposalsIn(ledger);
  if (proposals.length === 0 || votedBy(ledger, device.id).length > 0) return [];
  const move = nextMoveIn(ledger, device.id, proposals, () => false);
  const error = move?.kind === "vote" ? whyVoteWaits(context, outcomes, move.successor) : undefined;
  if (error === undefined) return [];
  return [{ kind: "vote", subject: "the next membership", waitingFor: [], error }];
}

/** Returns true if the relay may have a recovery that this device has not read. */
function mayMissOne(context: KeyContext): boolean {
  const { ledger, backlog, home, kits } = context;
  const others = otherVoters(context);
  // A sole device changes its keys without a network.
  if (others.length === 0) return false;
  if (ledger.state.constitution.members.every(({ kind }) => kind !== "guardian")) return false;
  if (backlog?.isUnread() === true || kits.mayMissCommit()) return true;
  // Devices that are connected directly can still change the account while the relay is down.
  const online = onlineMembers(context);
  return !home.hasReadRelay() && others.every((id) => !online.includes(id));
}
