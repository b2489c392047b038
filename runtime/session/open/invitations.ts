/** Finds the sessions on the ledger that this device is invited to. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Protocol, Versions } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { isOver } from "../../account/sessions.ts";
import type { SessionState } from "../../account/sessions.ts";
import { KEY_STEP } from "../../event/computed.ts";
import { isEncrypted, lacksKey } from "../../event/origin-keys.ts";
import { peerText } from "../../event/peer-text.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { rolesPlayedBy, sentParams } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { joinedParams, withParsedParams } from "../../origin/params.ts";
import { anySignal } from "../../time/signals.ts";
import { loggable } from "../../value/loggable.ts";
import type { Backlog } from "../../wait/backlog.ts";
import { allowsEncryption, exposureOf, isOfApplication, watchKeys } from "../host/encryption.ts";
import type { SessionEncryption } from "../host/encryption.ts";
import type { Settlement } from "../host/settlement.ts";
import type { RestoredInputs } from "../journal/inputs.ts";
import { paramsFault } from "./arguments.ts";
import { isStillAwaited } from "./late-join.ts";
import { versionFor } from "./versions.ts";

/**
 * A session in which this device has a role that is not running. `Who` is the type of its
 * participants, and `Device` that of this device's private inputs.
 * @tier advanced
 */
export interface Invitation<Params, Who extends Participants, Device, Result, Actions = unknown> {
  /** The version of the protocol that the session runs, if this device serves it. */
  readonly protocol: Protocol<Params, Who, Device, Result, unknown, Actions>;
  /** The device that opened the session. */
  readonly from: string;
  /** The roles that this device is to play. */
  readonly roles: readonly string[];
  /** The session, with the params and participants that its opener chose. */
  readonly session: Session & { readonly params: Params; readonly participants: Who };
  /**
   * This device's stored private inputs after a restart, so that the user need not be asked again.
   * Absent unless all of them were plain data. Once the device has sent an event, the stored fields
   * take precedence over new ones.
   */
  readonly inputs?: Device;
  /**
   * Set if this device does not serve the session's version. The params are then unchecked, and the
   * invitation can only be declined.
   */
  readonly outdated?: true;
  /** Set if this device took part in the session before a restart. */
  readonly resumed?: true;
  /**
   * Set if the session has ended, and this device has steps to undo. Joining it only runs their
   * `undo`.
   */
  readonly undoes?: true;
  /**
   * The session with its own params, if it runs an earlier version of the protocol.
   * `session.params` then has the current version's defaults added.
   * @internal
   */
  readonly earlier?: { readonly session: Session; readonly versions: Versions };
}

export interface InvitationsOptions<
  Params,
  Who extends Participants,
  Device,
  Result,
  Actions = unknown,
> {
  readonly ledger: Ledger;
  /** The invited device's id. */
  readonly device: string;
  /**
   * The agent's shutdown signal. If it fires with a ProtocolError, the agent is being replaced:
   * loops end, and `next` rejects.
   */
  readonly off?: AbortSignal | undefined;
  /** Reports whether events that were sent to this device are still being fetched. */
  readonly backlog?: Backlog | undefined;
  /** @internal */
  readonly settlement?: Settlement;
  /** @internal */
  readonly sessionEncryption?: SessionEncryption | undefined;
  /** Returns true if the device is running the session. */
  readonly isPlaying: (session: string) => boolean;
  /**
   * Returns true if another of the agent's invitation listeners serves the protocol version with
   * this digest.
   */
  readonly isServedElsewhere: (digest: string) => boolean;
  /** Loads the stored inputs of a session that a restart interrupted. */
  readonly storedInputsOf: (
    session: Pick<Session, "id" | "participants">,
  ) => Promise<RestoredInputs | undefined>;
  /** Declines an invalid invitation, so that its opener learns why. */
  readonly refuse: (
    invitation: Invitation<Params, Who, Device, Result, Actions>,
    reason: string,
  ) => void;
}

/** The invitations to one protocol. Iterate it, or call `next`. @tier advanced */
export class Invitations<Params, Who extends Participants, Device, Result, Actions = unknown> {
  readonly #protocol: Protocol<Params, Who, Device, Result, unknown, Actions>;
  readonly #options: InvitationsOptions<Params, Who, Device, Result, Actions>;
  /** The ids of the sessions whose invitations have been yielded. */
  readonly #yielded = new Set<string>();

  constructor(
    protocol: Protocol<Params, Who, Device, Result, unknown, Actions>,
    options: InvitationsOptions<Params, Who, Device, Result, Actions>,
  ) {
    this.#protocol = protocol;
    this.#options = options;
  }

