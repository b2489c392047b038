/** One device in its account: it starts sessions of protocols, is invited to those of others, and plays its roles. */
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
import { openSession } from "../../origin/open-session.ts";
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
  /** Lets the device sign with the others what the account's group signs: `countersigning` makes one. */
  readonly group?: (agent: DeviceAgent) => Group;
  /** The device goes off when it fires: it says nothing more, and what it takes part in goes on when it is on again. */
  readonly off?: AbortSignal;
}

/** The outcomes of the roles that a device played. */
export type OutcomesByRole<Scripts extends ScriptsByRole> = {
  readonly [Role in keyof Scripts]?: Outcome<Scripts[Role]>;
};

/** What a device brings to a session. */
export type Joining<Brought, Result> = {
  /** Cancels this device's part when it fires; a reason that is a text is on the ledger, for all to read. */
  readonly signal?: AbortSignal;
  /**
   * Keeps the result where it must not be lost: until then, the device's part of the session has not ended. Called
   * again, with the same result, where the device went off meanwhile and joins again.
   */
  readonly save?: (result: Result) => Awaitable<void>;
  /**
   * In a session with `expires`, this device waits until then for the events that it cannot do without, whatever the
   * steps' `within`. Unlike `pace`, it stretches no pause. At the end, it does not wait for devices that never took part.
   */
  readonly untilExpiry?: boolean;
} & (unknown extends Brought
  ? { readonly inputs?: undefined }
  : {
      /** What the device brings and keeps to itself; the choreography's `device`. */
      readonly inputs: Brought;
    });

type Bringing<Result> = Pick<Joining<unknown, Result>, "signal" | "save" | "untilExpiry"> & {
  readonly inputs?: unknown;
};

/** What a session is about, who plays what, and what this device brings. */
export type Starting<Params, Who, Brought, Result> = Joining<Brought, Result> & {
  readonly participants: Who;
  /** When every unfinished role aborts: a duration from now such as `"1h"`, or an epoch (not a count of epochs). By default, never. */
  readonly expires?: number | Duration;
  /**
   * How many epochs pass for each one that the choreography counts, for devices that are seldom on at the same time:
   * 3600, where an epoch is a second, makes hours of seconds.
   */
  readonly pace?: number;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params });

/** This device's part of a session. */
export interface SessionRun<Result> {
  readonly session: Session;
  /**
   * What the session ends with, the same on all devices. It fails with a ProtocolError that says where it
   * was given up, why, and who is to blame.
   */
  readonly result: Promise<Result>;
  /** What this device does, whom it waits for and until when, from the start of the session to its end. */
  readonly events: () => AsyncIterable<Notice>;
  /** The last of these: what this device is at. */
  readonly latest: () => Notice | undefined;
  /** Gives up this device's part. The reason is on the ledger, for all to read. */
  readonly cancel: (reason?: string) => void;
}

export class DeviceAgent {
  readonly #options: AgentOptions;
  readonly #group: Group | undefined;
  readonly #drafts = new Drafts();
  /** By the sessions' ids. */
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

