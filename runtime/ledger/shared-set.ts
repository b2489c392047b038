/**
 * What two replicas should both have, and therefore compare: all events, but of the sessions that the account
 * has closed only those that stay, whether the others are dropped here yet or not.
 */

import type { SignedEvent } from "../event/envelope.ts";
import { HashTree } from "./hash-tree.ts";
import type { SortedTable } from "./archive/table.ts";

interface SharedSetOptions {
  /** Hashes of the events in memory. */
  readonly hashes: Iterable<string>;
  /** The archived and the expired events. */
  readonly tables: readonly SortedTable[];
  /** All events of a session. */
  readonly eventsOf: (session: string) => readonly SignedEvent[];
  /** Those of a session that stay when it is closed; nothing where the account has not closed it. */
  readonly keptOf: (session: string) => readonly SignedEvent[] | undefined;
}

export class SharedSet {
  readonly #options: SharedSetOptions;
  readonly #tree: HashTree;
  /** Sessions that the account has closed, and of which the tree may have too much or too little. */
  readonly #stale: Set<string>;

  /** @param closed sessions that the account has closed */
  constructor(options: SharedSetOptions, closed: Iterable<string>) {
    this.#options = options;
    this.#tree = new HashTree(options.hashes, options.tables);
    this.#stale = new Set(closed);
  }

  add(hash: string): void {
    this.#tree.add(hash);
  }

  delete(hash: string): void {
    this.#tree.delete(hash);
  }

  /** Other events of a session may stay than before. */
  lookAnew(session: string): void {
    this.#stale.add(session);
  }

  tree(): HashTree {
    for (const session of this.#stale) {
      const events = this.#options.eventsOf(session);
      const kept = new Set(this.#options.keptOf(session) ?? events);
      for (const event of events) {
        if (kept.has(event)) this.#tree.add(event.hash);
        else this.#tree.delete(event.hash);
      }
    }
    this.#stale.clear();
    return this.#tree;
  }
}
