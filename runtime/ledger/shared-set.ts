/**
 * The set of event hashes that two replicas compare during replication. A session that a snapshot
 * has closed may be compacted on one replica and not yet on another. The set therefore holds only
 * those of its events that survive compaction, so that both replicas agree.
 */

import type { SignedEvent } from "../event/envelope.ts";
import { HashTree } from "./hash-tree.ts";
import type { SortedTable } from "./archive/table.ts";

interface SharedSetOptions {
  /** Hashes of the events in memory. */
  readonly hashes: Iterable<string>;
  /** The hashes of the archived and the expired events. */
  readonly tables: readonly SortedTable[];
  /** All events of a session. */
  readonly eventsOf: (session: string) => readonly SignedEvent[];
  /**
   * Returns the events of a closed session that survive compaction, or `undefined` if the session
   * is not closed.
   */
  readonly keptOf: (session: string) => readonly SignedEvent[] | undefined;
}

export class SharedSet {
  readonly #options: SharedSetOptions;
  readonly #tree: HashTree;
  /** The closed sessions whose event hashes in the replication Merkle tree may be out of date. */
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

  /**
   * Marks a session's hashes as out of date, because the events that survive compaction may have
   * changed.
   */
  invalidate(session: string): void {
    this.#stale.add(session);
  }

  /** Brings the hashes of stale sessions up to date, and returns the set as a Merkle tree. */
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
