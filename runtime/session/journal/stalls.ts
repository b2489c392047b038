/**
 * Tracks the stalls of one session on a server. If its `FailureRule` allows, an action or `save`
 * that fails or runs out of time stalls: it waits for an operator's retry instead of failing the
 * session. During a stall, no timer of the session fires. Messages, answers and aborts still
 * take effect.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { hasCommitPoint } from "../../monitor/local-types.ts";
import { Notifier } from "../../time/notifier.ts";
import { withStallPeriod } from "../../wait/stall-periods.ts";
import type { StallPeriod } from "../../wait/stall-periods.ts";
import { areRivals } from "./lost-blocks.ts";
import type { BlockId } from "./lost-blocks.ts";

/** The values of a server's option `onFailure`. */
export type OnFailure = "abort" | "stall";

/**
 * What a failed step does to its session. `stallAfterCommit` aborts for now, and becomes `stall` at
 * the first commit point.
 */
export type FailureRule = OnFailure | "stallAfterCommit";

/**
 * Returns the rule with which a stored session begins, unless `onFailure` overrides it. A client's
 * session aborts while it can be undone whole, so that the client does not wait for an operator.
 */
export function defaultFailureRule(
  scripts: Readonly<Record<string, Script>>,
  begunBy: "server" | "client",
): FailureRule {
  if (begunBy === "server") return "stall";
  return Object.values(scripts).some(hasCommitPoint) ? "stallAfterCommit" : "abort";
}

export interface StepFailure {
  /** The step's label, or `"save"`. */
  readonly step: string;
  readonly attempts: number;
  /** The message of the last failed attempt's error. */
  readonly cause: string;
}

/** Identifies one call of an action or of `save`, across all its attempts. */
export interface Work {
  /** The calls around the step, from the outermost, and then the step itself. */
  readonly path: readonly { readonly script: Script; readonly label: string }[];
}

/**
 * The state of an action that can stall. An `overdue` one has used up its step's time, and is about
 * to stall. A `stalled` one waits until `Stalls.retries` exceeds its own `retries`.
 */
type WorkState =
  | { readonly status: "running" }
  | { readonly status: "overdue" }
  | { readonly status: "stalled"; readonly failure: StepFailure; readonly retries: number };

/**
 * A `wait` until a date, inside a race. A stall delays its timer like any other. The sleep is
 * registered so that a rival block cannot use that delay to win with a step taken after the date.
 */
export interface DatedSleep {
  /** The epoch at which the sleep ends. */
  readonly date: number;
  /** The race block that contains the `wait` step, followed by the blocks around it. */
  readonly blocks: readonly BlockId[];
  /** True if the sleep's block wins when the sleep ends. */
  readonly isDecisive: boolean;
}

export class Stalls {
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;
  /**
   * Set by the host, and called when a step stalls. It is not called when a replay finds a step
   * stalled.
   */
  onStall: ((failure: StepFailure, thrown: unknown) => void) | undefined;
  /** Set by the host: its option `onFailure`. */
  onFailure: OnFailure | undefined;
  /**
   * The rule without that option. The host stores it, because a replay may not see a commit point
   * in an earlier segment of a stream.
   */
  defaultRule: FailureRule = "abort";
  /** Set by the host, and called when a commit point has changed `defaultRule`. */
  onDefaultRule: ((rule: FailureRule) => void) | undefined;
  /** The stalls that have ended. The host stores them. */
  periods: readonly StallPeriod[] = [];
  readonly #states = new Map<Work, WorkState>();
  readonly #sleeps = new Set<DatedSleep>();
  #retries = 0;

  /**
   * The number of times that the operator has retried the session. The host stores it, and a stall
   * lasts until it rises.
   */
  get retries(): number {
    return this.#retries;
  }

  set retries(count: number) {
    if (count <= this.#retries) return;
    this.#retries = count;
    this.#changes.notify();
  }

  get rule(): FailureRule {
    return this.onFailure ?? this.defaultRule;
  }

  /** Called, perhaps again, once the ledger has a commit point of any role. */
  noteCommitPoint(): void {
    if (this.defaultRule !== "stallAfterCommit") return;
    this.defaultRule = "stall";
    this.onDefaultRule?.(this.defaultRule);
  }

  /** True if any call is stalled, or overdue and about to stall. */
  get isStalled(): boolean {
    for (const { status } of this.#states.values()) if (status !== "running") return true;
    return false;
  }

  /**
   * The failures that the operator has not retried yet, one for each step. Duplicates are common:
   * all of a server's roles fail at its `save`, and often all members of a family at their action.
   */
  get failures(): readonly StepFailure[] {
    const all = [...this.#states.values()].flatMap((state) =>
      "failure" in state && state.retries >= this.#retries ? state.failure : [],
    );
    return all.filter(({ step }, at) => all.findIndex((each) => each.step === step) === at);
  }

  /** Every call that is running, overdue or stalled. */
  get all(): readonly Work[] {
    return [...this.#states.keys()];
  }

  addPeriod(period: StallPeriod): void {
    this.periods = withStallPeriod(this.periods, period);
    this.#changes.notify();
  }

  /** Registers a running sleep, and returns a function that removes it. */
  addSleep(sleep: DatedSleep): () => void {
    this.#sleeps.add(sleep);
    return () => void this.#sleeps.delete(sleep);
  }

  /**
   * Checks whether a stall (a wait for an operator's retry) is holding back an expired sleep that
   * races one of these blocks.
   */
  holdsRival(blocks: readonly BlockId[], now: number): boolean {
    return (
      this.isStalled &&
      [...this.#sleeps].some((sleep) => sleep.date < now && areRivals(sleep.blocks, blocks))
    );
  }

  /**
   * Returns the first date at which one of these blocks loses to a running sleep, or `Infinity`.
   */
  losesAt(blocks: readonly BlockId[]): number {
    const rivals = [...this.#sleeps].filter(
      (sleep) => sleep.isDecisive && areRivals(sleep.blocks.slice(0, 1), blocks),
    );
    return Math.min(...rivals.map(({ date }) => date));
  }

  stateOf(work: Work): WorkState | undefined {
    return this.#states.get(work);
  }

  /** Sets the state of an action's call. `undefined` means that the call has ended. */
  set(work: Work, state: WorkState | undefined): void {
    const wasStalled = this.isStalled;
    if (state === undefined) this.#states.delete(work);
    else this.#states.set(work, state);
    if (wasStalled || (state !== undefined && state.status !== "running")) this.#changes.notify();
  }
}
