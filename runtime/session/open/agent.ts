/**
 * `DeviceAgent`, through which a device starts sessions, answers invitations and publishes sealing
 * keys.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { GivenParams, Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { SIV_KEY_BYTES } from "../../crypto/siv.ts";
import { scriptsUnder } from "../../interpreter/legacy-digest.ts";
import { detached } from "../../event/detached.ts";
import type { Device } from "../../event/device.ts";
import type { GroupEvent } from "../../event/group-signed.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { advertiseFormat } from "../../ledger/format-support.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { accountSays } from "../../membership/account-says.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { openSessionFromWire } from "../../origin/new-session.ts";
import { paramsToWire } from "../../origin/params.ts";
import { drive } from "../../task.ts";
import { deadlineOf } from "../../time/durations.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { waitUntil } from "../../time/wait-until.ts";
import { isOfApplication } from "../host/encryption.ts";
import { SessionHost } from "../host/session-host.ts";
import type { EndedSession } from "../journal/effects.ts";
import { deviceHosting } from "../journal/hosting.ts";
import { tellError } from "../journal/orphan.ts";
import { storedInputsOf } from "../journal/secret.ts";
import { keysToPin } from "../keys/pin.ts";
import { requireNoShare } from "./share-in-inputs.ts";
import { epochLengthFor } from "../run/epoch-length.ts";
import { devicesWithoutKey, offeredBy, sealingKeysFor } from "../sealing/offers.ts";
import { offerKey, renewKey } from "../sealing/one-time-keys.ts";
import { Drafts } from "../send/draft-approval.ts";
import type { DraftVerdict } from "../send/draft-approval.ts";
import { groupKeyFor } from "../send/group.ts";
import type { Group } from "../send/group.ts";
import { openingParams, requirePace, requireProtocol, requireRoles } from "./arguments.ts";
import { startOnceSealable } from "./await-keys.ts";
import type { KeyWaiter } from "./await-keys.ts";
import type { Invitations } from "./invitations.ts";
import type { Invitation } from "./invitations.ts";
import type { Joining, OutcomesByRole, PromptingRun, RunOptions, Starting } from "../host/run.ts";
import { declineOn, invitationsOn, joinOn, requireNewJoining } from "./joining.ts";
import { ServedVersions, versionsOf } from "./versions.ts";
import { requireStreamActions } from "./stream-undos.ts";
import { fieldOf } from "../host/passed-actions.ts";

/**
 * The options of a `DeviceAgent`.
 * @tier advanced
 */
export interface AgentOptions extends KeyWaiter {
  /** Makes the signer for events whose authorization is `"threshold"`, for example with `countersigning`. */
  readonly group?: (agent: DeviceAgent) => Group;
}

/** Runs sessions for one device of an account. Applications usually use `Home`, which wraps it. @tier advanced */
export class DeviceAgent {
  readonly #options: AgentOptions;
  /** @internal */
  readonly host: SessionHost;
  /** Lets the running roles judge events that this device is asked to co-sign. */
  readonly #drafts = new Drafts();
  readonly #versions = new ServedVersions();
  #followsAborts = false;

