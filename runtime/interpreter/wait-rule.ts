/**
 * Decides when a step's wait for events is over. The runtime, the monitor, the model checker and
 * the explorer share this rule, and differ only in what they know about each author.
 */
import type { EventWait } from "../../dsl/projection/script.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { membersOf } from "../event/session.ts";
import type { Instruction, Wanted } from "./instruction.ts";

export type EventsWait = Extract<Instruction, { readonly kind: "AwaitEvent" | "AwaitThreshold" }>;

/** The events that a wait needs, and the devices that can supply them. */
export interface Quorum {
  /** The devices that may write the step. */
  readonly authors: readonly string[];
  /** The number of distinct authors whose events are needed. */
  readonly need: number;
  /** Whether the role continues, with the events that it has, if the quorum is not reached. */
  readonly isOptional: boolean;
}

/** The number of a step's authors in each state. The rest have not answered yet. */
export interface Tally {
  /** The number of authors whose event for the step was accepted. */
  readonly counted: number;
  /**
   * Authors whose event arrived but was ignored without blame, for example because `accept`
   * returned `uncounted`.
   */
  readonly uncounted: number;
  /** Authors that were blamed, or that aborted without writing the step. */
  readonly absent: number;
}

/**
 * A condition that ends a wait below its quorum: at least `least` authors are in one of `states`.
 */
export interface Shortfall {
  readonly states: readonly (keyof Tally)[];
  readonly least: number;
}

/** The devices whose events a wait reads. */
export function authorsOf(
  { from, only }: Pick<Wanted, "from" | "only">,
  participants: Participants,
): readonly string[] {
  return only === undefined ? membersOf(participants, from) : [only];
}

/** Returns the authors that a wait reads, how many of them it needs, and whether it is optional. */
export function quorumOf(wait: EventsWait, participants: Participants): Quorum {
  return {
    authors: authorsOf(wait.wanted, participants),
    need: wait.kind === "AwaitThreshold" ? wait.count : 1,
    isOptional: wait.onTimeout !== undefined,
  };
}

/**
 * Returns the conditions that end a wait before its deadline and below its quorum. Any one of them
 * is enough. Normally there is one: so many authors are uncounted or absent that the rest cannot
 * make a quorum.
 */
export function shortfallsOf({
  authors: { length },
  need,
  isOptional,
}: Quorum): readonly Shortfall[] {
  if (!isOptional || need !== length || length === 1)
    return [{ states: ["uncounted", "absent"], least: length - need + 1 }];
  // An optional wait for all members ends when each is either counted or absent, or as soon as one
  // member's event is uncounted.
  return [
    { states: ["counted", "absent"], least: length },
    { states: ["uncounted"], least: 1 },
  ];
}

/**
 * Returns the state of a wait before its deadline: `"met"` if it has its quorum, `"short"` if it
 * ends without one, and `"open"` if it must keep waiting. At the deadline, `"open"` becomes
 * `"short"`. After `"short"`, the role continues if the wait is optional, and otherwise fails.
 */
export function waitStatus(quorum: Quorum, tally: Tally): "met" | "short" | "open" {
  if (tally.counted >= quorum.need) return "met";
  for (const { states, least } of shortfallsOf(quorum))
    if (states.reduce((sum, state) => sum + tally[state], 0) >= least) return "short";
  return "open";
}

/**
 * Returns the size of a majority of a family's members. In a step with `failover`, that many decide
 * whether the writer's event counts.
 */
export function majorityOf({ length }: readonly string[]): number {
  return Math.floor(length / 2) + 1;
}

/** Whether honest devices can end the wait with different events. */
export function dependsOnTiming({ authors, need, isOptional }: Quorum): boolean {
  return isOptional || need < authors.length;
}

/**
 * Whether the step can end without an event from every device of its author role, judging by the
 * script alone. That holds for a wait for a quorum, an optional wait, and a step with `only`, in
 * which just one member writes.
 */
export function isPartial(wait: EventWait): boolean {
  const isQuorum = wait.instruction === "AwaitThreshold" && wait.atLeast !== "all";
  return isQuorum || wait.onTimeout !== undefined || wait.only !== undefined;
}