  /** This device's parts in the sessions that it takes part in now: to see what it is at, and to give one up. */
  get playing(): readonly SessionRun<unknown>[] {
    return [...this.#playing.values()];
  }

  /**
   * Whether this device, by the roles that it plays, would count an event that another one is about to write.
   *
   * @returns `undefined` where no role can say before the signal fires
   */
  foresee(event: GroupEvent, signal: AbortSignal): Promise<DraftVerdict | undefined> {
    return this.#drafts.judge(event, signal);
  }

  /**
   * Offers the others a key, so that protocols with sealed steps can send this device something; later ones follow by
   * themselves. To be called when the device starts: it does nothing where the last key is good still.
   *
   * @throws ProtocolError `NotAdmitted` where the account does not have the device
   */
  offerSealingKey(): Promise<void> {
    return drive(offerKey(this.#options), this.#options.off);
  }

  /** Waits until these devices have offered a key, too, and their offers are here. */
  async whenSealable(devices: readonly string[]): Promise<void> {
    const { ledger } = this.#options;
    await accountSays(ledger, () => devices.every((id) => offeredBy(ledger, id).length > 0));
  }

  /**
   * Opens a session and takes part in it. The other devices are invited by what stands on the ledger.
   *
   * @throws ProtocolError `InvalidInput` for participants or parameters that are not those of the protocol, or devices
   *   that the account does not have; `Infeasible` for a span or a count that the parameters make impossible;
   *   `InvalidState` where a step is sealed, and a device has offered no key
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
   * Open sessions of the protocol in which this device has a role, and does not take part yet. After a restart, those
   * that it took part in before are among them: to join one is to go on, with what it brought at first.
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
          // Nobody can begin what such parameters make impossible, and nobody waits.
          if (!(error instanceof ProtocolError)) throw error;
        }
      },
    });
  }

  /**
   * Takes part in a session that another device has opened.
   *
   * @throws ProtocolError `Outdated` where that device has another version of the choreography, `InvalidState`
   *   where this one takes part already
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
   * Says no to an invitation, so that nobody waits for this device: as if it joined and cancelled. This also works for
   * a version that the device does not have.
   *
   * @param reason stands on the ledger, for all to read
   * @throws ProtocolError `InvalidState` where this device takes part already
   */
  decline<Params, Who extends Participants, Brought, Result>(
    invitation: Invitation<Params, Who, Brought, Result>,
    reason?: string,
  ): void {
    requireAwaited(invitation, this.device.id);
    const { protocol, session } = invitation;
    const [script] = Object.values(protocol.scripts);
    if (session.digest !== protocol.digest && script !== undefined) {
      this.#requirePart(session);
      return declineUnknownVersion({ ...this.#options, session }, script, reason);
    }
    this.#play<Params, Who, Brought, Result>(protocol, session, {
      signal: AbortSignal.abort(new Cancellation("Declined", reason)),
    });
  }

  /**
   * Takes part in a session: runs the script of every role that this device plays, side by side.
   *
   * @param inputs what the device brings and keeps to itself; the choreography's `device`
   * @param signal gives up the roles of this device: the word of a role that one device plays ends the session,
   *   and a member of a family leaves it
   * @returns the outcome of each role, by its name
   * @throws ProtocolError of the first role that failed, once all have ended; `InvalidInput` at once where
   *   nobody plays a role of `scripts`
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
    const world = {
      ...this.#options,
      ...more,
      ...refused,
      group: this.#group,
      drafts: this.#drafts,
      // One of its own: many that listen to one signal look like a leak.
      ...(off === undefined ? {} : { off: AbortSignal.any([off]) }),
    };
    const parts = own.map(([, script]) => ({ ...world, session, script, scripts, inputs }));
    const endings = await Promise.allSettled(parts.map((part) => drive(roleTask(part), off)));
    const failure = endings.find((ending) => ending.status === "rejected");
    const outcomes = endings.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
    if (off?.aborted !== true) for (const part of parts) await drive(eraseRoleSecrets(part));
    if (failure !== undefined) throw failure.reason;
    const byRole = own.map(([role], index) => [role, outcomes[index]] as const);
    return Object.fromEntries<unknown>(byRole) as OutcomesByRole<Scripts>;
  }

  #play<Params, Who extends Participants, Brought, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
    session: Session,
    brought: Bringing<Result>,
  ): SessionRun<Result>;
  // The boundary between data and types: all roles return what the protocol does.
  #play(
    { scripts }: { readonly scripts: ScriptsByRole },
    session: Session,
    { inputs, signal, save, untilExpiry }: Bringing<unknown>,
  ): SessionRun<unknown> {
    requireRunnable(Object.values(scripts), session);
    this.#requirePart(session);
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
    // Before anybody hears of the session: it is no invitation.
    this.#playing.set(session.id, run);
    let saving: Promise<void> | undefined;
    const signals = [cancelling.signal, ...(signal === undefined ? [] : [signal])];
    const running = this.#run(session, scripts, inputs, {
      observe,
      signal: AbortSignal.any(signals),
      waitUntil: untilExpiry === true ? session.expires : undefined,
      // All roles return the same.
      save: (made) => (saving ??= Promise.resolve(save?.(made))),
    });
    const result = running
      .then((outcomes) => Object.values(outcomes)[0]?.result)
      .finally(() => {
        this.#playing.delete(session.id);
        feed.end();
      });
    // Who does not ask for the result need not handle its failure; who asks, however late, gets it.
    result.catch(() => undefined);
    return run;
  }

  #requirePart({ id: session, protocol, participants }: Session): void {
    const { id } = this.device;
    if (this.#playing.has(session)) {
      throw new ProtocolError({
        code: "InvalidState",
        what: `${id} takes part in the session already`,
        todo: "Use what start or join gave you for it: its result, its events, and cancel",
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
      what: "the invitation is still to come: next() gives a promise of it",
      todo: "Write await before it",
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
