/**
 * Determines the account's current constitution, its membership configuration. It starts from the
 * roster, the constitution that the replica trusts, and follows each successor that a quorum voted
 * for. The order of the votes matters only in a fork, where a replica keeps the successor that it
 * adopted first.
 */
import { toHex } from "../crypto/hash.ts";
import { getOrMake } from "../get-or-make.ts";
import { firstConstitution } from "./constitution.ts";
import type { Constitution, FormerMember, Member } from "./constitution.ts";

/**
 * A replica's trusted starting point: an account id and a membership configuration, from which it
 * follows all later changes.
 * @tier advanced
 */
export interface AccountRoster {
  /** Hex id: the hash of the account's first constitution. */
  readonly account: string;
  /** The constitution from which the replica starts. */
  readonly constitution: Constitution;
  /**
   * Earlier constitutions that were adopted without a vote: the account's first, and any manual
   * overrides.
   */
  readonly earlier: readonly Constitution[];
}

/**
 * Returns the roster of a new account.
 * @param members in any order; the account id is a hash of them and their keys
 * @throws ProtocolError `InvalidInput` for members that are malformed, or share an id or a key
 * @tier advanced
 */
export function accountRoster(members: readonly Member[]): AccountRoster {
  const constitution = firstConstitution(members);
  return Object.freeze({ account: constitution.hash, constitution, earlier: [] });
}

/** One device's vote for the successor of a constitution. */
export interface SuccessorVote {
  /** Hash of the constitution under which the vote was cast. */
  readonly on: string;
  readonly successor: Constitution;
  /** Id of the voting device. */
  readonly by: string;
}

/** A proposed successor, with the number of vote events for it from each device. */
interface Candidacy {
  readonly successor: Constitution;
  readonly votes: Map<string, number>;
}

/**
 * Counts the votes for successors, and derives the current constitution and its ancestors from
 * them.
 */
export class Authority {
  #roster: AccountRoster;
  /**
   * The votes for each proposed successor of a constitution, by constitution and then by successor.
   */
  readonly #candidacies = new Map<string, Map<string, Candidacy>>();
  /**
   * The constitutions under which votes are admitted, by hash. It includes both sides of a fork.
   */
  #known: ReadonlyMap<string, Constitution>;
  /** The current constitution and its known ancestors, by hash. */
  #lineage: ReadonlyMap<string, Constitution>;
  #memberStatuses: ReadonlyMap<string, string>;
  #constitution: Constitution;

  constructor(roster: AccountRoster) {
    this.#roster = roster;
    this.#constitution = roster.constitution;
    this.#known = this.#allKnown();
    this.#lineage = this.#ancestors();
    this.#memberStatuses = memberStatuses(roster.constitution);
  }

  /** The current constitution. */
  get constitution(): Constitution {
    return this.#constitution;
  }

  /** The roster with which another device can follow the account from the current constitution. */
  get roster(): AccountRoster {
    const { account, constitution, earlier } = this.#roster;
    const unvoted = [...earlier, constitution].filter((one) => one !== this.#constitution);
    return Object.freeze({ account, constitution: this.#constitution, earlier: unvoted });
  }

  /**
   * Looks up a constitution under which votes are admitted: one from the roster, or one that a
   * quorum elected.
   */
  known(hash: string): Constitution | undefined {
    return this.#known.get(hash);
  }

  /** Looks up the current constitution or one of its ancestors by hash. */
  past(hash: string): Constitution | undefined {
    return this.#lineage.get(hash);
  }

  /**
   * Adds a vote, or retracts it.
   * @returns the ids of members whose status changed, and the hashes of constitutions that became
   * known or unknown; `undefined` if an added vote leaves its successor short of a quorum
   */
  change({ on, successor, by }: SuccessorVote, isAdded: boolean): readonly string[] | undefined {
    const candidates = getOrMake(this.#candidacies, on, () => new Map<string, Candidacy>());
    const { votes } = getOrMake(candidates, successor.hash, () => ({
      successor,
      votes: new Map<string, number>(),
    }));
    const left = (votes.get(by) ?? 0) + (isAdded ? 1 : -1);
    if (left > 0) votes.set(by, left);
    else votes.delete(by);
    if (votes.size === 0) candidates.delete(successor.hash);
    if (isAdded && votes.size < (this.#known.get(on)?.quorum ?? 0)) return undefined;
    return this.#recompute();
  }

  /**
   * Recomputes the current constitution from another trusted roster. Returns the same as
   * {@link change}.
   */
  adopt(roster: AccountRoster): readonly string[] {
    this.#roster = roster;
    return this.#recompute();
  }

  /** The elected constitutions that compete with one that this replica has adopted. */
  get rivals(): readonly Constitution[] {
    return [...this.#lineage.values()]
      .filter(({ hash }) => hash !== this.#constitution.hash)
      .flatMap((at) => this.#elected(at))
      .filter(({ hash }) => !this.#lineage.has(hash));
  }

  /**
   * Recomputes the current constitution from the roster and the votes. Returns the ids of members
   * whose status changed, and the hashes of constitutions that became known or unknown.
   */
  #recompute(): readonly string[] {
    const known = this.#known;
    const statusesBefore = this.#memberStatuses;
    this.#known = this.#allKnown();
    let next: Constitution | undefined = this.#roster.constitution;
    for (; next !== undefined; next = this.#successor(next)) this.#constitution = next;
    this.#lineage = this.#ancestors();
    this.#memberStatuses = memberStatuses(this.#constitution);
    const memberIds = new Set([...statusesBefore.keys(), ...this.#memberStatuses.keys()]);
    return [
      ...[...this.#known.keys()].filter((hash) => !known.has(hash)),
      ...[...known.keys()].filter((hash) => !this.#known.has(hash)),
      ...[...memberIds]
        .filter((id) => statusesBefore.get(id) !== this.#memberStatuses.get(id))
        .sort(),
    ];
  }

  /** Picks the elected successor of `at`, preferring one that this replica has already adopted. */
  #successor(at: Constitution): Constitution | undefined {
    const elected = this.#elected(at);
    return elected.find(({ hash }) => this.#lineage.has(hash)) ?? elected[0];
  }

  /**
   * Returns the successors of `at` that have a quorum. There are two only if several devices
   * equivocate, or a copy of a sole voter does.
   */
  #elected(at: Constitution): readonly Constitution[] {
    const candidates = [...(this.#candidacies.get(at.hash)?.values() ?? [])];
    const elected = candidates.filter(({ votes }) => votes.size >= at.quorum);
    return elected.map(({ successor }) => successor).sort(byHash);
  }

  /**
   * Collects the roster's constitutions and all their elected descendants. A proposal without a
   * quorum is left out, so that no votes are admitted under it.
   */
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

/**
 * Summarises, per current or former member, everything that decides whether its events are
 * admitted. Comparing two summaries finds the members that a change affects.
 */
function memberStatuses({ members, former }: Constitution): ReadonlyMap<string, string> {
  const text = ({ kind, signingKey }: Member | FormerMember): string =>
    `${kind} ${toHex(signingKey)}`;
  return new Map([
    ...members.map((member) => [member.id, text(member)] as const),
    ...former.map((member) => [member.id, `${text(member)} until ${member.last.join()}`] as const),
  ]);
}
