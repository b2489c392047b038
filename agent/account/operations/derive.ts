/** Deterministic key derivation. */
import { present } from "../../../dsl/present.ts";
import { Deriver } from "../../../protocols/index.ts";
import type { DerivedKey, DkdRequest } from "../../../protocols/index.ts";
import { Call, isDeviceList } from "../calls.ts";
import type { ApprovalOptions } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import { helpersFor, ownShare } from "../share-holders.ts";

export interface DeriveOptions extends ApprovalOptions {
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
      approve: policy.derive,
      key: (about) => (about === undefined ? keys.present("dkd") : keys.shareOf(about)),
    });
  }

  async derive(
    request: DkdRequest,
    given: readonly string[] | DeriveOptions = {},
  ): Promise<DerivedKey> {
    const context = this.#context;
    const options: DeriveOptions = isDeviceList(given) ? { devices: given } : given;
    const { devices, pace } = options;
    const call = new Call(context, "key derivation", options);
    if (typeof request.application !== "string" || typeof request.context !== "string")
      throw call.error(
        "InvalidInput",
        "takes two strings, application and context",
        'Pass { application: "mail", context: "ada@example.org" }',
      );
    return call.retryIfStale(async () => {
      if (devices !== undefined) await context.keys.requireFor("dkd", devices);
      const helpers =
        devices ?? (await helpersFor(context, call, await ownShare(context, call, "dkd"), pace));
      return this.#deriver.derive(request, helpers, { signal: call.signal, ...present({ pace }) });
    });
  }
}
