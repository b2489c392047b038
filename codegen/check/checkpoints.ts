/**
 * The checks of `checkpointEvery` that need a choreography's source: the error for state
 * that a replay rebuilds (AURA1415), and the warning that suggests the option (AURA1433).
 */
import { isPassed } from "../../dsl/model/contract.ts";
import { secondsOf } from "../../dsl/model/duration.ts";
import { allSteps, isEventStep } from "../../dsl/model/global.ts";
import type { GlobalStep, Rec } from "../../dsl/model/global.ts";
import { stepsWithin } from "../../dsl/model/nested-steps.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { isSegmented, planStreams } from "../../dsl/projection/streams.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import type { SourceCode } from "../read/source.ts";
import type { Risk } from "./risks.ts";

/** The largest `atMost` that gets no suggestion. Up to it, a replay takes a few tenths of a second. */
const SHORT_LOOP = 100;
/** The shortest wait or deadline, in seconds, during which a session counts as resting. */
const REST_SECONDS = 60;
const SUGGESTED_LENGTH = 8;

export function checkDeviceState(choreography: SourceChoreography): readonly SourceProblem[] {
  const { global, places, headerPlace } = choreography;
  if (choreography.rerun !== true) return [];
  return boundedLoopsIn(choreography)
    .filter(isSegmented)
    .map((rec) => ({
      code: "AURA1415",
      protocol: global.name,
      step: rec.label,
      what: "a role that resumes skips the iterations before its checkpoint, so their actions cannot rebuild state on device",
      todo: "Carry such state in last, and write rerun: false in the header. Or remove checkpointEvery",
      places: [places.get(rec) ?? headerPlace],
    }));
}

/** Suggests checkpoints for each long loop that can rest, unless they would be refused or would harm a stream. */
export function replayRisks(choreography: SourceChoreography): readonly Risk[] {
  if (choreography.rerun === true) return [];
  const { global } = choreography;
  const suggested: Rec<SourceCode>[] = [];
  const obstaclesWith = (loops: readonly Rec<SourceCode>[]): number =>
    planStreams(global, (each) => loops.includes(each) || isSegmented(each)).obstacles.length;
  return boundedLoopsIn(choreography).flatMap((rec): Risk | [] => {
    const { atMost } = rec;
    if (isSegmented(rec) || typeof atMost !== "number" || atMost <= SHORT_LOOP) return [];
    const rest = stepsWithin(rec.steps).find(canRest);
    // An author may follow all suggestions, and of two loops in a row only one can have checkpoints.
    if (rest === undefined || obstaclesWith([...suggested, rec]) > obstaclesWith([])) return [];
    suggested.push(rec);
    return {
      code: "AURA1433",
      step: rec,
      what: `a stored session that rests at '${rest.label}' replays up to ${atMost} iterations each time it wakes`,
      todo: `Add checkpointEvery: ${SUGGESTED_LENGTH}, which changes the digest. The history then skips to the latest iterations, and the receipt has no message after the first checkpoint. If you need them whole, write // @allow AURA1433 in the loop's options`,
    };
  });
}

function boundedLoopsIn({ global }: SourceChoreography): readonly Rec<SourceCode>[] {
  return allSteps(global.steps)
    .filter((step) => step.verb === "rec")
    .filter(({ atMost }) => atMost !== UNTIL_CANCELLED);
}

/**
 * Whether the step is a long sleep, or a message with a long deadline whose action is passed at run
 * time and so may be a prompt. A computed duration counts as long.
 */
function canRest(step: GlobalStep<unknown>): boolean {
  const isLong = (amount: unknown): boolean =>
    (typeof amount === "number" ? amount : (secondsOf(amount) ?? Infinity)) >= REST_SECONDS;
  if (step.verb === "wait") return step.until !== undefined || isLong(step.epochs);
  if (step.verb === "choice")
    return (
      isPassed(step.decide) &&
      step.branches.some(
        ({ steps: [first] }) => first !== undefined && isEventStep(first) && isLong(first.within),
      )
    );
  return (
    isEventStep(step) && isPassed(step.payload) && (step.until !== undefined || isLong(step.within))
  );
}
