/**
 * Finds the branch that another role has chosen, by judging the first events of all branches
 * together. The decider writes one of them. Two are a violation, unless the choice is in a loop and
 * an honest decider is several iterations ahead.
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Alternative } from "../../interpreter/instruction.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { Task } from "../../task.ts";
import type { CausalPast } from "../role/causal-past.ts";
import type { Explanation, StepCollector } from "./step-collector.ts";

/**
 * One branch of the choice, with the collector that judges its first event. `later` has the labels
 * of the steps that can follow the branch.
 */
interface Branch extends Alternative {
  readonly collector: Pick<
    StepCollector,
    "judge" | "events" | "accepted" | "blamed" | "faulty" | "uncounted"
  > &
    Partial<Pick<StepCollector, "explanation">>;
}

export interface BranchCollectorOptions {
  readonly ledger: Ledger;
  readonly past: CausalPast;
  readonly session: string;
  readonly branches: readonly Branch[];
}

interface TakenBranch {
  readonly branch: Branch;
  readonly event: Contribution<unknown>;
}

export class BranchCollector {
  readonly #options: BranchCollectorOptions;

  constructor(options: BranchCollectorOptions) {
    this.#options = options;
  }

  /**
   * Judges the branches' pending first events until none is left. An event's ancestors are present
   * when it is judged, so the earliest decision is never missed.
   */
  *judge(): Task<void> {
    for (let hasJudged = true; hasJudged;) {
      hasJudged = false;
      for (const branch of this.#options.branches) {
        if (yield* branch.collector.judge((event) => this.#isInCurrentIteration(branch, event)))
          hasJudged = true;
      }
    }
  }

  /**
   * Checks that an event belongs to the current iteration of the choice. If its author began
   * another branch before it, and that branch can lead to this one, the event belongs to a later
   * iteration. It is judged then, with that iteration's values.
   */
  #isInCurrentIteration(branch: Branch, { author, hash }: SignedEvent): boolean {
    const { branches, past } = this.#options;
    // Skip other members' events, because one of them may decide a later iteration.
    if ((branch.wanted.only ?? author) !== author) return false;
    const isFirst = (event: SignedEvent) =>
      event.author === author && past.isBefore(event.hash, hash);
    return !branches.some(
      (other) =>
        other !== branch &&
        other.later.has(branch.wanted.label) &&
        other.collector.events().some(isFirst),
    );
  }

  /**
   * Returns the events that decide the branch, or none if the decider took two branches at once.
   */
  accepted(): readonly Contribution<unknown>[] {
    const taken = this.#takenBranches();
    return this.twoBranches(taken).length > 0 ? [] : taken.map(({ event }) => event);
  }

  /** Returns the branch whose first event is earliest in causal order. */
  branch(): string | undefined {
    const { ledger, session } = this.#options;
    const taken = this.#takenBranches();
    if (taken.length === 1) return taken[0]?.branch.branch;
    const events = taken.flatMap(({ event }) => ledger.get(event.hash) ?? []);
    const [first] = ledger.ordered(session, events);
    return taken.find(({ event }) => event.hash === first?.hash)?.branch.branch;
  }

  get count(): number {
    return this.accepted().length;
  }

  has(author: string): boolean {
    return this.accepted().some((event) => event.author === author);
  }

  /** The devices that decide the choice, are blamed, and have no accepted event. */
  get faulty(): ReadonlySet<string> {
    const faulty = this.#withoutEvent("faulty");
    for (const { device } of this.twoBranches()) faulty.add(device);
    return faulty;
  }

  /** The devices that decide the choice, but whose event is ignored without blaming them. */
  get uncounted(): ReadonlySet<string> {
    const uncounted = this.#withoutEvent("uncounted");
    if (uncounted.size > 0) for (const author of this.faulty) uncounted.delete(author);
    return uncounted;
  }

  /**
   * Returns the deciders in any branch's `faulty` or `uncounted` list that have no accepted event.
   */
  #withoutEvent(list: "faulty" | "uncounted"): Set<string> {
    const found = new Set<string>();
    for (const { collector } of this.#options.branches)
      for (const author of collector[list]) if (!this.has(author)) found.add(author);
    return found;
  }

  get explanation(): Explanation | undefined {
    return this.#options.branches.flatMap(({ collector }) => collector.explanation ?? [])[0];
  }

  blamed(): readonly Blame[] {
    const each = this.#options.branches.flatMap(({ collector }) => collector.blamed());
    return [...each, ...this.twoBranches()];
  }

  /**
   * Returns accusations against devices that decided a choice and began two branches, neither of
   * which can follow the other.
   */
  twoBranches(taken = this.#takenBranches()): readonly Blame[] {
    if (taken.length < 2) return [];
    return taken.flatMap((one, at) =>
      taken
        .slice(at + 1)
        .filter((other) => this.#contradict(one, other))
        .map(({ event }) => ({
          device: event.author,
          reason: "TwoBranches",
          evidence: [one.event.hash, event.hash].sort(),
        })),
    );
  }

  #takenBranches(): readonly TakenBranch[] {
    const taken: TakenBranch[] = [];
    for (const branch of this.#options.branches)
      for (const event of branch.collector.accepted()) taken.push({ branch, event });
    return taken;
  }

  /**
   * Checks whether two events of one decider contradict each other. An honest decider's are
   * causally ordered, and the first one's branch leads to the second.
   */
  #contradict(one: TakenBranch, other: TakenBranch): boolean {
    if (one.event.author !== other.event.author || one.branch.branch === other.branch.branch)
      return false;
    return !this.#leadsTo(one, other) && !this.#leadsTo(other, one);
  }

  #leadsTo(first: TakenBranch, second: TakenBranch): boolean {
    const { past } = this.#options;
    return (
      first.branch.later.has(second.branch.wanted.label) &&
      past.isBefore(first.event.hash, second.event.hash)
    );
  }
}
