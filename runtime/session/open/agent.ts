/** A device's entry to sessions: it starts them, answers invitations, and runs its roles. */
import type { Awaitable } from "../../../dsl/action.ts";
import type { Duration } from "../../../dsl/duration.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import type { GivenParams, Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import { scriptsUnder } from "../../compat/scripts.ts";
import type { Device } from "../../event/device.ts";
import type { GroupEvent } from "../../event/group-signed.ts";
import { readOrigin, rolesPlayedBy } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { advertiseFormat } from "../../ledger/format-support.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { accountSays } from "../../membership/account-says.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { deadlineOf } from "../../time/durations.ts";
import { openSession } from "../../origin/new-session.ts";
import { drive } from "../../task.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { storedInputsOf } from "../journal/secret.ts";
import type { Notice, Observer } from "../observe/notices.ts";
import { eraseRoleSecrets, roleTask } from "../run/driver.ts";
import { epochLengthFor } from "../run/epoch-length.ts";
import type { Outcome } from "../run/outcome-type.ts";
import { requireRunnable } from "../run/preconditions.ts";
import { offeredBy, sealingKeysFor } from "../sealing/offers.ts";
import { offerKey } from "../sealing/one-time-keys.ts";
import { Drafts } from "../send/drafts.ts";
import type { DraftVerdict } from "../send/drafts.ts";
import { groupKeyFault, groupKeyFor } from "../send/group.ts";
import type { Group } from "../send/group.ts";
import { announce } from "../send/write.ts";
import {
  openingParams,
  requirePace,
  requireParams,
  requireProtocol,
  requireRoles,
} from "./arguments.ts";
import { declineUnknownVersion } from "./decline.ts";
import { Feed } from "./feed.ts";
import { Invitations } from "./invitations.ts";
import type { Invitation } from "./invitations.ts";
import { ServedVersions, versionsOf } from "./versions.ts";
import { Cancellation } from "../run/cancel.ts";

export interface AgentOptions {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly observe?: Observer;
  /** Makes the signer for events whose authorization is `"threshold"`, for example with `countersigning`. */
  readonly group?: (agent: DeviceAgent) => Group;
  /** Shuts the agent down. It writes nothing more, and its sessions can be resumed after a restart. */
  readonly off?: AbortSignal;
}

/** The outcomes of the roles that a device played. */
export type OutcomesByRole<Scripts extends ScriptsByRole> = {
  readonly [Role in keyof Scripts]?: Outcome<Scripts[Role]>;
};

/** This device's options for a session. */
export type Joining<Brought, Result> = {
  /** Cancels this device's roles. A string reason is written to the ledger, where every participant can read it. */
  readonly signal?: AbortSignal;
  /**
   * Stores the result before this device completes its roles. If the device stops before completing and joins again, it
   * is called again with the same result.
   */
  readonly save?: (result: Result) => Awaitable<void>;
  /**
   * In a session with `expires`, waits for required events until then, whatever the steps' `within`. Unlike `pace`, it
   * lengthens no `wait` step. At the end, this device does not wait for devices that never took part.
   */
  readonly untilExpiry?: boolean;
} & (unknown extends Brought
  ? { readonly inputs?: undefined }
  : {
      /** This device's private inputs, of the choreography's `device` type. They are never sent. */
      readonly inputs: Brought;
    });

type RunOptions<Result> = Pick<Joining<unknown, Result>, "signal" | "save" | "untilExpiry"> & {
  readonly inputs?: unknown;
};

/** The options of a new session: its params, its participants, and this device's own options. */
export type Starting<Params, Who, Brought, Result> = Joining<Brought, Result> & {
  readonly participants: Who;
  /** When every unfinished role aborts: a duration from now such as `"1h"`, or an epoch (not a count of epochs). By default, never. */
  readonly expires?: number | Duration;
  /**
   * Multiplies every wait and deadline, for devices that are seldom online together. For example, 3600 turns seconds
   * into hours.
   */
  readonly pace?: number;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params });

/** A session that this device is running. */
export interface SessionRun<Result> {
  readonly session: Session;
  /**
   * The session's result, the same on all devices. It rejects with a `ProtocolError` that gives the step, the cause and
   * any blame.
   */
  readonly result: Promise<Result>;
  /** This device's notices, from the start of the session to its end: its steps, whom it waits for, and until when. */
  readonly events: () => AsyncIterable<Notice>;
  /** The most recent notice. */
  readonly latest: () => Notice | undefined;
  /** Aborts this device's roles. The reason is written to the ledger, where every participant can read it. */
  readonly cancel: (reason?: string) => void;
}

/** Runs sessions for one device of an account. Applications usually use `Home`, which wraps it. */
export class DeviceAgent {
  readonly #options: AgentOptions;
  readonly #group: Group | undefined;
  readonly #drafts = new Drafts();
  /** The running sessions, by id. */
  readonly #playing = new Map<string, SessionRun<unknown>>();
  readonly #versions = new ServedVersions();

