/** An append-only list as an async iterable. Each reader gets all items, from the start. */
import { Notifier } from "../../time/notifier.ts";
import { waitUntil } from "../../time/wait-until.ts";

export class Feed<Item> implements AsyncIterable<Item> {
  readonly #items: Item[] = [];
  readonly #changes = new Notifier();
  #isOver = false;

  get latest(): Item | undefined {
    return this.#items.at(-1);
  }

  push(item: Item): void {
    this.#items.push(item);
    this.#changes.notify();
  }

  /** Ends all readers once they have every item. */
  end(): void {
    this.#isOver = true;
    this.#changes.notify();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Item, void, undefined> {
    for (let at = 0; ;) {
      for (const item of this.#items.slice(at)) {
        at += 1;
        yield item;
      }
      if (at < this.#items.length) continue;
      if (this.#isOver) return;
      await waitUntil(() => this.#isOver || this.#items.length > at, this.#changes);
    }
  }
}
