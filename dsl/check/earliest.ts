/**
 * Computes a lower bound on the time at which each role finishes some steps, so that the checker
 * can report a call whose timeout is shorter than any run of its callee. Messages, and sleeps whose
 * length is not a literal, count as instantaneous.
 */
import { numberOf } from "../model/code.ts";
import { isEventStep, partsOf, receiversOf, rolesAt } from "../model/global.ts";
import type { GlobalStep, Steps } from "../model/global.ts";

/** A time in epochs for each role. */
type Times = ReadonlyMap<string, number>;

/**
 * Returns each role's earliest finishing time, given its start time, or `undefined` if no path
 * reaches the end of `steps`.
 */
export function earliestEnds(steps: Steps<unknown>, starts: Times): Times | undefined {
  let now: Times | undefined = starts;
  for (const step of steps) now &&= timesAfterStep(step, now);
  return now;
}

/**
 * Returns each role's earliest time after `step`, or `undefined` if no path continues. A receiver
 * cannot continue before the sender has reached the step. Optional steps, and others that a role
 * need not wait for, leave the times unchanged.
 */
function timesAfterStep(step: GlobalStep<unknown>, times: Times): Times | undefined {
  const roles = [...times.keys()];
  if (isEventStep(step)) {
    if (step.onTimeout !== undefined || "toOnly" in step) return times;
    const receivers = receiversOf(step, roles);
    const sentAt = times.get(step.by) ?? -Infinity;
    return mapTimes(times, (role, at) => (receivers.includes(role) ? Math.max(at, sentAt) : at));
  }
  switch (step.verb) {
    case "wait": {
      const asleep = rolesAt(step.at, roles);
      const span = numberOf(step.epochs) ?? 0;
      return mapTimes(times, (role, at) => (asleep.includes(role) ? at + span : at));
    }
    case "rec":
      // Walk the loop's body once, since further iterations only add time.
      return earliestEnds(step.steps, times);
    case "again":
    case "abort":
      return undefined;
    case "choice":
    case "parallel": {
      const ends = partsOf(step).flatMap((part) => earliestEnds(part.steps, times) ?? []);
      // A choice or a race can end with its fastest part. Other parallel blocks end with the
      // slowest.
      const pick = step.verb === "choice" || step.first !== undefined ? Math.min : Math.max;
      if (ends.length === 0) return undefined;
      return mapTimes(times, (role, at) => pick(...ends.map((end) => end.get(role) ?? at)));
    }
    case "call": {
      if (step.onAbort !== undefined || step.each !== undefined) return times;
      const roleMapping = Object.entries(step.roles);
      const starts = roleMapping.map(
        ([calleeRole, callerRole]) => [calleeRole, times.get(callerRole) ?? -Infinity] as const,
      );
      const ends = earliestEnds(step.callee.steps, new Map(starts));
      const endByCallerRole = new Map(
        roleMapping.map(([calleeRole, callerRole]) => [callerRole, ends?.get(calleeRole)]),
      );
      return ends && mapTimes(times, (role, at) => endByCallerRole.get(role) ?? at);
    }
    default:
      return times;
  }
}

function mapTimes(times: Times, change: (role: string, at: number) => number): Times {
  return new Map([...times].map(([role, at]) => [role, change(role, at)]));
}
