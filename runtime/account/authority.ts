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
  #known = new Map<string, Constitution>();
  /** The current constitution and its known ancestors, by hash. */
  #lineage = new Map<string, Constitution>();
  /** The hash at which the lineage breaks off, unless it reaches the account's first constitution. */
  #firstUnknownAncestor: string | undefined;
  #constitution: Constitution;

  constructor(roster: AccountRoster) {
    this.#roster = roster;
    this.#constitution = roster.constitution;
    this.#recompute();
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
    if (!isAdded) return this.#recompute();
    const base = this.#known.get(on);
    if (base === undefined) return [];
    return votes.size < base.quorum ? undefined : this.#advance(base);
  }

  /**
   * Recomputes the current constitution from another trusted roster. Returns the same as
   * {@link change}.
   */
  adopt(roster: AccountRoster): readonly string[] {
    this.#roster = roster;
    return this.#recompute();
  }

  /** The elected constitutions that compete with one that this replica has adopted, latest first. */
  get rivals(): readonly Constitution[] {
    return [...this.#lineage.values()]
      .filter(({ hash }) => hash !== this.#constitution.hash)
      .flatMap((at) => this.#elected(at))
      .filter(({ hash }) => !this.#lineage.has(hash))
      .sort((a, b) => b.height - a.height);
  }

  /**
   * Recomputes the current constitution from the roster and the votes. Returns the ids of members
   * whose status changed, and the hashes of constitutions that became known or unknown.
   */
  #recompute(): readonly string[] {
    const before = this.#known;
    const { constitution, earlier } = this.#roster;
    this.#known = new Map();
    const learnt = this.#learn([constitution, ...earlier]);
    const changedMembers = this.#follow(constitution);
    this.#lineage = new Map();
    this.#trace(this.#constitution);
    return [
      ...learnt.filter((hash) => !before.has(hash)),
      ...[...before.keys()].filter((hash) => !this.#known.has(hash)),
      ...changedMembers,
    ];
  }

  /**
   * Like `#recompute`, after an election under `on`. That takes nothing back, so this visits only
   * the new constitutions. An opening calls it for each one that the account has had.
   */
  #advance(on: Constitution): readonly string[] {
    const learnt = this.#learn(this.#elected(on));
    const changedMembers = this.#follow(this.#constitution);
    this.#trace(this.#constitution);
    // A device that has joined late learns its roster's ancestors from their votes.
    this.#trace(this.#known.get(this.#firstUnknownAncestor ?? ""));
    return [...learnt, ...changedMembers];
  }

  /** Adopts the last elected descendant of `start`, and returns the ids of members whose status changed. */
  #follow(start: Constitution): readonly string[] {
    const before = memberStatuses(this.#constitution);
    let next: Constitution | undefined = start;
    for (; next !== undefined; next = this.#successor(next)) this.#constitution = next;
    const after = memberStatuses(this.#constitution);
    const ids = new Set([...before.keys(), ...after.keys()]);
    return [...ids].filter((id) => before.get(id) !== after.get(id)).sort();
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
   * Makes these constitutions and all their elected descendants known, and returns the new hashes. A
   * proposal without a quorum is left out, so that no votes are admitted under it.
   */
  #learn(constitutions: readonly Constitution[]): readonly string[] {
    const learnt: string[] = [];
    const open = [...constitutions];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      if (this.#known.has(next.hash)) continue;
      this.#known.set(next.hash, next);
      learnt.push(next.hash);
      open.push(...this.#elected(next));
    }
    return learnt;
  }

  /** Adds a constitution and its known ancestors to the lineage. */
  #trace(start: Constitution | undefined): void {
    for (let at = start; at !== undefined && !this.#lineage.has(at.hash);) {
      this.#lineage.set(at.hash, at);
      const { previous } = at;
      at = previous === undefined ? undefined : this.#known.get(previous);
      if (at === undefined) this.#firstUnknownAncestor = previous;
    }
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
