/**
 * The parts of a device that every account operation uses. An account is one user's group of
 * devices, which share a replicated ledger and threshold keys. Its current members and keys are
 * listed in its *constitution*. An *invitation* is a protocol session in which this device has a
 * role, and which it can join or decline through its `agent`.
 */
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { KeptShares } from "../../../protocols/index.ts";
import type { AccountKeeper, DeviceAgent, Invitation } from "../../../runtime/index.ts";
import { isOutdated } from "../../../runtime/ledger/format-support.ts";
import { answerInvitations } from "../../../runtime/session/open/answer-invitations.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import type { AccountKeys } from "./keys.ts";
import type { AccountDeviceOptions } from "./options.ts";
import type { AccountReconciler } from "./account-reconciler.ts";
import { standingOf } from "./standing.ts";
import type { DeviceStanding, LocalRecords, OwnRecords } from "./standing.ts";
import type { KitServices } from "./kit-services.ts";
import { liveMembers } from "./sharing.ts";

/**
 * Describes this device's own removal to `beforeLeaving`, just before the device proposes
 * or votes for it.
 */
export interface Leaving {
  /**
   * True if this device's user requested the removal, so that there is a caller to receive an
   * error.
   */
  readonly isOwnCall: boolean;
  readonly signal: AbortSignal | undefined;
}

/** What the account's operations need from the device's folder, relay and documents. */
export interface HomeServices {
  readonly records: () => LocalRecords;
  readonly hasReadRelay: () => boolean;
  /** Gives a device that has just opened time to connect, until `isEnough` holds. */
  readonly untilConnected: (
    isEnough: () => boolean,
    signal: AbortSignal | undefined,
  ) => Promise<void>;
  /** Returns true if this device's event with this hash has yet to reach the relay. */
  readonly isUnsent: (hash: string) => boolean;
  /** Returns the epoch at which this device was opened with another relay, until the ledger records that switch. */
  readonly unrecordedSwitch: () => number | undefined;
  /** Uploads the documents that only this device has, before the device is removed. */
  readonly beforeLeaving: (leaving: Leaving) => Promise<void>;
  /** Called when a data key has been stored. */
  readonly onDataKey: () => void;
}

export interface AccountContext extends AccountDeviceOptions {
  readonly home: HomeServices;
  readonly kits: KitServices;
  /** Returns the present input of `standingOf`. */
  readonly records: () => OwnRecords;
  readonly standing: () => DeviceStanding;
  /** Fires when the device closes, or finds that it was restored from a backup. */
  readonly signal: AbortSignal;
  readonly agent: DeviceAgent;
  /** Casts this device's votes on membership changes, locks and counters. */
  readonly keeper: AccountKeeper;
  /** This device's stored shares of threshold keys. */
  readonly shares: KeptShares;
  /** Looks up the account's threshold keys. */
  readonly keys: AccountKeys;
  /** Runs background work that is derived from the ledger, such as resharing after a removal. */
  readonly reconciler: AccountReconciler;
  /**
   * Fires just before a `Home` closes, while it can still write. A call that does not resume after
   * a restart then withdraws its request, so that no user is asked about it.
   */
  readonly callsEnded: AbortSignal;
}

/** Returns a context in which a call that writes nothing also works while a restored device catches up. */
export function readOnly<Context extends AccountContext>(context: Context): Context {
  const { name, restoring } = context.standing();
  if (restoring === undefined || name === "closed") return context;
  const standing = (): DeviceStanding =>
    standingOf({ ...context.records(), restoring: undefined, isClosed: false });
  return { ...context, signal: new AbortController().signal, standing };
}

/**
 * Returns the ids of the online members, including this device. Without the `connected` option, all
 * members count as online. One that is older than version 0.5 never does.
 */
export function onlineMembers({ ledger, device, connected }: AccountContext): readonly string[] {
  const peers = connected?.();
  return liveMembers(ledger)
    .map(({ id }) => id)
    .filter((id) => id === device.id || ((peers?.includes(id) ?? true) && !isOutdated(ledger, id)));
}

/**
 * Handles each invitation to the protocol until the device closes, including sessions interrupted
 * by a restart. A removed device ignores those of the remaining voters.
 */
export function respondTo<Params, Who extends Participants, Inputs, Result>(
  context: AccountContext,
  protocol: Protocol<Params, Who, Inputs, Result>,
  respond: (invitation: Invitation<Params, Who, Inputs, Result>) => Promise<void>,
): void {
  const { agent, signal, onError } = context;
  answerInvitations(agent, protocol, {
    answer: (invitation) =>
      context.standing().removal?.remaining.includes(invitation.from) === true
        ? undefined
        : respond(invitation),
    onError: (error) => signal.aborted || onError(error),
    // A derived signal avoids Node's listener-leak warning on the shared one.
    signal: anySignal([signal]),
  }).catch(onError);
}

/**
 * Declines a session that names this device as its proposer although another device opened it. A
 * policy may approve its own device's proposals without asking, so such a session could bypass the
 * user.
 * @returns whether it declined
 */
export function declineIfImpersonated<Params, Who extends Participants, Inputs, Result>(
  { agent, device }: AccountContext,
  invitation: Invitation<Params, Who, Inputs, Result>,
  proposer: string,
): boolean {
  const isImpersonated = proposer === device.id && invitation.from !== device.id;
  if (isImpersonated) agent.decline(invitation, "this device did not propose the change");
  return isImpersonated;
}

/** Runs the cleanup when the device closes. A derived signal avoids Node's listener-leak warning on the shared one. */
export function onClose(signal: AbortSignal, cleanup: () => void): void {
  anySignal([signal]).addEventListener("abort", cleanup, { once: true });
}