  constructor(options: AgentOptions) {
    this.#options = options;
    this.host = new SessionHost(options, deviceHosting(options.off), {
      drafts: this.#drafts,
      renewKey,
    });
    this.host.settlement.onAwaitingUndo((session) => this.#warnUnlessJoined(session));
    // Tell the account's other devices which format this release supports.
    advertiseFormat(options.device, options.ledger, options.off);
    this.host.group = options.group?.(this);
    if ((options.onOrphan ?? options.onError) !== undefined) this.#followAborts();
  }

  /**
   * Starts settling aborted sessions: undoing or reporting their side effects. It is called only
   * once the agent has `onOrphan`, `onError` or a listener for invitations. An agent without any
   * leaves that work to another agent of its device.
   */
  #followAborts(): void {
    if (this.#followsAborts) return;
    this.#followsAborts = true;
    this.host.settlement.followAborts();
  }

  /**
   * Reports an error if the application does not join an ended session that has steps to undo
   * within 10 epochs.
   */
  #warnUnlessJoined({ id, protocol }: EndedSession): void {
    const { time, off } = this.#options;
    const error = new ProtocolError({
      code: "Aborted",
      reason: "Orphaned",
      what: `session ${id} has ended, and has steps to undo`,
      todo: `Handle the invitations to ${protocol}, and join this one with its inputs and actions`,
    });
    const { settlement } = this.host;
    const deadline = { time, epoch: time.epoch() + 10 };
    void waitUntil(() => !settlement.awaitsUndo(id), {
      watch: settlement.watch,
      deadline,
      signal: off,
    }).then((isJoined) => isJoined || off?.aborted === true || tellError(error, this.#options));
  }

  get device(): Device {
    return this.#options.device;
  }

  get ledger(): Ledger {
    return this.#options.ledger;
  }

  get time(): TimeSource {
    return this.#options.time;
  }

  /** The sessions that this device is running. */
  get playing(): readonly PromptingRun<unknown>[] {
    return [...this.host.playing.values()];
  }

  /**
   * Returns the verdict of this device's roles on an event that the account's devices are asked to
   * sign together, before it is written.
   * @returns `undefined` if no role has reached the step when the signal fires
   */
  foresee(event: GroupEvent, signal: AbortSignal): Promise<DraftVerdict | undefined> {
    return this.#drafts.judge(event, signal);
  }

  /**
   * Publishes a key that sealed steps can encrypt to. Call it at startup. It does nothing if the
   * latest key is still usable, and later keys are published automatically.
   * @throws ProtocolError `NotAdmitted` if the device is not a member of the account
   */
  async offerSealingKey(): Promise<void> {
    const { off } = this.#options;
    await drive(this.host.settlement.settleEnded(), off);
    await drive(offerKey(this.#options), off);
  }

  /** Waits until the sealing keys of these devices have arrived. */
  async whenSealable(devices: readonly string[]): Promise<void> {
    const { ledger } = this.#options;
    await accountSays(ledger, () => devices.every((id) => offeredBy(ledger, id).length > 0));
  }

  /**
   * Opens a session and runs this device's roles. The other participants get an invitation through the ledger. If a step
   * is sealed, the session opens once the keys of its devices have arrived.
   *
   * @throws ProtocolError `InvalidInput` for invalid participants or params, or a device outside the account;
   *   `Infeasible` for a duration or a count that the params make impossible
   */
  start<Params, Who extends Participants, Inputs, Result, Input = unknown, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, Input, Actions>,
    starting: NoInfer<Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>;
  start<Params, Who extends Participants, Inputs, Result, Input, Actions>(
    protocol: Protocol<Params, Who, Inputs, Result, Input, Actions>,
    starting: NoInfer<Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>>,
  ): PromptingRun<unknown, unknown, unknown, unknown> {
    const { params = {}, pace } = starting;
    const { ledger, device, time, keyHolder, sessionEncryption } = this.#options;
    const expires = deadlineOf("expires", starting.expires, time);
    requireProtocol(protocol);
    requireRoles(protocol, starting.participants);
    requirePace(protocol, pace);
    // The caller may change its objects while the start waits.
    const participants = detached(starting.participants);
    const roles = rolesPlayedBy(participants, device.id);
    requireStreamActions(protocol, roles, fieldOf(starting, "actions"));
    requireNoShare(protocol.scripts, roles, fieldOf(starting, "inputs"), keyHolder);
    const scripts = Object.values(protocol.scripts);
    const script = { ...scripts[0], protocol: protocol.name, digest: protocol.digest };
    const wire = paramsToWire(script, openingParams(protocol, params));
    const isEncrypted = isOfApplication(protocol) || starting.isEncrypted === true;
    const sessionWith = (sealingKeys: Session["sealingKeys"]): Session => {
      const { constitution } = ledger.state;
      const spec = {
        roster: { account: ledger.account, constitution },
        script,
        participants,
        nonce: device.random(16),
        secret: isEncrypted && sessionEncryption ? device.random(SIV_KEY_BYTES) : undefined,
        ...present({ expires, pace }),
        epochMs: epochLengthFor(scripts, time),
        sealingKeys,
        groupKey: groupKeyFor(scripts, constitution),
        keys: keysToPin(protocol, starting.keys, keyHolder, false),
      };
      return openSessionFromWire(spec, wire);
    };
    const play = (options: RunOptions<Result>) =>
      this.host.play(protocol, sessionWith(sealingKeysFor(scripts, participants, ledger)), options);
    if (devicesWithoutKey(scripts, participants, ledger).length === 0) return play(starting);
    const options: RunOptions<Result> = { ...starting };
    return startOnceSealable(this.#options, {
      draft: sessionWith(undefined),
      scripts: protocol.scripts,
      options,
      play: (own) => play({ ...options, ...own }),
    });
  }

  /**
   * Returns the invitations to a protocol: its open sessions in which this device has a role that
   * is not running. After a restart they include interrupted sessions, which resume with their
   * original inputs when joined. If versions have separate listeners, create all of them before you
   * read any.
   */
  invitations<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
  ): Invitations<Params, Who, Inputs, Result, Actions> {
    const versions = versionsOf(protocol);
    this.#versions.add(versions);
    this.#followAborts();
    return invitationsOn(this.host, protocol, (digest) =>
      this.#versions.isServedElsewhere(digest, versions),
    );
  }

  /** @internal Checks whether `invitations` has been called for a protocol of this name. */
  listensTo(protocol: string): boolean {
    return this.#versions.hasProtocol(protocol);
  }

  /**
   * Runs this device's roles in a session that another device opened.
   *
   * @throws ProtocolError `Outdated` if that device has another version of the choreography; `InvalidState` if this
   *   device is already running the session
   */
  join<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    invitation: Invitation<Params, Who, Inputs, Result, Actions>,
    joining: NoInfer<Joining<Inputs, Result, unknown, Actions>>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>> {
    requireNewJoining(this.host, invitation, joining);
    return joinOn(this.host, invitation, joining);
  }

  /**
   * Declines an invitation, so that peers do not wait for this device. It also works for a version that the device does
   * not have.
   *
   * @param reason written to the ledger, where every participant can read it
   * @throws ProtocolError `InvalidState` if this device is already running the session
   */
  decline<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    invitation: Invitation<Params, Who, Inputs, Result, Actions>,
    reason?: string,
  ): void {
    declineOn(this.host, invitation, reason);
  }

  /**
   * Runs the scripts of all roles that this device plays, concurrently.
   *
   * @param inputs this device's private inputs, of the choreography's `device` type
   * @param signal aborts this device's roles. A single-device role ends the session; a family member only leaves it
   * @returns the outcome of each role, by its name
   * @throws ProtocolError of the first role that failed, once all have ended; `InvalidInput` at once if a role of
   *   `scripts` has no device
   */
  async run<const Scripts extends ScriptsByRole>(
    session: Session,
    scripts: Scripts,
    inputs: unknown,
    signal?: AbortSignal,
  ): Promise<OutcomesByRole<Scripts>> {
    const matching = scriptsUnder(scripts, session.digest);
    const { device, keyHolder } = this.#options;
    if (keyHolder !== undefined && (await drive(storedInputsOf(device, session))) === undefined)
      requireNoShare(matching, rolesPlayedBy(session.participants, device.id), inputs, keyHolder);
    return this.host.run(session, matching, inputs, signal === undefined ? {} : { signal });
  }
}
