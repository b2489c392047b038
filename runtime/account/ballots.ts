/**
 * Tallies the votes on locks, counters, snapshots and `BumpSessionEpoch` (which revokes presence
 * tickets). A proposal is decided once a quorum has voted for identical content under one
 * constitution (membership configuration), which must be the current one or an ancestor of it.
 *
 * A *ballot* is the tally of one proposal. It can lose its decision again: the ledger may *retract*
 * a vote that it had admitted, or the ballot's constitution may cease to be such an ancestor.
 */
import { labelled, toHex } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Authority } from "./authority.ts";
import type { AccountFact } from "./events.ts";

/** The tally of one proposal under one constitution. */
export interface Ballot {
  /** Hex hash of the content and the constitution. */
  readonly hash: string;
  /** The proposal: the type and payload of the vote events. */
  readonly fact: AccountFact;
  /** Hex hash of the constitution under which the votes were cast. */
  readonly constitution: string;
  readonly isDecided: boolean;
}

interface Tally extends Ballot {
  /**
   * Device id → the number of its vote events for this proposal. A device counts as one vote until
   * all of its events are retracted.
   */
  readonly votes: Map<string, number>;
  isDecided: boolean;
}

export class Ballots {
  readonly #authority: Authority;
  readonly #tallies = new Map<string, Tally>();

  constructor(authority: Authority) {
    this.#authority = authority;
  }

  /**
   * Adds a vote, or retracts it.
   * @returns the ballots that became decided, or ceased to be
   */
  change({ author, authorization }: SignedEvent, fact: AccountFact, isAdded: boolean) {
    if (authorization.kind !== "vote") return [];
    const { constitution } = authorization;
    const hash = toHex(labelled("aura/ballot/v1", constitution, fact.type, encode(fact.payload)));
    const votes = new Map<string, number>();
    const ballot = getOrMake(this.#tallies, hash, () => {
      return { hash, constitution, fact, votes, isDecided: false };
    });
    const remaining = (ballot.votes.get(author) ?? 0) + (isAdded ? 1 : -1);
    if (remaining > 0) ballot.votes.set(author, remaining);
    else ballot.votes.delete(author);
    const changed = this.#updateDecided([ballot]);
    if (ballot.votes.size === 0) this.#tallies.delete(hash);
    return changed;
  }

  /**
   * Recounts all ballots after the current constitution or its ancestors have changed.
   * @returns the ballots that became decided, or ceased to be
   */
  countAgain(): readonly Ballot[] {
    return this.#updateDecided([...this.#tallies.values()]);
  }

  /** Updates `isDecided` of each ballot, and returns the ballots for which it changed. */
  #updateDecided(ballots: readonly Tally[]): readonly Ballot[] {
    return ballots.filter((ballot) => {
      const constitution = this.#authority.past(ballot.constitution);
      const isDecided = constitution !== undefined && ballot.votes.size >= constitution.quorum;
      const hasChanged = isDecided !== ballot.isDecided;
      ballot.isDecided = isDecided;
      return hasChanged;
    });
  }
}
