/**
 * A device's *standing*: where it stands in its account. Calls, `status()` and background work all
 * ask here. They do not look the device up in the constitution, which goes on listing a device
 * that `Home.lost` or a recovery has removed, since that device never adopts the change. Only the
 * ledger and the relay channel go by that constitution, so that the device can still veto.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Constitution, Ledger } from "../../../runtime/index.ts";
import { lossesIn } from "../../../runtime/membership/loss.ts";
import { idsOf } from "./sharing.ts";

/** The part of a standing that follows from the ledger alone. */
export type Membership = "voter" | "guardian" | "awaiting-recovery" | "removed";

export type Standing = Membership | "restoring" | "left-behind" | "closed";

/** The ids of a recovery's sponsor, and of the devices that it adds and removes. */
interface Replacement {
  readonly sponsor: string;
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

export interface OwnRecords {
  readonly ledger: Ledger;
  readonly device: { readonly id: string };
  /** Returns the authentic recovery that has removed this device, if there is one. */
  readonly replacement: () => Replacement | undefined;
  /** Fires when the device closes or is suspended. */
  readonly signal: AbortSignal;
  /**
   * Returns an error while this device is *suspended*: restored from a backup, and read-only until
   * it has caught up. The error says what the device is waiting for.
   */
  readonly suspension: () => ProtocolError | undefined;
  /**
   * Returns an error if the account has adopted a change of members that this device cannot follow
   * by itself. The error says how to follow it.
   */
  readonly missedChange: () => ProtocolError | undefined;
}

export interface Removal {
  /** A manual override counts as a `vote`, since the device has adopted either one. */
  readonly by: "vote" | "loss" | "recovery";
  /** The ids of the voters that the removal has left. */
  readonly remaining: readonly string[];
}

export function standingOf(own: OwnRecords): Standing {
  const isRestoring = own.suspension() !== undefined;
  if (own.signal.aborted && !isRestoring) return "closed";
  const membership = membershipOf(own);
  // Neither catching up nor adopting a roster would help a removed device.
  if (membership === "removed") return membership;
  if (isRestoring) return "restoring";
  return own.missedChange() === undefined ? membership : "left-behind";
}

/** Returns the standing that the device has once it is open and up to date. */
export function membershipOf(own: OwnRecords): Membership {
  if (removalOf(own) !== undefined) return "removed";
  const { state } = own.ledger;
  if (state.member(own.device.id)?.kind === "guardian") return "guardian";
  return idsOf(state.constitution.voters).includes(own.device.id) ? "voter" : "awaiting-recovery";
}

/**
 * Returns how this device was removed, if it was. A removal as lost is not final: it ends if the
 * device adopts a recovery or an override that removes the two reporters instead.
 */
export function removalOf({ ledger, device, replacement }: OwnRecords): Removal | undefined {
  const omitsDevice = ({ members }: Constitution): boolean => !idsOf(members).includes(device.id);
  const { constitution } = ledger.state;
  const voters = idsOf(constitution.voters);
  if (omitsDevice(constitution)) return { by: "vote", remaining: voters };
  const recovery = replacement();
  if (recovery !== undefined) {
    const kept = voters.filter((id) => !recovery.remove.includes(id));
    return { by: "recovery", remaining: [...kept, ...recovery.add].toSorted() };
  }
  const next = lossesIn(ledger)
    .flatMap(({ outcome }) => outcome?.constitution ?? [])
    .find(omitsDevice);
  return next && { by: "loss", remaining: idsOf(next.voters) };
}
