/**
 * Where the account stands: from the constitution where its holder put this replica, on to each that a quorum voted
 * for. The order of the votes matters only in a fork, where a replica stays with the successor that it adopted first.
 */
import { toHex } from "../crypto/hash.ts";
import { getOrMake } from "../get-or-make.ts";
import { firstConstitution } from "./constitution.ts";
import type { Constitution, FormerMember, Member } from "./constitution.ts";

/** Who belongs to an account: what a device has to be told before it can follow what comes of it. @tier advanced */
export interface AccountRoster {
  /** Hex id: the hash of the account's first constitution. */
  readonly account: string;
  /** Where the device starts. */
  readonly constitution: Constitution;
  /** Those before it that nobody voted for: the account's first, and those that its holder put devices on by hand. */
  readonly earlier: readonly Constitution[];
}

/**
 * A new account.
 *
 * @param members in any order; the id of the account is a hash of them and their keys
 * @throws ProtocolError `InvalidInput` for members that are malformed, or share an id or a key
 * @tier advanced
 */
export function accountRoster(members: readonly Member[]): AccountRoster {
  const constitution = firstConstitution(members);
  return Object.freeze({ account: constitution.hash, constitution, earlier: [] });
}

/** A vote for what comes after a constitution. */
export interface SuccessorVote {
  /** Hash of the constitution that it is a vote on. */
  readonly on: string;
  readonly successor: Constitution;
  /** Device id. */
  readonly by: string;
}

/** A constitution that was voted for, and by how many events of each device. */
interface Candidacy {
  readonly successor: Constitution;
  readonly votes: Map<string, number>;
}

export class Authority {
  #roster: AccountRoster;
  /** Constitution → successor → votes. */
  readonly #candidacies = new Map<string, Map<string, Candidacy>>();
  #known: ReadonlyMap<string, Constitution>;
  #lineage: ReadonlyMap<string, Constitution>;
  #standing: ReadonlyMap<string, string>;
  #constitution: Constitution;

  constructor(roster: AccountRoster) {
    this.#roster = roster;
    this.#constitution = roster.constitution;
    this.#known = this.#allKnown();
    this.#lineage = this.#ancestors();
    this.#standing = standingOf(roster.constitution);
  }

  /** The one that holds now. */
  get constitution(): Constitution {
    return this.#constitution;
  }

  /** What a device has to be told that is to follow the account from here on. */
  get roster(): AccountRoster {
    const { account, constitution, earlier } = this.#roster;
    const unvoted = [...earlier, constitution].filter((one) => one !== this.#constitution);
    return Object.freeze({ account, constitution: this.#constitution, earlier: unvoted });
  }

  /** A constitution that can be voted on: one that was given, or that a quorum voted for. */
  known(hash: string): Constitution | undefined {
    return this.#known.get(hash);
  }

  /** The constitution, if it holds or did before. */
  past(hash: string): Constitution | undefined {
    return this.#lineage.get(hash);
  }

  /**
   * Takes in a vote, or takes it back.
   *
   * @returns ids of those whose word counts otherwise than before, and hashes of constitutions that are new here;
   *   nothing if the vote leaves its successor short of a quorum
   */
  change({ on, successor, by }: SuccessorVote, isHere: boolean): readonly string[] | undefined {
    const candidates = getOrMake(this.#candidacies, on, () => new Map<string, Candidacy>());
    const { votes } = getOrMake(candidates, successor.hash, () => ({
      successor,
      votes: new Map<string, number>(),
    }));
    const left = (votes.get(by) ?? 0) + (isHere ? 1 : -1);
    if (left > 0) votes.set(by, left);
    else votes.delete(by);
    if (votes.size === 0) candidates.delete(successor.hash);
    if (isHere && votes.size < (this.#known.get(on)?.quorum ?? 0)) return undefined;
    return this.#fold();
  }

  /** Starts from another roster. Returns the same as {@link change}. */
  adopt(roster: AccountRoster): readonly string[] {
    this.#roster = roster;
    return this.#fold();
  }

  /** The elected constitutions that compete with one that this replica has adopted. */
  get rivals(): readonly Constitution[] {
    return [...this.#lineage.values()]
      .filter(({ hash }) => hash !== this.#constitution.hash)
      .flatMap((at) => this.#elected(at))
      .filter(({ hash }) => !this.#lineage.has(hash));
  }

  #fold(): readonly string[] {
    const known = this.#known;
    const standing = this.#standing;
    this.#known = this.#allKnown();
    let next: Constitution | undefined = this.#roster.constitution;
    for (; next !== undefined; next = this.#successor(next)) this.#constitution = next;
    this.#lineage = this.#ancestors();
    this.#standing = standingOf(this.#constitution);
    const others = new Set([...standing.keys(), ...this.#standing.keys()]);
    return [
      ...[...this.#known.keys()].filter((hash) => !known.has(hash)),
      ...[...known.keys()].filter((hash) => !this.#known.has(hash)),
      ...[...others].filter((id) => standing.get(id) !== this.#standing.get(id)).sort(),
    ];
  }

  #successor(at: Constitution): Constitution | undefined {
    const elected = this.#elected(at);
    return elected.find(({ hash }) => this.#lineage.has(hash)) ?? elected[0];
  }

  /** Two are elected only if several devices equivocate, or a copy of a sole voter does. */
  #elected(at: Constitution): readonly Constitution[] {
    const candidates = [...(this.#candidacies.get(at.hash)?.values() ?? [])];
    const elected = candidates.filter(({ votes }) => votes.size >= at.quorum);
    return elected.map(({ successor }) => successor).sort(byHash);
  }

  /** What one device alone votes for is nothing that others could be said to vote under. */
  #allKnown(): ReadonlyMap<string, Constitution> {
    const { constitution, earlier } = this.#roster;
    const known = new Map<string, Constitution>();
    const open = [constitution, ...earlier];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      if (known.has(next.hash)) continue;
      known.set(next.hash, next);
      open.push(...this.#elected(next));
    }
    return known;
  }

  #ancestors(): ReadonlyMap<string, Constitution> {
    const lineage = new Map<string, Constitution>();
    for (let at: Constitution | undefined = this.#constitution; at !== undefined;) {
      lineage.set(at.hash, at);
      at = at.previous === undefined ? undefined : this.#known.get(at.previous);
    }
    return lineage;
  }
}

function byHash(a: Constitution, b: Constitution): number {
  return a.hash < b.hash ? -1 : 1;
}

/** Of each member, present or former, all that decides whether its word counts. */
function standingOf({ members, former }: Constitution): ReadonlyMap<string, string> {
  const text = ({ kind, signingKey }: Member | FormerMember): string =>
    `${kind} ${toHex(signingKey)}`;
  return new Map([
    ...members.map((member) => [member.id, text(member)] as const),
    ...former.map((member) => [member.id, `${text(member)} until ${member.last.join()}`] as const),
  ]);
}
