/** What the devices decide on together: it is so once a quorum of those who had a vote then said the same. */
import { labelled, toHex } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Authority } from "./authority.ts";
import type { AccountFact } from "./events.ts";

/** One content, voted for under one constitution. */
export interface Ballot {
  /** Hex hash of the content and the constitution. */
  readonly hash: string;
  readonly fact: AccountFact;
  /** Hex hash of the constitution under which it was voted on. */
  readonly constitution: string;
  readonly isDecided: boolean;
}

interface Open extends Ballot {
  /** Device → how many events say so. */
  readonly votes: Map<string, number>;
  isDecided: boolean;
}

export class Ballots {
  readonly #authority: Authority;
  readonly #open = new Map<string, Open>();

  constructor(authority: Authority) {
    this.#authority = authority;
  }

  /**
   * Takes in a vote, or takes it back.
   *
   * @returns the ballots that are decided now and were not before, or the other way round
   */
  change({ author, authorization }: SignedEvent, fact: AccountFact, isHere: boolean) {
    if (authorization.kind !== "vote") return [];
    const { constitution } = authorization;
    const hash = toHex(labelled("aura/ballot/v1", constitution, fact.type, encode(fact.payload)));
    const votes = new Map<string, number>();
    const ballot = getOrMake(this.#open, hash, () => {
      return { hash, constitution, fact, votes, isDecided: false };
    });
    const left = (ballot.votes.get(author) ?? 0) + (isHere ? 1 : -1);
    if (left > 0) ballot.votes.set(author, left);
    else ballot.votes.delete(author);
    const changed = this.#count([ballot]);
    if (ballot.votes.size === 0) this.#open.delete(hash);
    return changed;
  }

  /** The account has gone on: other constitutions are its past than before. As {@link change}. */
  countAgain(): readonly Ballot[] {
    return this.#count([...this.#open.values()]);
  }

  #count(ballots: readonly Open[]): readonly Ballot[] {
    return ballots.filter((ballot) => {
      const constitution = this.#authority.past(ballot.constitution);
      const isDecided = constitution !== undefined && ballot.votes.size >= constitution.quorum;
      const isNew = isDecided !== ballot.isDecided;
      ballot.isDecided = isDecided;
      return isNew;
    });
  }
}
