/**
 * A registry of subscribers by account and channel. A channel without subscribers takes no memory.
 */
import { getOrMake } from "../../runtime/get-or-make.ts";

export class Subscribers<T> {
  readonly #sets = new Map<string, Set<T>>();

  /** Adds a subscriber, and returns a function that removes it. */
  add(account: string, channel: string, subscriber: T): () => void {
    const key = `${account} ${channel}`;
    const set = getOrMake(this.#sets, key, () => new Set<T>()).add(subscriber);
    return () => {
      if (set.delete(subscriber) && set.size === 0) this.#sets.delete(key);
    };
  }

  of(account: string, channel: string): Iterable<T> {
    return this.#sets.get(`${account} ${channel}`) ?? [];
  }

  *channels(): Iterable<readonly [account: string, channel: string]> {
    for (const key of this.#sets.keys()) {
      const space = key.indexOf(" ");
      yield [key.slice(0, space), key.slice(space + 1)];
    }
  }

  *all(): Iterable<T> {
    for (const set of this.#sets.values()) yield* set;
  }
}
