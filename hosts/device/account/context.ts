/**
 * The parts of a device that every account operation uses. An account is one user's group of
 * devices, which share a replicated ledger and threshold keys. Its current members and keys are
 * listed in its *constitution*. An *invitation* is a protocol session in which this device has a
 * role, and which it can join or decline through its `agent`.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { KeptShares } from "../../../protocols/index.ts";
import type { AccountKeeper, DeviceAgent, Invitation } from "../../../runtime/index.ts";
import { isOutdated } from "../../../runtime/ledger/format-support.ts";
import { answerInvitations } from "../../../runtime/session/open/answer-invitations.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import type { AccountKeys } from "./keys.ts";
import type { AccountDeviceOptions } from "./options.ts";
import type { Reconciler } from "./reconcile.ts";
import { removalOf } from "./standing.ts";
import type { OwnRecords } from "./standing.ts";
import type { Kit, KitAtRelay } from "./kit-records/notes.ts";
import { liveMembers } from "./sharing.ts";

/**
 * Describes this device's own removal to the `beforeLeaving` hook, just before the device proposes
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

export interface AccountContext
  extends AccountDeviceOptions, Omit<OwnRecords, "ledger" | "device"> {
  readonly agent: DeviceAgent;
  /** Casts this device's votes on membership changes, locks and counters. */
  readonly keeper: AccountKeeper;
  /** This device's stored shares of threshold keys. */
  readonly shares: KeptShares;
  /** Looks up the account's threshold keys. */
  readonly keys: AccountKeys;
  /** Runs background work that is derived from the ledger, such as resharing after a removal. */
  readonly reconciler: Reconciler;
  /**
   * Fires just before a `Home` closes, while it can still write. A call that does not resume after
   * a restart then withdraws its request, so that no user is asked about it.
   */
  readonly callsEnded: AbortSignal;
  /** Callbacks that components constructed later fill in, mostly `Home`. */
  readonly hooks: {
    /** Supplies `missedChange`, which only the relay's announcements reveal. */
    missedChange?: () => ProtocolError | undefined;
    /**
     * Gives a device that has just opened time to connect, until `isEnough` holds. One that is left
     * behind gets time to read the relay.
     */
    untilConnected?: (isEnough: () => boolean, signal: AbortSignal | undefined) => Promise<void>;
    /** Uploads the documents that only this device has, before the device is removed. */
    beforeLeaving?: ((leaving: Leaving) => Promise<void>) | undefined;
    /**
     * If this device was opened with a different relay than before, returns the epoch of that
     * switch. Returns `undefined` otherwise, and once the ledger records the switch.
     */
    unrecordedSwitch?: () => number | undefined;
    /**
     * Returns true if the account has a relay that this device is disconnected from or still
     * loading.
     */
    isRelayUnread?: () => boolean;
    /** Returns true if this device's event with this hash has yet to reach the relay. */
    isUnsent?: (hash: string) => boolean;
    /** Returns true while this new device has a kit's seed, and so has yet to take the account's keys. */
    hasKitSeed?: () => boolean;
    kitAtRelay?: (kit: Kit) => KitAtRelay;
  };
}

/**
 * Returns a context that ignores suspension, so that a call that writes nothing also works on a
 * read-only restored device.
 */
export function readOnly<Context extends AccountContext>(context: Context): Context {
  if (context.suspension() === undefined) return context;
  return { ...context, signal: new AbortController().signal, suspension: () => undefined };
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
      removalOf(context)?.remaining.includes(invitation.from) === true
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
