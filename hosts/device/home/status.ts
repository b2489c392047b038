/** Builds the result of `Home.status`, and the change notifications of `Home.subscribe`. */
import { present } from "../../../dsl/support/defined-fields.ts";
import { formatOf } from "../../../runtime/ledger/format-support.ts";
import type { GroupKey, Member } from "../../../runtime/index.ts";
import type { AccountStatus } from "../account/status.ts";
import type { RestoreNeed } from "../account/standing.ts";
import type { DocumentCustody } from "../documents/custody.ts";
import { forksIn } from "../members/forks.ts";
import type { AccountFork } from "../members/forks.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { LossStatus, Losses } from "../members/lost.ts";
import type { KeptOrphans, OrphanStatus } from "../sessions/orphans.ts";
import { pendingMembership } from "../members/left-behind.ts";
import type { RefusedEvents } from "../context/refused-events.ts";
import { liveMembers } from "../account/sharing.ts";

interface MemberStatus {
  /** The member's device id. */
  readonly id: string;
  /** A `device` can vote; a `guardian` only helps with recovery. */
  readonly kind: Member["kind"];
  /** Whether the member is this device or is connected to it. */
  readonly online: boolean;
  /** The newest storage and wire format that the member has advertised. */
  readonly format: number;
}

/** The result of `Home.status`. @tier everyday */
export interface HomeStatus extends AccountStatus {
  /** The account's devices and guardians. */
  readonly members: readonly MemberStatus[];
  /** The number of devices that must approve a change. */
  readonly quorum: number;
  /** The state of the relay connection; `none` if the account has no relay. */
  readonly relay: "connected" | "disconnected" | "none";
  /**
   * The reports of lost devices, made with `Home.lost`, for which this device has not yet adopted
   * the change of membership.
   */
  readonly losses: readonly LossStatus[];
  /** Conflicting membership votes, as after a copy of a device has changed the account. */
  readonly forks: readonly AccountFork[];
  /** The orphans that the device keeps until it is opened with `onOrphan`. Absent if there are none. */
  readonly orphans?: readonly OrphanStatus[];
  /** The condition that a restored device is waiting for. Present only while it is read-only. */
  readonly restoring?: RestoreNeed;
  /**
   * Identifies the latest restore from a backup that this device has recognised, and stays until the next one. If it
   * differs from the value that your application has stored, its own state may be out of date.
   */
  readonly restoreId?: string;
}

/** A change reported by `Home.subscribe`, with the new value. Later releases may add kinds. @tier everyday */
export type HomeChange =
  | { readonly kind: "members"; readonly members: readonly Member[] }
  | { readonly kind: "keys"; readonly keys: readonly GroupKey[] }
  | { readonly kind: "connections"; readonly connected: readonly string[] }
  | { readonly kind: "losses"; readonly losses: readonly LossStatus[] }
  | { readonly kind: "forks"; readonly forks: readonly AccountFork[] }
  | { readonly kind: "restoring"; readonly restoring: RestoreNeed | undefined }
  | { readonly kind: "status"; readonly status: HomeStatus };

/** The parts that a device's status describes. */
export interface StatusSources {
  readonly open: DeviceContext;
  readonly losses: Losses;
  readonly documents: DocumentCustody;
  readonly orphans: KeptOrphans;
  readonly refusedEvents: RefusedEvents;
}

/**
 * Completes the account's `status` with this device's view: members, connections, reports of lost
 * devices, and further pending work.
 */
export function statusOf(sources: StatusSources, status: AccountStatus): HomeStatus {
  const { open, losses } = sources;
  const { ledger, device, network, relay } = open;
  const { quorum } = ledger.state.constitution;
  const online = new Set([device.id, ...network.connected]);
  const documents = sources.documents.status();
  // A member that has missed a change of membership cannot know what the guardians hold, so it must
  // not report `recoverable`.
  const knowsLatestMembership =
    pendingMembership(open).length === 0 && losses.status().every(({ confirmed }) => !confirmed);
  const { name: standing, restoring } = open.standing();
  const orphans = sources.orphans.status;
  const isSafe = knowsLatestMembership && !documents.isAtRisk;
  return {
    ...status,
    standing,
    recoverable: status.recoverable && isSafe,
    kits: status.kits.map((kit) => ({ ...kit, recoverable: kit.recoverable && isSafe })),
    pending: sources.refusedEvents.explain([
      ...status.pending,
      ...(standing === "removed" ? [] : documents.pending),
    ]),
    members: liveMembers(ledger).map(({ id, kind }) => ({
      id,
      kind,
      online: online.has(id),
      format: formatOf(ledger, id),
    })),
    quorum,
    relay: relay === undefined ? "none" : relay.client.isConnected() ? "connected" : "disconnected",
    losses: losses.status(),
    forks: forksIn(ledger),
    ...(orphans.length > 0 && { orphans }),
    ...present({ restoring: restoring?.need, restoreId: open.storage.lastRestore.id }),
  };
}

/**
 * Returns the current value of every kind of `HomeChange` except `status`. The caller compares them
 * with earlier values to find what has changed.
 */
export function subscribedValues({ open, losses }: StatusSources): readonly HomeChange[] {
  return [
    { kind: "members", members: open.ledger.state.constitution.members },
    { kind: "keys", keys: open.ledger.state.constitution.keys },
    { kind: "connections", connected: open.network.connected.toSorted() },
    { kind: "losses", losses: losses.status() },
    { kind: "forks", forks: forksIn(open.ledger) },
    { kind: "restoring", restoring: open.standing().restoring?.need },
  ];
}
