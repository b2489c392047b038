/** Deterministic key derivation. */
import { present } from "../../../dsl/present.ts";
import { Deriver } from "../../../protocols/index.ts";
import type { DerivedKey, DkdRequest } from "../../../protocols/index.ts";
import type { AccountContext } from "../context.ts";

export class Derivations {
  readonly #context: AccountContext;
  readonly #deriver: Deriver;

  constructor(context: AccountContext) {
    this.#context = context;
    const { signal, agent, time, policy, keys } = context;
    this.#deriver = new Deriver({
      signal,
      agent,
      turns: time,
      approve: policy.derive,
      key: (about) => (about === undefined ? keys.present("dkd") : keys.shareOf(about)),
    });
  }

  async derive(request: DkdRequest, devices: readonly string[]): Promise<DerivedKey> {
    await this.#context.keys.requireFor("dkd", devices);
    return this.#deriver.derive(request, devices);
  }
}
