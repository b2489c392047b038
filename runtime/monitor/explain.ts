/**
 * Diagnoses which rule an out-of-place event broke. It only chooses the code and message: the
 * monitor has already found the violation.
 */
import type { SignedEvent } from "../event/envelope.ts";
import { recordStep } from "../event/record.ts";
import { reach } from "./local-state.ts";
import type { Passed, LocalState, World, WriteInstruction } from "./local-state.ts";
import type { SeenWorld } from "./seen-world.ts";
import type { Breach } from "./rules.ts";

export interface Misplaced {
  readonly event: SignedEvent;
  /** The states that the author's role may have been in before the event. */
  readonly from: readonly LocalState[];
  readonly world: SeenWorld;
  readonly isWriteOf: (write: WriteInstruction, event: SignedEvent) => boolean;
}

/**
 * The search limit for a diagnosis. It is low, so that a flood of invalid events stays cheap to
 * process.
 */
const MAX_STEPS = 200;

/**
 * Finds the rule by relaxing the search in stages: first ignoring time, then skipping unmet waits,
 * then skipping unwritten steps.
 */
export function explain({ event, from, world, isWriteOf }: Misplaced): Breach {
  const record = recordStep(event.step)?.kind;
  const isAtEnd = record === "completed" || record === "confirmed";
  const isThere = ({ step: { instruction } }: LocalState): boolean =>
    instruction.kind === "WriteToLedger"
      ? isWriteOf(instruction, event)
      : instruction.kind === "Return" && isAtEnd;
  const search = (passes: World["passes"]): LocalState | undefined => {
    const found = singles(reach(from, { ...world, passes }, MAX_STEPS).states).filter(isThere);
    return found.find(({ passed }) => passed === undefined) ?? found[0];
  };
  const inTime = search(() => false);
  if (inTime !== undefined) {
    const what = `it is dated epoch ${event.epoch}, but its author could not reach this step before ${inTime.since}`;
    return { code: "BeforeDeadline", what };
  }
  const waited = search(({ kind }) => kind !== "WriteToLedger")?.passed;
  if (waited !== undefined) return unmetWait(waited, world);
  const wrote = search(() => true)?.passed;
  if (wrote !== undefined) {
    return wrote.kind === "WriteToLedger"
      ? { code: "Skipped", what: `its author has not written '${wrote.label}' before it` }
      : unmetWait(wrote, world);
  }
  const { states, isCut } = reach(from, { ...world, passes: () => true }, MAX_STEPS);
  if (isCut) return { code: "Skipped", what: "its author has not reached this step" };
  const isOver = singles(states).some(({ step }) => step.instruction.kind === "Abort");
  if (isOver && event.iteration > 0) {
    return {
      code: "TooManyTurns",
      what: `iteration ${event.iteration} of this step is unreachable`,
    };
  }
  const what = "its author's earlier events do not lead to this step";
  return { code: "WrongBranch", what };
}

function unmetWait(missing: Passed, { tally, witness }: SeenWorld): Breach {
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

/** Flattens states into those of single blocks, looking inside forks. */
export function singles(states: readonly LocalState[]): readonly LocalState[] {
  return states.flatMap((place) =>
    place.kind === "forked" ? singles(place.blocks.flat()) : [place],
  );
}
