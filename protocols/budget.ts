/**
 * Limits how often a device uses its key share for one application or peer account. This bounds
 * what an attacker can obtain through a stolen device that is allowed to make requests.
 */
import { accepted, rejected } from "../dsl/index.ts";
import type { Verdict } from "../dsl/index.ts";
import { labelled, toHex } from "../runtime/crypto/hash.ts";
import { encode } from "../runtime/value/cbor.ts";
import { loadValues } from "../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../runtime/event/erasable.ts";
import { oneByOne } from "../runtime/event/one-by-one.ts";
import { integer, list, record, text } from "../runtime/schema.ts";

export interface BudgetOptions {
  /** The maximum number of sessions that may use the key share in each sliding window. */
  readonly times: number;
  /** The length of the sliding window, in epochs. */
  readonly epochs: number;
  /**
   * Persists the usage, so that a restart does not reset the budget. Pass a key store's `erasable`.
   */
  readonly store: Pick<ErasableSecrets, "load" | "save">;
}

/**
 * One use of a key share, as counted by a budget: the application or account to charge (`on`), the
 * session, and the current epoch.
 */
export interface Spending {
  readonly on: string;
  readonly session: string;
  readonly epoch: number;
}

interface Spent {
  readonly session: string;
  readonly epoch: number;
}

const allSpent = list(record<Spent>({ session: text(), epoch: integer() }));
const damaged = {
  what: "the stored budget is damaged, or from another version",
  todo: "Use the version that wrote it, or delete it from the store to reset the budget",
};

/** @tier advanced */
export class Budget {
  readonly #options: BudgetOptions;
  /** Serialises spending, so that two concurrent sessions cannot both take the last unit. */
  readonly #serially = oneByOne();

  constructor(options: BudgetOptions) {
    this.#options = options;
  }

  /**
   * Spends one use of the key share from the budget if any is left, and stores that before it
   * resolves. Repeated calls for one session are charged once.
   */
  spend(spending: Spending): Promise<Verdict> {
    return this.#serially(() => this.#spend(spending));
  }

  async #spend({ on, session, epoch }: Spending): Promise<Verdict> {
    const { times, epochs, store } = this.#options;
    const name = `budget-${toHex(labelled("aura/budget/v1", on))}`;
    const all = (await loadValues(store, name, allSpent, damaged)) ?? [];
    const spent = all.filter((each) => each.epoch > epoch - epochs);
    if (spent.some((each) => each.session === session)) return accepted;
    if (spent.length >= times) {
      return rejected("OverBudget", `it helped ${on} ${times} times in ${epochs} epochs`);
    }
    await store.save(name, encode([...spent, { session, epoch }]));
    return accepted;
  }
}
