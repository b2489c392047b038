/** The rules of `docs/internals/ledger.md`, written a second time with symbolic keys; each can be taken away. */
import type { Constitution } from "../../../runtime/account/constitution.ts";
import type { ConsensusMove } from "../../../runtime/membership/deliberation.ts";
import { sha256Hex } from "../../../runtime/crypto/hash.ts";
import type { Kind, LossReport, LossSignature, Note, Replica, Statement } from "./statements.ts";

/** What each defends against is in the table of `docs/internals/ledger.md`. */
export const RULES = [
  ...(["quorum", "overlap", "members", "forget", "backup", "separate"] as const),
  ...(["start", "seen", "approve", "ready", "carry", "proof"] as const),
  ...(["fork", "both", "once", "spend", "defer"] as const),
] as const;

export type Rules = Readonly<Record<(typeof RULES)[number], boolean>>;

export function without(...rules: readonly string[]): Rules {
  return Object.fromEntries(RULES.map((rule) => [rule, !rules.includes(rule)])) as Rules;
}

export function quorumOf(size: number, { quorum, overlap }: Rules): number {
  if (!quorum) return 1;
  return Math.min(size, Math.floor((overlap ? size + 1 : size) / 2) + 1);
}

type Choice = string | undefined;

const ids = new WeakMap<Constitution, ReadonlySet<string>>();

function idsOf(constitution: Constitution): ReadonlySet<string> {
  const known = ids.get(constitution) ?? new Set(constitution.members.map(({ id }) => id));
  ids.set(constitution, known);
  return known;
}

class ModelReplica implements Replica {
  constitution: Constitution;
  readonly #rules: Rules;
  readonly #start: Constitution;
  readonly #heard = new Set<Statement>();
  readonly #proposals = new Map<string, (Statement & { readonly kind: "proposal" })[]>();
  /** By constitution: those for and against what comes next. */
  readonly #votes = new Map<string, (Statement & { readonly kind: "vote" | "login" })[]>();
  readonly #support = new Map<string, (Statement & { readonly kind: "support" })[]>();
  readonly #notes = new Map<string, Note>();
  readonly #losses: LossSignature[] = [];
  readonly #adopted = new Set<Constitution>();

