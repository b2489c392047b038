/**
 * How often a device uses its share of a key for the same one: an application, another account. Whoever has got hold of
 * a device that may ask learns so much in that time, and no more.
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
  /** So often ... */
  readonly times: number;
  /** ... in so many epochs. */
  readonly epochs: number;
  /** Keeps what was spent: `erasable` of a key store, so that a restart does not fill it up again. */
  readonly store: Pick<ErasableSecrets, "load" | "save">;
}

/** What a policy is shown of a session, and whom it is to pay for. */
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

export class Budget {
  readonly #options: BudgetOptions;
  /** Two sessions at once do not both spend what is left. */
  readonly #inTurn = oneByOne();

  constructor(options: BudgetOptions) {
    this.#options = options;
  }

  /** Spends one, if any is left, and keeps that before it answers. A session pays once, however often it asks. */
  spend(spending: Spending): Promise<Verdict> {
    return this.#inTurn(() => this.#spend(spending));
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
