/** Connects the operations on keys, which answer other devices and do follow-up work from the start. */
import { Entrusting } from "./entrust.ts";
import { Removals } from "./remove.ts";
import { Resharings } from "./reshare.ts";
import type { Rewrap } from "./rewrap.ts";
import { Consent } from "../key-change/consent.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { PlanRunner } from "../key-change/plan-runner.ts";
import type { PlanQueue } from "../key-change/plan-queue.ts";
import { resumePlans } from "../key-change/proposer.ts";
import { loadInitiator } from "./load-initiator.ts";
import type { KeyRequests } from "./key-requests.ts";
import { respondToKeyGeneration } from "./keygen-member.ts";

export class KeyChanges {
  readonly consent: Consent;
  readonly resharings: Resharings;
  readonly removals: Removals;
  readonly entrusting: Entrusting;
  readonly #context: KeyContext;
  readonly #rewrap: Rewrap;
  #queue: PlanQueue | undefined;

  constructor(context: KeyContext, rewrap: Rewrap) {
    this.#context = context;
    this.#rewrap = rewrap;
    this.consent = new Consent(
      context,
      async () => new (await loadInitiator()).PlanQuestion(context),
    );
    this.resharings = new Resharings(context, this.consent);
    respondToKeyGeneration(context, this.consent);
    resumePlans(context, () => this.#runner());
    this.removals = new Removals(context, () => this.requests());
    this.entrusting = new Entrusting(context, () => this.requests());
  }

  async requests(): Promise<KeyRequests> {
    const initiator = await loadInitiator();
    this.#queue ??= new initiator.PlanQueue(this.#context, () => this.#runner());
    return new initiator.KeyRequests(this.#context, this, this.#queue, this.#rewrap);
  }

  async #runner(): Promise<PlanRunner> {
    const initiator = await loadInitiator();
    const requests = await this.requests();
    return new initiator.PlanRunner(this.#context, (execution) => requests.execute(execution));
  }
}