  constructor(start: Constitution, rules: Rules) {
    [this.#start, this.constitution, this.#rules] = [start, start, rules];
  }

  learn(statements: readonly Statement[]): void {
    let isVoted = false;
    for (const one of statements) {
      if (this.#heard.has(one)) continue;
      this.#heard.add(one);
      if (one.kind === "loss") this.#losses.push(one);
      if (one.kind === "note") this.#notes.set(one.name, one);
      if (one.kind === "support") into(this.#support, one.support.on, one);
      if (one.kind === "proposal") into(this.#proposals, one.next.previous ?? "", one);
      if (one.kind !== "vote" && one.kind !== "login") continue;
      into(this.#votes, one.on.hash, one);
      isVoted = true;
    }
    if (!isVoted) return;
    let next: Constitution | undefined = this.#start;
    for (; next !== undefined; next = this.#after(next))
      this.#adopted.add((this.constitution = next));
  }

  afterLoss(report: LossReport): Constitution | undefined {
    if (report.on !== this.constitution) return undefined;
    const signers = this.#rules.both ? [report.reporter, report.witness] : [report.reporter];
    const agreed = (
      said: readonly Pick<LossSignature, "by" | "next">[],
    ): Constitution | undefined =>
      said.find(({ next }) =>
        signers.every((id) => said.some((one) => one.by === id && one.next === next)),
      )?.next;
    const votes = (this.#votes.get(report.on.hash) ?? []).filter(({ kind }) => kind === "vote");
    return agreed(this.#losses.filter((one) => one.report === report)) ?? agreed(votes);
  }

  #after(at: Constitution): Constitution | undefined {
    const votes = (this.#votes.get(at.hash) ?? []).filter(
      ({ kind, by }) => (kind === "vote" || !this.#rules.separate) && this.#hasVote(at, by),
    );
    const elected = votes.filter(({ next }) => {
      const by = new Set(votes.filter((vote) => vote.next === next).map((vote) => vote.by));
      return by.size >= quorumOf(at.members.length, this.#rules) && next.previous === at.hash;
    });
    const adopted = elected.find(({ next }) => this.#adopted.has(next));
    if (this.#rules.fork && adopted !== undefined) return adopted.next;
    return elected.map(({ next }) => next).sort((a, b) => (a.hash < b.hash ? -1 : 1))[0];
  }

  #hasVote(at: Constitution, id: string): boolean {
    return !this.#rules.members || idsOf(at).has(id);
  }

  counts({ by, name }: Note): boolean {
    const left = this.constitution.former.find(({ id }) => id === by);
    if (left === undefined || !this.#rules.seen) {
      return this.constitution.members.some(({ id }) => id === by) || left !== undefined;
    }
    let [at] = left.last;
    while (at !== undefined && at !== name) at = this.#notes.get(at)?.after;
    return at === name;
  }

  move(self: string, isWanted: (next: Constitution) => boolean): ConsensusMove | undefined {
    const { constitution: on } = this;
    const rules = this.#rules;
    const quorum = quorumOf(on.members.length, rules);
    const proposed = (this.#proposals.get(on.hash) ?? []).filter(({ by }) => this.#hasVote(on, by));
    const open = new Map(proposed.map(({ next }) => [next.hash, next]));
    const wanted = new Set([...open.values()].filter(isWanted).map(({ hash }) => hash));
    const vote = (choice: string): ConsensusMove | undefined => {
      const successor = open.get(choice);
      return successor === undefined ? undefined : { kind: "vote", successor };
    };
    const all = this.#support.get(on.hash) ?? [];
    /** choice → who said so */
    const said = (stage: Stage, at: number): Map<Choice, Set<string>> => {
      const choices = new Map<Choice, Set<string>>();
      for (const { by, support } of all) {
        if (support.stage !== stage || support.round !== at || !this.#hasVote(on, by)) continue;
        choices.set(support.choice, (choices.get(support.choice) ?? new Set()).add(by));
      }
      return choices;
    };
    const hasQuorum = ([, by]: readonly [string, ReadonlySet<string>]): boolean =>
      by.size >= quorum;
    let round = 0;
    const say = (stage: Stage, choice?: string): ConsensusMove => ({
      kind: "support",
      support: { on: on.hash, round, stage, ...(choice === undefined ? {} : { choice }) },
    });
    const wishes = said("wanted", 0);
    const untold = [...wanted].sort().find((choice) => wishes.get(choice)?.has(self) !== true);
    if (untold !== undefined) return say("wanted", untold);
    const turns = named(wishes).filter((each) => hasQuorum(each) && open.has(each[0]));
    if (!rules.approve) return turns[0] === undefined ? undefined : vote(turns[0][0]);
    const isApproved = (choice: string, at: number): boolean =>
      (said("approved", at).get(choice)?.size ?? 0) >= quorum;
    const ready = (at: number): Map<Choice, Set<string>> =>
      new Map(
        [...said("ready", at)].filter(
          ([choice]) => choice === undefined || !rules.proof || isApproved(choice, at),
        ),
      );
    for (; speakers(ready(round)).size >= quorum; round += 1) {
      const decided = named(ready(round)).find(hasQuorum);
      if (decided !== undefined && open.has(decided[0])) return vote(decided[0]);
    }
    if (round >= 8 * quorum * turns.length) return undefined;
    const approved = said("approved", round);
    if (!speakers(approved).has(self)) {
      const carried = rules.carry && round > 0 ? named(ready(round - 1))[0]?.[0] : undefined;
      if (carried !== undefined) return say("approved", carried);
      const turn = turns[round % turns.length]?.[0];
      if (turn === undefined) return undefined;
      // A device stands by what it has said.
      if (wishes.get(turn)?.has(self) === true) return say("approved", turn);
      const awake = new Set([...speakers(said("approved", round - 1)), ...speakers(approved)]);
      const canWin = (by: ReadonlySet<string>): boolean =>
        !awake.has(self) || [...by].filter((id) => awake.has(id)).length >= quorum;
      const hasRival = turns.some(([, by]) => by.has(self) && canWin(by));
      return hasRival || speakers(approved).size >= quorum ? say("approved") : undefined;
    }
    if (speakers(ready(round)).has(self) || speakers(approved).size < quorum) return undefined;
    const agreed = named(approved).find(hasQuorum)?.[0];
    if (agreed === undefined) return say("ready");
    return rules.ready ? say("ready", agreed) : vote(agreed);
  }
}

type Stage = "wanted" | "approved" | "ready";

function speakers(said: ReadonlyMap<Choice, ReadonlySet<string>>): ReadonlySet<string> {
  return new Set([...said.values()].flatMap((by) => [...by]));
}

/** The proposals among the choices, in ascending order. */
function named(said: ReadonlyMap<Choice, ReadonlySet<string>>) {
  return [...said]
    .flatMap(([choice, by]) => (choice === undefined ? [] : [[choice, by] as const]))
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

function into<T>(lists: Map<string, T[]>, key: string, item: T): void {
  const list = lists.get(key) ?? [];
  lists.set(key, list);
  list.push(item);
}

let notes = 0;

export function modelOf(rules: Rules): Kind {
  return {
    replica: (start, first) => new ModelReplica(rules.start ? start : first, rules),
    note: (note) => {
      notes += 1;
      return { ...note, kind: "note", name: sha256Hex(new TextEncoder().encode(`note ${notes}`)) };
    },
  };
}
