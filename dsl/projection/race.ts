/**
 * Computes the fields that turn a script's `Fork` instruction into a race, in which only the first
 * block to end counts. `first` is the arbiter, the role that records the winner. `trailing` lists
 * the blocks that can win before this role has finished its steps in them.
 *
 * Each run of a step has an iteration number, on which sender and receiver must agree. Roles stop
 * at different points of a losing block, so their counts would diverge. Each run of the race
 * therefore advances all counts by the same fixed amount, its `stride`.
 */
import { isEventStep, ownerOf, partsOf, receiversOf } from "../model/global.ts";
import type { GlobalStep, Race, RolesOf, Steps } from "../model/global.ts";
import { isRace } from "../model/races.ts";
import type { RaceFields } from "./script.ts";

/** A device writes at most this many events in one session. */
export const MAX_EVENTS = 65_536;

/** Returns the fields that make the `Fork` of `role` a race, except for its `delays`. */
export function raceFields<Code>(
  race: Race<Code>,
  { role, global }: { readonly role: string; readonly global: RolesOf },
): Omit<RaceFields<string, never>, "delays"> {
  const { first, blocks } = race;
  const roles = Object.keys(global.roles);
  const trailing = blocks
    .filter(({ steps }) => role !== first && rolesNotAwaited(steps, first, roles).includes(role))
    .map(({ label }) => label);
  return { first, stride: strideOf(race), ...(trailing.length > 0 && { trailing }) };
}

/** Returns the most iteration numbers that any one step can consume in a single run of the race. */
export function strideOf({ blocks }: Race<unknown>): number {
  return Math.max(...blocks.map(({ steps }) => iterationsIn(steps)));
}

/**
 * Returns the most times that any one of `steps` can run, capped at `MAX_EVENTS`.
 * @param times how often the list `steps` itself runs
 */
function iterationsIn(steps: Steps<unknown>, times = 1): number {
  const each = steps.flatMap((step) => {
    if (isRace(step)) return times * strideOf(step);
    const turns = step.verb === "rec" ? step.atMost : 1;
    const inner = Math.min(typeof turns === "number" ? times * turns : Infinity, MAX_EVENTS);
    return partsOf(step).map((part) => iterationsIn(part.steps, inner));
  });
  return Math.max(times, ...each);
}

/**
 * Returns the roles that may still have a step to take when the arbiter sees the end of `steps`. A
 * step is known to be done only if a chain of messages leads from it to the arbiter, so the search
 * walks backwards. To be safe, it starts again from the arbiter alone before a jump, a choice, a
 * loop or a parallel.
 * @param later the roles from which such a chain starts after `steps`
 */
function rolesNotAwaited(
  steps: Steps<unknown>,
  arbiter: string,
  roles: readonly string[],
  later: readonly string[] = [arbiter],
): readonly string[] {
  let awaited = later;
  return steps.toReversed().flatMap((step) => {
    if (step.verb === "again") awaited = [arbiter];
    if (partsOf(step).length > 0) {
      const inside = partsOf(step).flatMap((part) =>
        rolesNotAwaited(part.steps, arbiter, roles, awaited),
      );
      awaited = [arbiter];
      return inside;
    }
    const audience = isEventStep(step) ? receiversOf(step, roles) : actorsOf(step);
    if (!audience.some((role) => awaited.includes(role)))
      return actorsOf(step).filter((role) => !awaited.includes(role));
    awaited = [...awaited, ...actorsOf(step)];
    return [];
  });
}

/**
 * Returns the roles that act in a simple step: its sender, the role that computes it, or the roles
 * that take part in a call.
 */
function actorsOf(step: GlobalStep<unknown>): readonly string[] {
  if ("callee" in step) return Object.values(step.roles);
  return step.verb === "local" || isEventStep(step) ? [ownerOf(step) ?? ""] : [];
}
