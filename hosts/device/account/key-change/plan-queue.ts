/** Queues this device's plans. */
import { ROUND_TRIP } from "./context.ts";
import type { KeyContext } from "./context.ts";
import type { PlanRunner } from "./plan-runner.ts";
import type { Draft, Proposing } from "./proposer.ts";

export class PlanQueue {
  readonly #context: KeyContext;
  readonly #loadRunner: () => Promise<PlanRunner>;
  /** Calls in progress, oldest first. */
  readonly #queue = new Set<object>();

  constructor(context: KeyContext, loadRunner: () => Promise<PlanRunner>) {
    this.#context = context;
    this.#loadRunner = loadRunner;
  }

  /** Runs calls in order, except that one that waits for people holds the next up only briefly. */
  async inTurn(work: () => Promise<void>, signal?: AbortSignal): Promise<void> {
    const { reconciler, time } = this.#context;
    const ticket = {};
    const deadline = time.epoch() + ROUND_TRIP * this.#queue.size;
    this.#queue.add(ticket);
    try {
      await reconciler.until(() => [...this.#queue][0] === ticket, { deadline, signal });
      await work();
    } finally {
      this.#queue.delete(ticket);
      reconciler.wake();
    }
  }

  /** @param draft called when it is this call's turn; returns `undefined` if nothing is left to do */
  propose(draft: () => Promise<Draft | undefined>, options: Proposing): Promise<void> {
    return this.inTurn(async () => {
      const runner = await this.#loadRunner();
      if (!(await runner.tryPlan(await draft(), options)))
        await runner.tryPlan(await draft(), { ...options, asksLeaver: true });
    }, options.signal);
  }
}
