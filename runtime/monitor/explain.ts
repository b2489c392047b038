/**
 * Diagnoses which rule an out-of-place event broke. The monitor has already found that the author's
 * script could not have reached this write. This module repeats that search with obstacles ignored,
 * and reports the first obstacle on a path that does reach it.
 */
import type { SignedEvent } from "../event/envelope.ts";
import { recordStep } from "../event/record.ts";
import { reachableStates } from "./local-state.ts";
import type {
  SkippedInstruction,
  LocalState,
  WaitOracle,
  WriteInstruction,
} from "./local-state.ts";
import type { SeenWorld } from "./seen-world.ts";
import type { Breach } from "./rules.ts";

export interface MisplacedEvent {
  readonly event: SignedEvent;
  /** The states that the author's role may have been in before the event. */
  readonly from: readonly LocalState[];
  /** The events that the author had seen, as the state search queries them. */
  readonly world: SeenWorld;
  /** Whether this write instruction would produce the event. */
  readonly isWriteOf: (write: WriteInstruction, event: SignedEvent) => boolean;
}

/**
 * The search limit for a diagnosis. It is low, so that a flood of invalid events stays cheap to
 * process.
 */
const MAX_STEPS = 200;

/**
 * Returns the rule that the event broke, by relaxing the search in stages: first ignoring time,
 * then skipping unmet waits, then skipping unwritten steps.
 */
export function explain({ event, from, world, isWriteOf }: MisplacedEvent): Breach {
  const record = recordStep(event.step)?.kind;
  const isEndRecord = record === "completed" || record === "confirmed";
  const canWriteEvent = ({ step: { instruction } }: LocalState): boolean =>
    instruction.kind === "WriteToLedger"
      ? isWriteOf(instruction, event)
      : instruction.kind === "Return" && isEndRecord;
  // Finds a state that can write the event. `passes` selects the instructions that may be skipped,
  // and the state's `passed` is the first that was.
  const search = (passes: WaitOracle["passes"]): LocalState | undefined => {
    const found = flattenForks(
      reachableStates(from, { ...world, passes }, MAX_STEPS).states,
    ).filter(canWriteEvent);
    return found.find(({ passed }) => passed === undefined) ?? found[0];
  };
  const ignoringTime = search(() => false);
  if (ignoringTime !== undefined) {
    const what = `it is dated epoch ${event.epoch}, but its author could not reach this step before ${ignoringTime.since}`;
    return { code: "BeforeDeadline", what };
  }
  const skippedWait = search(({ kind }) => kind !== "WriteToLedger")?.passed;
  if (skippedWait !== undefined) return breachForSkipped(skippedWait, world);
  const skippedStep = search(() => true)?.passed;
  if (skippedStep !== undefined) {
    return skippedStep.kind === "WriteToLedger"
      ? { code: "Skipped", what: `its author has not written '${skippedStep.label}' before it` }
      : breachForSkipped(skippedStep, world);
  }
  // No amount of skipping reaches the write: it is too far ahead, beyond a loop's bound, or in
  // another branch.
  const { states, isCut } = reachableStates(from, { ...world, passes: () => true }, MAX_STEPS);
  if (isCut) return { code: "Skipped", what: "its author has not reached this step" };
  const canReachAbort = flattenForks(states).some(({ step }) => step.instruction.kind === "Abort");
  if (canReachAbort && event.iteration > 0) {
    return {
      code: "TooManyTurns",
      what: `iteration ${event.iteration} of this step is unreachable`,
    };
  }
  const what = "its author's earlier events do not lead to this step";
  return { code: "WrongBranch", what };
}

/**
 * Describes the violation for a wait or write that the author must have skipped to reach its event.
 */
function breachForSkipped(missing: SkippedInstruction, { tally, witness }: SeenWorld): Breach {
  if (missing.kind === "AwaitBranch") {
    const other = missing.alternatives.flatMap(({ wanted }) => witness(wanted) ?? []);
    if (other.length > 0) {
      const what = `at '${missing.label}', ${missing.from} has taken another branch`;
      return { code: "WrongBranch", what, contradicts: other };
    }
    const what = `its author has not seen which branch ${missing.from} takes at '${missing.label}'`;
    return { code: "TooSoon", what };
  }
  if (missing.kind === "WriteToLedger") {
    return { code: "Skipped", what: `its author has not written '${missing.label}' before it` };
  }
  const { have, of } = tally(missing.wanted);
  const count = missing.kind === "AwaitThreshold" ? missing.count : 1;
  const what = `its author has seen ${have} of ${of} events of '${missing.wanted.label}', and ${count} are needed`;
  return { code: "TooSoon", what };
}

/**
 * Replaces each state inside parallel blocks (a fork) by the states of those blocks, recursively.
 */
export function flattenForks(states: readonly LocalState[]): readonly LocalState[] {
  return states.flatMap((place) =>
    place.kind === "forked" ? flattenForks(place.blocks.flat()) : [place],
  );
}
