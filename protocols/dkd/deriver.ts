/**
 * Runs all key derivations of one device: its own requests, and those that other devices invite it
 * to.
 *
 * A session's request is encrypted, so a device learns it only by taking part. `derive` therefore
 * first checks the sessions that the device has joined, and opens a new one only if none yields the
 * key. Devices that ask at the same time stagger their starts, so that they can share the first
 * session.
 */
import { ProtocolError, accepted } from "../../dsl/index.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import type { DeviceAgent } from "../../runtime/session/open/agent.ts";
import { answerInvitations } from "../../runtime/session/open/answer-invitations.ts";
import type { Invitation } from "../../runtime/session/open/invitations.ts";
import { anySignal } from "../../runtime/time/signals.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { unlessAborted } from "../approval.ts";
import { aboutKey, memberNumber, unstored } from "../shared-key.ts";
import type { AboutKey, KeyShare } from "../shared-key.ts";
import type { DerivedKey, DkdDevice, DkdRequest } from "./context.ts";
import { dkd } from "./generated/dkd.protocol.ts";

export interface DeriverOptions {
  readonly agent: DeviceAgent;
  /** Decides whether this device helps with another device's derivation. */
  readonly approve: DkdDevice["approve"];
  /**
   * Returns this device's share of the given key, or of the account's current key if called without
   * an argument. Returns `undefined` if it has no share.
   */
  readonly key: (about?: AboutKey) => Awaitable<KeyShare | undefined>;
  /**
   * The clock by which devices take turns to open a session, so that those that want the same key
   * at once can share one. Its epoch should be one message delay, such as 200 ms; if messages are
   * slower, two sessions may derive the same key. Without `turns`, a device opens its session at
   * once.
   */
  readonly turns?: TimeSource;
  /** Stops answering invitations, and aborts the running derivations. */
  readonly signal?: AbortSignal;
}

type DkdInvitation =
  typeof dkd extends Protocol<infer Params, infer Who, infer Brought, infer Result>
    ? Invitation<Params, Who, Brought, Result>
    : never;

interface SessionOptions {
  /** Cancels this derivation. */
  readonly signal?: AbortSignal;
  /** Multiplies the session's deadlines, for devices that are slow to answer. The default is 1. */
  readonly pace?: number;
}

/** A derivation session in which this device takes part. */
interface JoinedSession {
  /**
   * The request (application and context) that the session derives a key for, or `undefined` if the
   * session ended before this device learned it.
   */
  readonly purpose: Promise<DkdRequest | undefined>;
  readonly result: Promise<DerivedKey>;
}

/** @tier advanced */
export class Deriver {
  readonly #options: DeriverOptions;
  /** The derivation sessions that are still running. */
  readonly #running = new Set<JoinedSession>();
  /** For each pending `derive` call, the sessions that may yield its key. */
  readonly #candidates = new Set<Set<JoinedSession>>();

  /** Starts answering every invitation to a key derivation. */
  constructor(options: DeriverOptions) {
    this.#options = options;
    void answerInvitations(options.agent, dkd, {
      // An invitation to this device's own request is left from before a restart, so no caller
      // awaits the key.
      answer: (invitation) =>
        invitation.session.participants.coordinator === options.agent.device.id
          ? options.agent.decline(invitation, "the call that started this session has ended")
          : this.#helpWithSession(invitation),
      // The device that opened the session reports its failure.
      onError: () => undefined,
      signal: options.signal,
    });
  }

