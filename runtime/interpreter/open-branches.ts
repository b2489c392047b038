/**
 * Finds the open branches of a choice: those that a role can take without exceeding a loop's
 * `atMost`. In a loop's last iteration, for example, a branch that repeats the loop is not open.
 */
import type { ScriptNode } from "../../dsl/projection/script.ts";
import { getOrMake } from "../get-or-make.ts";
import { latestDate } from "./dates.ts";
import { advance, leave, nodeOf } from "./frames.ts";
import type { InterpreterState, ScriptSession } from "./instruction.ts";
import { placeAt, placesAfter } from "./reach.ts";
import type { Place } from "./reach.ts";
import { overrun } from "./turns.ts";

export interface OpenBranch {
  readonly name: string;
  /** The role's position at the branch's first step. */
  readonly first: Place;
}

/**
 * Returns the branches that can still end within every loop's limit, or none if `place` is not at a
 * choice. If no branch can, returns all, so that the session fails on the limit and not with a
 * timeout.
 */
export function openBranches(place: Place, session: ScriptSession): readonly OpenBranch[] {
  const node = nodeOf(place.frames);
  if (node?.instruction !== "Branch") return [];
  const names = Object.keys(node.branches);
  const all = placesAfter(node, place).map((start, at) => ({
    name: names[at] ?? "",
    first: firstStep(start),
  }));
  const open = isInLastIteration(place, session)
    ? all.filter(({ first }) => canEnd(first, place, session))
    : all;
  return open.length > 0 ? open : all;
}

/**
 * Returns the epoch after which the branch can no longer be chosen: the `until` date of its first
 * message. `undefined` if there is no date, or it cannot be computed.
 */
export function branchClosesAt({ first }: OpenBranch, state: InterpreterState): number | undefined {
  const node = nodeOf(first.frames);
  if (node?.instruction !== "WriteToLedger" || node.until === undefined) return undefined;
  return latestDate(node.until, { ...state, turns: first.turns }) || undefined;
}

function firstStep(place: Place): Place {
  const node = nodeOf(place.frames);
  if (node === undefined) return place;
  const [inner] = node.instruction === "Loop" ? placesAfter(node, place) : [];
  return inner === undefined ? placeAt(node, place) : firstStep(inner);
}

function isInLastIteration({ turns }: Place, session: ScriptSession): boolean {
  return turns.some((current, depth) => {
    const next = [...turns.slice(0, depth), { ...current, turn: current.turn + 1 }];
    return overrun({ turns: next }, session) !== undefined;
  });
}

/** Whether some path from `first` reaches an abort or the end of the script or block, within every loop's limit. */
function canEnd(first: Place, choice: Place, session: ScriptSession): boolean {
  const queue = [first];
  const seen = new Map<ScriptNode, Set<string>>();
  for (const place of queue) {
    const node = nodeOf(place.frames);
    if (node === undefined) {
      if (place.frames.length === 1) return true;
      queue.push({ ...place, frames: leave(place.frames) });
      continue;
    }
    const here = place === first ? place : placeAt(node, place);
    const keys = getOrMake(seen, node, () => new Set<string>());
    const key = visitedKey(here, choice);
    if (keys.has(key) || overrun(here, session) !== undefined) continue;
    keys.add(key);
    // No block of a fork can repeat a loop around it.
    const next =
      node.instruction === "Fork"
        ? [{ ...here, frames: advance(here.frames) }]
        : placesAfter(node, here);
    if (next.length === 0) return true;
    queue.push(...next);
  }
  return false;
}

/**
 * Returns a key for the set of visited positions. It records only whether each loop is still in the
 * choice's iteration, which keeps the search finite.
 */
function visitedKey({ frames, latest }: Place, choice: Place): string {
  const areSame = latest?.turns.map(({ turn }, depth) => turn === choice.turns[depth]?.turn);
  return JSON.stringify([frames.map(({ index }) => index), latest?.step, areSame]);
}