  /**
   * Returns the open invitations with valid params. They may include sessions whose end this device
   * has not received yet.
   */
  now(): readonly Invitation<Params, Who, Device, Result, Actions>[] {
    return this.#openInvitations().filter(
      (invitation) => this.#invalidReason(invitation) === undefined,
    );
  }

  /**
   * @internal Returns the invitation that resumes the session with this id, even if the session is
   * over. The caller must know that this device has joined it before.
   */
  to(id: string): Invitation<Params, Who, Device, Result, Actions> | undefined {
    const state = this.#options.ledger.state.session(id);
    return state && this.#invitationTo(state, {});
  }

  #openInvitations(): readonly Invitation<Params, Who, Device, Result, Actions>[] {
    const { ledger, isPlaying } = this.#options;
    return recentSessions(ledger).flatMap((session) => {
      if (this.#isClosed(session) || isPlaying(session.id)) return [];
      const invitation = this.#invitationTo(session);
      return invitation === undefined || this.#isServedElsewhere(invitation) ? [] : invitation;
    });
  }

  /** Returns the next invitation, waiting for one if necessary. Each is returned once. */
  async next(): Promise<Invitation<Params, Who, Device, Result, Actions>> {
    for await (const invitation of this) return invitation;
    throw this.#options.off?.reason;
  }

  /**
   * Yields the open invitations, then each new one. Each is yielded once, across all loops over
   * this object.
   */
  [Symbol.asyncIterator](): AsyncGenerator<Invitation<Params, Who, Device, Result, Actions>, void> {
    return this.until();
  }

  /** Like iterating this object, but ends as soon as the signal fires. */
  async *until(
    signal?: AbortSignal,
  ): AsyncGenerator<Invitation<Params, Who, Device, Result, Actions>, void> {
    let wake = (): void => undefined;
    const recheck = (): void => wake();
    const { off, backlog } = this.#options;
    const stopped = anySignal([signal, off].filter((each) => each !== undefined));
    stopped.addEventListener("abort", recheck);
    const stop = this.#options.ledger.subscribe(({ step }) => {
      if (step === openedStep) wake();
    });
    const unwatch = backlog?.watch(recheck);
    const unwatchKeys = watchKeys(this.#options.ledger, recheck);
    const unfollow = this.#options.settlement?.onAwaitingUndo(recheck);
    try {
      for (;;) {
        if (signal?.aborted === true || off?.reason instanceof ProtocolError) return;
        const changed = new Promise<void>((resolve) => (wake = resolve));
        const invitation = await this.#takeNext();
        if (invitation === undefined) {
          await changed;
          continue;
        }
        const fault = this.#invalidReason(invitation);
        if (fault === undefined) yield invitation;
        else this.#options.refuse(invitation, peerText(fault));
      }
    } finally {
      stop();
      unwatch?.();
      unwatchKeys();
      unfollow?.();
      stopped.removeEventListener("abort", recheck);
    }
  }

  /**
   * Returns the first invitation that has not been yielded, and marks it as yielded. It skips a
   * session whose events are still being fetched. An interrupted role is offered even if its peers
   * have completed.
   */
  async #takeNext(): Promise<Invitation<Params, Who, Device, Result, Actions> | undefined> {
    const { ledger, isPlaying, storedInputsOf, backlog } = this.#options;
    const isUnread = backlog?.isUnread() === true;
    for (const session of recentSessions(ledger)) {
      const { id, status } = session;
      const undoes = this.#awaitsUndo(id);
      // Use a separate name, so that a session that ended while its invitation was being answered
      // is offered again for its `undo`.
      const name = undoes ? `${id} undo` : id;
      if (this.#yielded.has(name) || isPlaying(id)) continue;
      if (isUnread && backlog.of?.(session).isUnread() !== false) continue;
      const isFailed = status === "Aborted" || status === "TimedOut";
      if ((isFailed && !undoes) || !this.#invitationTo(session)) continue;
      this.#yielded.add(name);
      const storedInputs = await storedInputsOf(session);
      // The session may have been joined during the load. A closed one is offered only if stored
      // inputs show an interrupted role.
      if (isPlaying(id) || (storedInputs === undefined && this.#isClosed(session))) continue;
      const invitation = this.#invitationTo(
        session,
        storedInputs && (storedInputs.isWhole ? storedInputs : {}),
      );
      if (invitation === undefined || this.#isServedElsewhere(invitation)) continue;
      return invitation;
    }
    return undefined;
  }

  #awaitsUndo(session: string): boolean {
    return this.#options.settlement?.awaitsUndo(session) === true;
  }

  /**
   * Checks whether it is too late to join a session. One that is over can still be joined to undo
   * steps or, if it has completed, while another device still waits for a message of this one.
   */
  #isClosed(state: SessionState): boolean {
    if (this.#awaitsUndo(state.id)) return false;
    const invitation = state.status === "Completed" ? this.#invitationTo(state) : undefined;
    if (invitation === undefined || invitation.outdated === true) return isOver(state);
    return !isStillAwaited(this.#options, invitation.session, invitation.protocol.scripts);
  }

  /** Checks whether another listener of this device serves the session's version. */
  #isServedElsewhere({ session: { digest } }: { readonly session: Session }): boolean {
    return this.#options.isServedElsewhere(digest);
  }

  /**
   * Returns the reason why the opener's names or params are invalid, or outsiders could read the session. Params of an
   * unknown version are not checked, because `join` refuses it.
   */
  #invalidReason({
    protocol,
    session,
    from,
    resumed,
  }: Invitation<Params, Who, Device, Result, Actions>): string | undefined {
    // Role and device names must be safe to print, because they appear in errors and notices.
    const names = Object.entries(session.participants).flat(2);
    if (names.some((name) => peerText(name) !== name)) return "invalid participants";
    // A resumed session's params were accepted when this device first joined, so they are not
    // checked again.
    if (session.digest !== protocol.digest || resumed === true) return undefined;
    const exposure = exposureOf(this.#options, { protocol, session, from });
    return exposure ?? paramsFault(protocol, sentParams(session));
  }

  /**
   * Returns the session as the application sees it, with the current version's defaults in its
   * params.
   */
  #withCurrentDefaults(
    session: Session,
  ): Pick<Invitation<unknown, Participants, unknown, unknown>, "session" | "earlier"> {
    const { versions, digest } = this.#protocol;
    if (versions === undefined || session.digest === digest) return { session };
    const params = versions.paramsFor(session.params, sentParams(session));
    return { session: { ...session, params }, earlier: { session, versions } };
  }

  /**
   * Builds the invitation to a session. Returns `undefined` for another protocol, or if this
   * device's roles have ended and have nothing to undo.
   * @param before given if this device has joined the session. `data` holds its stored inputs, so
   * `{}` marks the invitation as resumed without offering any
   */
  #invitationTo(
    state: SessionState,
    before?: { readonly data?: unknown },
  ): Invitation<Params, Who, Device, Result, Actions> | undefined;
  // The implementation is untyped: a session with the same digest was type-checked by its opener.
  #invitationTo(
    { id, protocol, participants }: SessionState,
    before?: { readonly data?: unknown },
  ): object | undefined {
    const { ledger, device } = this.#options;
    const { account } = ledger;
    if (protocol !== this.#protocol.name) return undefined;
    const roles = rolesPlayedBy(participants, device);
    // Skip a session that continues after this device's roles have ended, as when a family member
    // has left.
    const undoes = this.#awaitsUndo(id) || undefined;
    if (!undoes && roles.every((role) => recordsIn(ledger, id).endOf(role, device).hasEnded))
      return undefined;
    for (const event of ledger.events({ session: id, step: openedStep })) {
      const record = readRecord(event);
      if (record.kind !== "opened" || record.origin.kind !== "opened") continue;
      const { session, origin } = record;
      // A missing key may be on its way, so that session is not declined either.
      if (lacksKey(origin) || (isEncrypted(origin) && !allowsEncryption(this.#protocol)))
        return undefined;
      const from = event.author;
      // The opener knows the session's secret, so a guardian without a role must not open one.
      const isOutsider = rolesPlayedBy(participants, from).length === 0;
      if (isOutsider && this.#options.sessionEncryption && isOfApplication(this.#protocol))
        continue;
      const version = versionFor(this.#protocol, session.digest);
      const [script] = Object.values(version?.scripts ?? {});
      // A device also writes a key record before it declines.
      const hasWritten = ledger
        .events({ session: id, authors: [device] })
        .some(({ step }) => step !== KEY_STEP);
      const resumed = before !== undefined || hasWritten || undefined;
      const own = withParsedParams(
        { ...session, account, origin },
        script,
        resumed && joinedParams,
      );
      const about = {
        from,
        roles,
        ...(version === undefined ? { session: own } : this.#withCurrentDefaults(own)),
      };
      const outdated = version === undefined || undefined;
      const marks = present({ inputs: before?.data, outdated, resumed, undoes });
      return loggable({ protocol: version ?? this.#protocol, ...about, ...marks });
    }
    return undefined;
  }
}
