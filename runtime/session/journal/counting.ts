/** Follows the optional messages of `once` steps without `undo`. One that nobody counts is an orphan, even if its session succeeds. */
import type { Journal } from "./journal.ts";

const COUNTED = "counted ";

/** In place of an action's key: whether the steps after the role's end succeed, on which all of its actions depend. */
export const LATER_STEPS = "later steps";

/** The fate of one message, as the ledger shows it. */
export interface Count {
  /** `undefined` while a receiver may still count it. */
  readonly isCounted: () => boolean | undefined;
  readonly stop: () => void;
}

/** Follows the message that a journal entry describes. `../undo/` implements it. */
export type FollowCount = (entry: string, onChange: () => void) => Count;

export class Counts {
  readonly #journal: Journal;
  readonly #follow: FollowCount | undefined;
  readonly #onChange: () => void;
  /** By the action's journal key. */
  readonly #open = new Map<string, Count>();

  constructor(journal: Journal, follow: FollowCount | undefined, onChange: () => void) {
    this.#journal = journal;
    this.#follow = follow;
    this.#onChange = onChange;
  }

  get open(): ReadonlyMap<string, Count> {
    return this.#open;
  }

  /** It is durable after the journal's next flush. Without an entry, follows that of an earlier run, if there is one. */
  add(key: string, entry = this.#journal.recovered(COUNTED + key)): void {
    if (entry === undefined || this.#follow === undefined || this.#open.has(key)) return;
    this.#journal.record(COUNTED + key, entry);
    this.#open.set(
      key,
      this.#follow(entry, () => {
        if (this.#open.get(key)?.isCounted() !== undefined) this.#onChange();
      }),
    );
  }

  close(key: string): void {
    this.#open.get(key)?.stop();
    this.#open.delete(key);
  }
}
