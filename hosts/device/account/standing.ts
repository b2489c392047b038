/**
 * A device's *standing*: where it stands in its account. Calls, `status()` and background work all
 * ask here. They do not look the device up in the constitution, which goes on listing a device
 * that `Home.lost` or a recovery has removed, since that device never adopts the change. Only the
 * ledger and the relay channel go by that constitution, so that the device can still veto.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Constitution } from "../../../runtime/index.ts";
import { idsOf } from "./sharing.ts";

/** The part of a standing that follows from the ledger alone. */
type Membership = "voter" | "guardian" | "awaiting-recovery" | "removed";

export type Standing = Membership | "restoring" | "left-behind" | "closed";

/**
 * The condition that a restored device is waiting for before it may write: a connection to the
 * `relay`, the end of the quiet period (`events`), `another-device` to supply a key or expired
 * events, or the closing of another running copy of itself (`copy-closed`).
 */
export type RestoreNeed = "relay" | "events" | "another-device" | "copy-closed";

/** The state of a device that was restored from a backup, and is read-only until it has caught up. */
export interface Restoring {
  readonly need: RestoreNeed;
  /** The error for a refused write. */
  readonly error: ProtocolError;
}

/** The ids of a recovery's sponsor, and of the devices that it adds and removes. */
interface Replacement {
  readonly sponsor: string;
  readonly add: readonly string[];
  readonly remove: readonly string[];
}

/** What only a device's folder and its relay can tell. */
export interface LocalRecords {
  readonly restoring: Restoring | undefined;
  /** True if a restore was recognised since the device opened, also after it has caught up. */
  readonly wasRestored: boolean;
  /**
   * Present if the account has adopted a change of members that this device cannot follow by
   * itself. The error says how to follow it.
   */
  readonly missedChange: ProtocolError | undefined;
}

export interface OwnRecords extends LocalRecords {
  readonly device: string;
  readonly constitution: Constitution;
  /** The constitutions that the two survivors of a loss have signed, and this device has not adopted. */
  readonly afterLosses: readonly Constitution[];
  /** The authentic recovery that has removed this device. */
  readonly replacement: Replacement | undefined;
  readonly isClosed: boolean;
}

type Removal = {
  /** The ids of the voters that the removal has left. */
  readonly remaining: readonly string[];
} & (
  | {
      /** A manual override counts as a `vote`, since the device has adopted either one. */
      readonly by: "vote" | "loss";
    }
  | { readonly by: "recovery"; readonly recovery: Replacement }
);

/** A standing with its grounds, several of which can hold at once. `name` is the one that prevails. */
export interface DeviceStanding extends Pick<LocalRecords, "restoring" | "missedChange"> {
  readonly name: Standing;
  /** The standing that the device has once it is open and up to date. */
  readonly membership: Membership;
  readonly removal: Removal | undefined;
}

export function standingOf(own: OwnRecords): DeviceStanding {
  const removal = removalOf(own);
  const membership = removal === undefined ? seatOf(own) : "removed";
  // The account has never had the new device of a failed recovery, so it has missed nothing.
  const isStranger = membership === "awaiting-recovery" && !own.wasRestored;
  const missedChange = isStranger ? undefined : own.missedChange;
  const grounds = { membership, removal, restoring: own.restoring, missedChange };
  if (own.isClosed) return { ...grounds, name: "closed" };
  // Neither catching up nor adopting a roster would help a removed device.
  if (membership === "removed") return { ...grounds, name: membership };
  if (own.restoring !== undefined) return { ...grounds, name: "restoring" };
  return { ...grounds, name: missedChange === undefined ? membership : "left-behind" };
}

function seatOf({ device, constitution }: OwnRecords): Membership {
  if (constitution.members.find(({ id }) => id === device)?.kind === "guardian") return "guardian";
  return idsOf(constitution.voters).includes(device) ? "voter" : "awaiting-recovery";
}

/**
 * A removal as lost is not final: it ends if the device adopts a recovery or an override that
 * removes the two reporters instead.
 */
function removalOf(own: OwnRecords): Removal | undefined {
  const { constitution, replacement: recovery } = own;
  const omitsDevice = ({ members }: Constitution): boolean => !idsOf(members).includes(own.device);
  const voters = idsOf(constitution.voters);
  if (omitsDevice(constitution)) return { by: "vote", remaining: voters };
  if (recovery !== undefined) {
    const kept = voters.filter((id) => !recovery.remove.includes(id));
    return { by: "recovery", recovery, remaining: [...kept, ...recovery.add].toSorted() };
  }
  const next = own.afterLosses.find(omitsDevice);
  return next && { by: "loss", remaining: idsOf(next.voters) };
}
