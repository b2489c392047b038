/**
 * An incremental fold over items in a fixed order, independent of their order of arrival. Appending
 * an item costs one step. Inserting or removing an earlier one recomputes the steps after it.
 */

/** An item's sort key: its position, with ties broken by hash. */
export interface Ordered {
  readonly position: number;
  /**
   * The hash of the item's event or ballot (tally of votes), in hex. It breaks ties in the order.
   */
  readonly hash: string;
}

export class OrderedFold<Item extends Ordered, State> {
  readonly #items: Item[] = [];
  /** The state after each item, for the prefix that has been computed. */
  readonly #states: State[] = [];
  readonly #start: State;
  readonly #step: (state: State, item: Item) => State;

  constructor(start: State, step: (state: State, item: Item) => State) {
    this.#start = start;
    this.#step = step;
  }

  get size(): number {
    return this.#items.length;
  }

  /** The result of folding all items in order. */
  get state(): State {
    for (const item of this.#items.slice(this.#states.length)) {
      this.#states.push(this.#step(this.#states.at(-1) ?? this.#start, item));
    }
    return this.#states.at(-1) ?? this.#start;
  }

  add(item: Item): void {
    const at = this.#indexOf(item);
    this.#items.splice(at, 0, item);
    this.#states.length = Math.min(this.#states.length, at);
  }

  remove(item: Ordered): void {
    const at = this.#indexOf(item);
    if (this.#items[at]?.hash !== item.hash) return;
    this.#items.splice(at, 1);
    this.#states.length = Math.min(this.#states.length, at);
  }

  /** Finds by binary search the first index whose item does not sort before the given key. */
  #indexOf({ position, hash }: Ordered): number {
    let low = 0;
    let high = this.#items.length;
    // Items mostly arrive in order, so check the end first.
    const last = this.#items.at(-1);
    if (last !== undefined && isBefore(last, position, hash)) return high;
    while (low < high) {
      const middle = (low + high) >> 1;
      const item = this.#items[middle];
      if (item !== undefined && isBefore(item, position, hash)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function isBefore(item: Ordered, position: number, hash: string): boolean {
  return item.position < position || (item.position === position && item.hash < hash);
}
