/**
 * Keeps a device from completing a change of the constitution after a recovery has replaced that
 * constitution. The change may have lacked only this device's vote for weeks, and no device that
 * adopts it can follow the recovery any more.
 */
import type { RivalRecovery } from "../../../../runtime/membership/keeper.ts";
import { otherVoters } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { RecoveryOutcomes } from "./outcome.ts";
import { idsOf } from "../sharing.ts";

/** @param parts is a function, since the keeper is built before them */
export function rivalRecovery(parts: () => readonly [KeyContext, RecoveryOutcomes]): RivalRecovery {
  return {
    isPossible: (successor) => {
      const [context, outcomes] = parts();
      return (
        context.recoveries.removing(context.device.id) !== undefined ||
        outcomes.isAboutToAdopt() ||
        // Revoking the kit is the owner's answer to a thief's recovery, so that vote does not wait.
        context.kits.inCooldown().some((kit) => !idsOf(successor?.former ?? []).includes(kit)) ||
        mayMissOne(context)
      );
    },
    watch: (wake) => {
      const [{ reconciler, backlog, kits }] = parts();
      const stops = [reconciler.watch(wake), backlog?.watch(wake), kits.watch(wake)];
      return () => stops.forEach((stop) => stop?.());
    },
  };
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