  /**
   * Derives the key for a request. The key is the same on every device and at any time.
   * @param devices ids of the devices that will learn the key, including this one: at least the
   * threshold, all online
   * @throws ProtocolError `InvalidState` if this device has no share, and the errors of `start` and
   * its `result`
   */
  async derive(
    request: DkdRequest,
    devices: readonly string[],
    options: SessionOptions = {},
  ): Promise<DerivedKey> {
    const candidates = new Set(this.#running);
    this.#candidates.add(candidates);
    try {
      const key = await this.#options.key();
      if (key === undefined) throw this.#noShareError();
      await this.#staggerDerivation(key);
      // The loop also visits sessions that are added to the set while it waits.
      for (const { purpose, result } of candidates) {
        // Without the `turns` option, do not wait to learn a session's request, since a session
        // that makes no progress would delay this derivation.
        const known =
          this.#options.turns === undefined
            ? Promise.race([purpose, Promise.resolve(undefined)])
            : purpose;
        if (!isSameRequest(request, await unlessAborted(known, options.signal))) continue;
        const derived = await unlessAborted(result.catch(ignoreProtocolError), options.signal);
        if (derived !== undefined) return derived;
      }
      return await this.#startSession(request, devices, key, options);
    } finally {
      this.#candidates.delete(candidates);
    }
  }

  /**
   * Delays this device's key derivation, so that devices that want the same key at once can share
   * the first one's session. It waits one epoch of the `turns` clock for each holder before this
   * device in the key's member list. Without the `turns` option it does not wait.
   */
  async #staggerDerivation({ publicPackage }: KeyShare): Promise<void> {
    const { agent, turns } = this.#options;
    const before = memberNumber(publicPackage, agent.device.id) - 1;
    if (before <= 0 || turns === undefined) return;
    // Add one epoch, because the current one may be about to end.
    await new Promise<void>((resolve) => turns.at(turns.epoch() + 1 + before, resolve));
  }

  #startSession(
    request: DkdRequest,
    devices: readonly string[],
    key: KeyShare,
    { signal, pace }: SessionOptions,
  ): Promise<DerivedKey> {
    const { agent } = this.#options;
    const { result } = agent.start(dkd, {
      params: aboutKey(key.publicPackage),
      participants: { coordinator: agent.device.id, participant: devices },
      // The device that makes the request approves it implicitly.
      inputs: { key: unstored(key), request, approve: () => accepted },
      signal: anySignal([this.#options.signal ?? [], signal ?? []].flat()),
      ...present({ pace }),
    });
    this.#trackSession({ purpose: Promise.resolve(request), result });
    return result;
  }

  /**
   * Joins another device's key derivation, and tracks it, since it may yield a key that this device
   * wants too.
   */
  #helpWithSession(invitation: DkdInvitation): Promise<DerivedKey> {
    let onRequestKnown: (purpose?: DkdRequest) => void = () => undefined;
    const purpose = new Promise<DkdRequest | undefined>((resolve) => (onRequestKnown = resolve));
    const result = this.#join(invitation, onRequestKnown).finally(() => onRequestKnown());
    this.#trackSession({ purpose, result });
    return result;
  }

  async #join(
    invitation: DkdInvitation,
    onRequestKnown: (purpose: DkdRequest) => void,
  ): Promise<DerivedKey> {
    const { agent, key, approve } = this.#options;
    const share = await key(invitation.session.params);
    if (share === undefined) {
      agent.decline(invitation, "this device has no share of the key");
      throw this.#noShareError();
    }
    const approveAndRecord: DkdDevice["approve"] = (derivation, asking) => {
      onRequestKnown(derivation);
      return approve(derivation, asking);
    };
    const inputs = { key: unstored(share), approve: approveAndRecord };
    return agent.join(invitation, { inputs, ...this.#signalOption() }).result;
  }

  #signalOption() {
    const { signal } = this.#options;
    return signal === undefined ? {} : { signal };
  }

  /**
   * Offers a derivation session to every pending `derive` call, and to later calls for as long as
   * it runs.
   */
  #trackSession(joined: JoinedSession): void {
    for (const candidates of [this.#running, ...this.#candidates]) candidates.add(joined);
    const forget = (): void => void this.#running.delete(joined);
    joined.result.then(forget, forget);
  }

  #noShareError(): ProtocolError {
    return new ProtocolError({
      code: "InvalidState",
      what: "this device has no share of the key",
      todo: "Call reshare on a device that has one, and list this one in members",
      where: { device: this.#options.agent.device.id },
    });
  }
}

function isSameRequest(one: DkdRequest, other: DkdRequest | undefined): boolean {
  return one.application === other?.application && one.context === other.context;
}

/**
 * Ignores the `ProtocolError` of a joined key derivation, so that this device falls back to opening
 * its own session.
 */
function ignoreProtocolError(error: unknown): undefined {
  if (!(error instanceof ProtocolError)) throw error;
}
