/** An append-only list as an async iterable. Each reader gets all items, from the start. */
export class Feed<Item> implements AsyncIterable<Item> {
  readonly #items: Item[] = [];
  readonly #readers = new Set<() => void>();
  #isOver = false;

  get latest(): Item | undefined {
    return this.#items.at(-1);
  }

  push(item: Item): void {
    this.#items.push(item);
    this.#wake();
  }

  /** Ends all readers once they have every item. */
  end(): void {
    this.#isOver = true;
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Item, void, undefined> {
    for (let at = 0; ;) {
      for (const item of this.#items.slice(at)) {
        at += 1;
        yield item;
      }
      if (at < this.#items.length) continue;
      if (this.#isOver) return;
      await new Promise<void>((resolve) => this.#readers.add(resolve));
    }
  }

  #wake(): void {
    for (const resolve of this.#readers) resolve();
    this.#readers.clear();
  }
}
