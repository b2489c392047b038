/**
 * A device's part in all derivations of its account: it helps the others, and has keys derived for itself. What a
 * session is for is sealed. So a device that wants a key takes part in what the others have opened, hears there what
 * it is for, and opens a session of its own only where none gives that key. Devices that ask at once take turns, a
 * short time apart: so the first one's session is there before the next would open another.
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
import { aboutKey, memberNumber } from "../shared-key.ts";
import type { AboutKey, KeyShare } from "../shared-key.ts";
import type { DerivedKey, DkdDevice, DkdRequest } from "./context.ts";
import { dkd } from "./generated/dkd.protocol.ts";

export interface DeriverOptions {
  readonly agent: DeviceAgent;
  /** Whether this device helps with what another one asks for. */
  readonly approve: DkdDevice["approve"];
  /**
   * This device's share of the key that a session is about, and of the account's present one where it is asked about
   * none; nothing where it has no share.
   */
  readonly key: (about?: AboutKey) => Awaitable<KeyShare | undefined>;
  /**
   * Its epochs are as long as a message takes to the other devices, 200 ms say. Where one takes longer, two sessions
   * may give the same key. Without `turns`, a device opens its session at once.
   */
  readonly turns?: TimeSource;
  /** Fires when the device is to help no more, and to give up what it is at. */
  readonly signal?: AbortSignal;
}

type DkdInvitation =
  typeof dkd extends Protocol<infer Params, infer Who, infer Brought, infer Result>
    ? Invitation<Params, Who, Brought, Result>
    : never;

interface SessionOptions {
  /** Cancels this derivation. */
  readonly signal?: AbortSignal;
  /** As `Starting.pace`. */
  readonly pace?: number;
}

/** A session in which this device takes part. */
interface Part {
  /** Nothing where it ended before this device heard. */
  readonly purpose: Promise<DkdRequest | undefined>;
  readonly result: Promise<DerivedKey>;
}

export class Deriver {
  readonly #options: DeriverOptions;
  /** Those that are not over. */
  readonly #parts = new Set<Part>();
  /** For each key that is asked for here: the sessions that may give it. */
  readonly #asking = new Set<Set<Part>>();

  /** From now on, the device takes part in every derivation that it is invited to. */
  constructor(options: DeriverOptions) {
    this.#options = options;
    void answerInvitations(options.agent, dkd, {
      answer: (invitation) => this.#help(invitation),
      // The device that opened the session reports its failure.
      onError: () => undefined,
      signal: options.signal,
    });
  }

  /**
   * The key for a request. It is the same whoever derives it, and whenever.
   *
   * @param devices ids of those who are to have it, this one among them: at least the threshold, and all of them on
   * @throws ProtocolError `InvalidState` where this device has no share; as `start` and its `result`
   */
  async derive(
    request: DkdRequest,
    devices: readonly string[],
    options: SessionOptions = {},
  ): Promise<DerivedKey> {
    const parts = new Set(this.#parts);
    this.#asking.add(parts);
    try {
      const key = await this.#options.key();
      if (key === undefined) throw this.#withoutShare();
      await this.#turn(key);
      // Those that come meanwhile are among them.
      for (const { purpose, result } of parts) {
        // Without turns, a stalled session whose purpose is still unknown does not delay this one.
        const known =
          this.#options.turns === undefined
            ? Promise.race([purpose, Promise.resolve(undefined)])
            : purpose;
        if (!isSame(request, await unlessAborted(known, options.signal))) continue;
        const derived = await unlessAborted(result.catch(failed), options.signal);
        if (derived !== undefined) return derived;
      }
      return await this.#open(request, devices, key, options);
    } finally {
      this.#asking.delete(parts);
    }
  }

  /** The first member has its turn at once; each other one an epoch after the one before it. */
  async #turn({ publicPackage }: KeyShare): Promise<void> {
    const { agent, turns } = this.#options;
    const before = memberNumber(publicPackage, agent.device.id) - 1;
    if (before <= 0 || turns === undefined) return;
    // The epoch that has begun may end at once.
    await new Promise<void>((resolve) => turns.at(turns.epoch() + 1 + before, resolve));
  }

  #open(
    request: DkdRequest,
    devices: readonly string[],
    key: KeyShare,
    { signal, pace }: SessionOptions,
  ): Promise<DerivedKey> {
    const { agent } = this.#options;
    const { result } = agent.start(dkd, {
      params: aboutKey(key.publicPackage),
      participants: { coordinator: agent.device.id, participant: devices },
      // Whoever asks here need not be asked.
      inputs: { key, request, approve: () => accepted },
      signal: anySignal([this.#options.signal ?? [], signal ?? []].flat()),
      ...present({ pace }),
    });
    this.#add({ purpose: Promise.resolve(request), result });
    return result;
  }

  #help(invitation: DkdInvitation): Promise<DerivedKey> {
    let hear: (purpose?: DkdRequest) => void = () => undefined;
    const purpose = new Promise<DkdRequest | undefined>((resolve) => (hear = resolve));
    const result = this.#join(invitation, hear).finally(() => hear());
    this.#add({ purpose, result });
    return result;
  }

  async #join(invitation: DkdInvitation, hear: (purpose: DkdRequest) => void): Promise<DerivedKey> {
    const { agent, key, approve } = this.#options;
    const share = await key(invitation.session.params);
    if (share === undefined) {
      agent.decline(invitation, "this device has no share of the key");
      throw this.#withoutShare();
    }
    const asked: DkdDevice["approve"] = (derivation, asking) => {
      hear(derivation);
      return approve(derivation, asking);
    };
    const inputs = { key: share, approve: asked };
    return agent.join(invitation, { inputs, ...this.#stopping() }).result;
  }

  #stopping() {
    const { signal } = this.#options;
    return signal === undefined ? {} : { signal };
  }

  #add(part: Part): void {
    for (const parts of [this.#parts, ...this.#asking]) parts.add(part);
    const forget = (): void => void this.#parts.delete(part);
    part.result.then(forget, forget);
  }

  #withoutShare(): ProtocolError {
    return new ProtocolError({
      code: "InvalidState",
      what: "this device has no share of the key",
      todo: "Call reshare on a device that has one, and list this one in members",
      where: { device: this.#options.agent.device.id },
    });
  }
}

function isSame(one: DkdRequest, other: DkdRequest | undefined): boolean {
  return one.application === other?.application && one.context === other.context;
}

/** A session that others opened is no reason to give up: this device opens one itself. */
function failed(error: unknown): undefined {
  if (!(error instanceof ProtocolError)) throw error;
}