  constructor(options: AgentOptions) {
    this.#options = options;
    advertiseFormat(options.device, options.ledger, options.off);
    this.#group = options.group?.(this);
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
  get playing(): readonly SessionRun<unknown>[] {
    return [...this.#playing.values()];
  }

  /**
   * Whether this device's roles would accept an event that another device is about to write.
   *
   * @returns `undefined` if no role has reached the step when the signal fires
   */
  foresee(event: GroupEvent, signal: AbortSignal): Promise<DraftVerdict | undefined> {
    return this.#drafts.judge(event, signal);
  }

  /**
   * Publishes a key that sealed steps can encrypt to. Call it at startup: it does nothing if the latest key is still
   * usable, and later keys are published automatically.
   *
   * @throws ProtocolError `NotAdmitted` if the device is not a member of the account
   */
  offerSealingKey(): Promise<void> {
    return drive(offerKey(this.#options), this.#options.off);
  }

  /** Waits until the sealing keys of these devices have arrived. */
  async whenSealable(devices: readonly string[]): Promise<void> {
    const { ledger } = this.#options;
    await accountSays(ledger, () => devices.every((id) => offeredBy(ledger, id).length > 0));
  }

  /**
   * Opens a session and runs this device's roles. The other participants get an invitation through the ledger.
   *
   * @throws ProtocolError `InvalidInput` for invalid participants or params, or a device outside the account;
   *   `Infeasible` for a duration or a count that the params make impossible; `InvalidState` if a step is sealed and a
   *   device has published no key
   */
  start<Params, Who extends Participants, Brought, Result, Input = unknown>(
    protocol: Protocol<Params, Who, Brought, Result, Input>,
    starting: NoInfer<Starting<GivenParams<Params, Input>, Who, Brought, Result>>,
  ): SessionRun<Result> {
    const { params = {}, participants, pace } = starting;
    const expires = deadlineOf("expires", starting.expires, this.time);
    const { ledger, device } = this.#options;
    const { name, digest } = protocol;
    requireProtocol(protocol);
    requireRoles(protocol, participants);
    requirePace(protocol, pace);
    const session = openSession({
      roster: { account: ledger.account, constitution: ledger.state.constitution },
      params: openingParams(protocol, params),
      script: { ...Object.values(protocol.scripts)[0], protocol: name, digest },
      participants,
      nonce: device.random(16),
      ...present({ expires, pace }),
      epochMs: epochLengthFor(Object.values(protocol.scripts), this.time),
      sealingKeys: sealingKeysFor(Object.values(protocol.scripts), participants, ledger),
      groupKey: groupKeyFor(Object.values(protocol.scripts), ledger.state.constitution),
    });
    return this.#play(protocol, session, starting);
  }

  /**
   * The protocol's open sessions in which this device has a role that is not running. After a restart they include its
   * interrupted sessions: joining one resumes it, with the original inputs.
   */
  invitations<Params, Who extends Participants, Brought, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
  ): Invitations<Params, Who, Brought, Result> {
    const { ledger, device } = this.#options;
    const versions = versionsOf(protocol);
    this.#versions.add(versions);
    return new Invitations(protocol, {
      ledger,
      device: device.id,
      off: this.#options.off,
      isPlaying: (session) => this.#playing.has(session),
      isServedElsewhere: (digest) => this.#versions.isServedElsewhere(digest, versions),
      storedInputsOf: (session) => drive(storedInputsOf(device, session)),
      refuse: (invitation, reason) => {
        try {
          this.decline(invitation, reason);
        } catch (error) {
          // No device can start a session with such params, so none is waiting.
          if (!(error instanceof ProtocolError)) throw error;
        }
      },
    });
  }

  /**
   * Runs this device's roles in a session that another device opened.
   *
   * @throws ProtocolError `Outdated` if that device has another version of the choreography; `InvalidState` if this
   *   device is already running the session
   */
  join<Params, Who extends Participants, Brought, Result>(
    invitation: Invitation<Params, Who, Brought, Result>,
    joining: NoInfer<Joining<Brought, Result>>,
  ): SessionRun<Result> {
    requireAwaited(invitation, this.device.id);
    requireSameVersion(invitation, this.device.id);
    const { protocol, session } = invitation;
    requireParams(protocol, readOrigin(session.origin)?.params);
    return this.#play(protocol, session, joining);
  }

  /**
   * Declines an invitation, so that peers do not wait for this device. It also works for a version that the device does
   * not have.
   *
   * @param reason written to the ledger, where every participant can read it
   * @throws ProtocolError `InvalidState` if this device is already running the session
   */
  decline<Params, Who extends Participants, Brought, Result>(
    invitation: Invitation<Params, Who, Brought, Result>,
    reason?: string,
  ): void {
    requireAwaited(invitation, this.device.id);
    const { protocol, session } = invitation;
    const [script] = Object.values(protocol.scripts);
    if (session.digest !== protocol.digest && script !== undefined) {
      this.#requireFreeRole(session);
      return declineUnknownVersion({ ...this.#options, session }, script, reason);
    }
    this.#play<Params, Who, Brought, Result>(protocol, session, {
      signal: AbortSignal.abort(new Cancellation("Declined", reason)),
    });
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
    return this.#run(session, matching, inputs, signal === undefined ? {} : { signal });
  }

  async #run<const Scripts extends ScriptsByRole>(
    session: Session,
    scripts: Scripts,
    inputs: unknown,
    more: {
      readonly signal?: AbortSignal;
      readonly observe?: Observer;
      readonly save?: (result: unknown) => Awaitable<void>;
      readonly waitUntil?: number | undefined;
    },
  ): Promise<OutcomesByRole<Scripts>> {
    requireRunnable(Object.values(scripts), session);
    const { off } = this.#options;
    const roles = rolesPlayedBy(session.participants, this.device.id);
    const own = Object.entries(scripts).filter(([role]) => roles.includes(role));
    if (own.length > 0) announce({ ...this.#options, session });
    const refusal = await groupKeyFault(session, this.#options);
    const refused =
      refusal === undefined
        ? {}
        : { signal: AbortSignal.abort(new Cancellation("Declined", refusal)) };
    const common = {
      ...this.#options,
      ...more,
      ...refused,
      group: this.#group,
      drafts: this.#drafts,
      // A derived signal: Node warns of a leak when one signal has many listeners.
      ...(off === undefined ? {} : { off: AbortSignal.any([off]) }),
    };
    const roleOptions = own.map(([, script]) => ({ ...common, session, script, scripts, inputs }));
    const endings = await Promise.allSettled(roleOptions.map((role) => drive(roleTask(role), off)));
    const failure = endings.find((ending) => ending.status === "rejected");
    const outcomes = endings.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
    if (off?.aborted !== true) for (const role of roleOptions) await drive(eraseRoleSecrets(role));
    if (failure !== undefined) throw failure.reason;
    const byRole = own.map(([role], index) => [role, outcomes[index]] as const);
    return Object.fromEntries<unknown>(byRole) as OutcomesByRole<Scripts>;
  }

  #play<Params, Who extends Participants, Brought, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
    session: Session,
    options: RunOptions<Result>,
  ): SessionRun<Result>;
  // The implementation is untyped: every role returns the result of the protocol.
  #play(
    { scripts }: { readonly scripts: ScriptsByRole },
    session: Session,
    { inputs, signal, save, untilExpiry }: RunOptions<unknown>,
  ): SessionRun<unknown> {
    requireRunnable(Object.values(scripts), session);
    this.#requireFreeRole(session);
    const feed = new Feed<Notice>();
    const observe = (notice: Notice): void => {
      feed.push(notice);
      this.#options.observe?.(notice);
    };
    const cancelling = new AbortController();
    const run: SessionRun<unknown> = {
      session,
      get result() {
        return result;
      },
      events: () => feed,
      latest: () => feed.latest,
      cancel: (reason) => cancelling.abort(reason),
    };
    // Registered before the session is announced, so that it never appears as an invitation.
    this.#playing.set(session.id, run);
    let saving: Promise<void> | undefined;
    const signals = [cancelling.signal, ...(signal === undefined ? [] : [signal])];
    const running = this.#run(session, scripts, inputs, {
      observe,
      signal: AbortSignal.any(signals),
      waitUntil: untilExpiry === true ? session.expires : undefined,
      // All of this device's roles have the same result, so it is saved once.
      save: (made) => (saving ??= Promise.resolve(save?.(made))),
    });
    const result = running
      .then((outcomes) => Object.values(outcomes)[0]?.result)
      .finally(() => {
        this.#playing.delete(session.id);
        feed.end();
      });
    // Avoids an unhandled rejection if the application never reads `result`.
    result.catch(() => undefined);
    return run;
  }

  #requireFreeRole({ id: session, protocol, participants }: Session): void {
    const { id } = this.device;
    if (this.#playing.has(session)) {
      throw new ProtocolError({
        code: "InvalidState",
        what: `${id} takes part in the session already`,
        todo: "Use the run that start or join returned",
        where: { protocol, device: id },
      });
    }
    if (rolesPlayedBy(participants, id).length > 0) return;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `${id} plays no role in the session`,
      todo: "Start it on a device that takes part, or name this one among the participants",
      where: { protocol, device: id },
    });
  }
}

function requireAwaited(invitation: object, device: string): void {
  if ("then" in invitation) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "expected an invitation, but got a promise",
      todo: "Write await before next()",
      where: { device },
    });
  }
}

function requireSameVersion(
  invitation: {
    readonly protocol: { readonly name: string; readonly digest: string };
    readonly session: Session;
    readonly from: string;
  },
  device: string,
): void {
  const { protocol, session, from } = invitation;
  if (session.digest === protocol.digest) return;
  throw new ProtocolError({
    code: "Outdated",
    what: `${from} has another version of ${protocol.name}: ${session.digest}, and this device has ${protocol.digest}`,
    todo: "Decline the invitation and update the older device, or serve that version too with aura freeze and withVersions",
    where: { protocol: protocol.name, device },
  });
}
