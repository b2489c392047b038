/**
 * Implements `Home.derive`: deterministic key derivation from the account's threshold key `dkd`.
 */
import { accepted } from "../../../../dsl/model/action.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { Deriver } from "../../../../protocols/index.ts";
import type { DerivedKey, DkdRequest, KeyShare } from "../../../../protocols/index.ts";
import { memorySecrets } from "../../../../runtime/event/erasable.ts";
import { DeviceAgent, MemoryLedger } from "../../../../runtime/index.ts";
import { Call, devicesIn, isDeviceList } from "../calls.ts";
import type { ApprovalOptions } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import { helpersFor, withoutOutdated } from "../helpers.ts";
import type { DeviceChoice } from "../options.ts";
import { askPolicy } from "../policy.ts";
import { ownShare, termsFor } from "../share-holders.ts";

/** Options of `Home.derive`. @tier everyday */
export interface DeriveOptions extends ApprovalOptions, DeviceChoice {
  /** The devices that take part and learn the key, including this one. By default, the share holders that are online. */
  readonly devices?: readonly string[];
}

export class Derivations {
  readonly #context: AccountContext;
  readonly #deriver: Deriver;

  constructor(context: AccountContext) {
    this.#context = context;
    const { signal, agent, policy, keys } = context;
    this.#deriver = new Deriver({
      signal,
      agent,
      approve: (...asked) => askPolicy(policy, "derive", ...asked),
      key: (about) => (about === undefined ? keys.currentShare("dkd") : keys.shareOf(about)),
    });
  }

  async derive(
    request: DkdRequest,
    given: readonly string[] | DeriveOptions = {},
  ): Promise<DerivedKey> {
    const options: DeriveOptions = isDeviceList(given) ? { devices: given } : given;
    const { context, allowed } = await termsFor(this.#context, "dkd", options);
    const devices = devicesIn(options);
    const { pace } = options;
    const call = new Call(context, "key derivation", options, allowed);
    if (typeof request.application !== "string" || typeof request.context !== "string")
      throw call.error(
        "InvalidInput",
        "takes two strings, application and context",
        'Pass { application: "mail", context: "ada@example.org" }',
      );
    return call.retryIfStale(async () => {
      if (devices !== undefined) await context.keys.requireFor("dkd", devices);
      const share = await ownShare(context, call, "dkd");
      const helpers = await (devices === undefined
        ? helpersFor(context, call, share, pace)
        : withoutOutdated(context, call, devices, share.publicPackage.threshold, pace));
      const session = { signal: call.signal, ...present({ pace }) };
      // `termsFor` returns another context only on a read-only restored device whose key has a
      // threshold of 1.
      return context === this.#context
        ? this.#deriver.derive(request, helpers, session)
        : this.#deriveAlone(request, call.signal);
    });
  }

  /**
   * Derives from a 1-of-1 key on a throwaway ledger, since a read-only restored device must not
   * publish events.
   */
  async #deriveAlone(request: DkdRequest, signal: AbortSignal): Promise<DerivedKey> {
    const { device, ledger, time, keys } = this.#context;
    const agent = new DeviceAgent({
      device: { ...device, erasable: memorySecrets() },
      ledger: new MemoryLedger(ledger.state.roster),
      time,
    });
    await agent.offerSealingKey();
    const done = new AbortController();
    const key = (): Promise<KeyShare | undefined> => keys.currentShare("dkd");
    return new Deriver({ agent, key, approve: () => accepted, signal: done.signal })
      .derive(request, [device.id], { signal })
      .finally(() => done.abort());
  }
}
