/**
 * Decides whether a running role can still reach a step. A server may store a person's answer
 * before the step that prompts for it, and uses this to tell whether that answer can still be used.
 * The analysis is conservative: every branch counts as possible, and no loop as exhausted.
 */
import type { Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { isStep } from "../../dsl/projection/iterations.ts";
import { getOrMake } from "../get-or-make.ts";
import { visit } from "./fold.ts";
import type { Cases, NodeOf } from "./fold.ts";
import { advance, backTo, enter, frameOf, leave, nodeOf } from "./frames.ts";
import type { InterpreterState } from "./instruction.ts";
import type { Position } from "./position.ts";
import { scriptFacts } from "./script-facts.ts";
import { arrivalAt, turnIn } from "./turns.ts";

/** The step whose reachability is being checked. */
export interface Target {
  /** The labels of the calls around the step, and then its own. */
  readonly path: readonly string[];
  /** The highest iteration of the step's loop that matches. If absent, any iteration does. */
  readonly turn?: number | undefined;
}

/** A point in a script, with the loop iterations there. */
export type Place = Pick<InterpreterState, "script" | "frames" | "facts" | "turns" | "latest">;

/**
 * Whether the role at `own` may still have to perform the target step. That requires that the role
 * can reach the step, and that no peer has ruled it out. A peer rules it out if its script requires
 * the step's message but it can no longer reach that wait: another branch was then taken, which the
 * role may not know yet.
 * @param peers the positions of the single-device roles on the same host
 */
export function mayBeAsked(own: Position, peers: readonly Position[], target: Target): boolean {
  const { path } = target;
  const hasPassed = (peer: Position): boolean => {
    const nodes = peer.state === undefined ? [] : nodesAt(peer.state.script, path);
    return nodes.length > 0 && nodes.every(isRequiredWait) && !mayReach(peer, { path });
  };
  return mayReach(own, target) && !peers.some(hasPassed);
}

/**
 * Returns the nodes at a path of labels. There can be several, because branches can share a label.
 */
export function nodesAt(script: Script, [label, ...rest]: Target["path"]): ScriptBody {
  const nodes = scriptFacts(script).nodes.filter((node) => node.label === label && isStep(node));
  if (rest.length === 0) return nodes;
  return nodes.flatMap((node) =>
    node.instruction === "RunSubProtocol" ? nodesAt(node.script, rest) : [],
  );
}

function isRequiredWait(node: ScriptNode): boolean {
  return node.instruction === "AwaitEvent" && node.onTimeout === undefined;
}

/**
 * Whether the target is at or after a running role's position, also inside its running calls and
 * parallel blocks (`inner`). False in a block that has lost its race, and true if the role has no
 * state yet.
 */
function mayReach({ state, inner, block }: Position, target: Target): boolean {
  if (block?.isLost === true) return false;
  if (state === undefined) return true;
  const node = nodeOf(state.frames);
  if (node === undefined) return false;
  const place = { ...state, facts: {} };
  if (inner.length === 0)
    return isTarget(node, place, target) || isReachableFrom(placesAfter(node, place), target);
  const [label, ...path] = target.path;
  const isInside =
    node.instruction === "RunSubProtocol"
      ? node.label === label && inner.some((each) => mayReach(each, { ...target, path }))
      : inner.some((each) => mayReach(each, target));
  return isInside || isReachableFrom(placesPast(node, place), target);
}

/**
 * Whether the target can be reached from any of `starts`. The search is breadth-first, and stays
 * finite because it only distinguishes iterations before, at and after the target's.
 */
function isReachableFrom(starts: readonly Place[], target: Target): boolean {
  const queue = [...starts];
  const seen = new Map<ScriptNode, Set<string>>();
  for (const place of queue) {
    const { frames, latest } = place;
    const node = nodeOf(frames);
    if (node === undefined) {
      if (frames.length > 1) queue.push({ ...place, frames: leave(frames) });
      continue;
    }
    const orderToTarget = latest?.turns.map(({ turn }) =>
      Math.sign(turn - (target.turn ?? Infinity)),
    );
    const key = JSON.stringify([frames.map(({ index }) => index), latest?.step, orderToTarget]);
    const keys = getOrMake(seen, node, () => new Set<string>());
    if (keys.has(key)) continue;
    keys.add(key);
    const here = placeAt(node, place);
    if (isTarget(node, here, target)) return true;
    queue.push(...placesAfter(node, here));
  }
  return false;
}

/** Returns the position with its loop iterations updated for arriving at `node`. */
export function placeAt(node: ScriptNode, place: Place): Place {
  // A member's wait for a collect belongs to the step of its own contribution.
  const isUnderWay = node.instruction === "AwaitThreshold" && place.latest?.step === node.label;
  return isStep(node) && !isUnderWay ? arrivedAt(place, node.label ?? "") : place;
}

/** Returns the positions that can follow a node. For a choice, that is one per branch, in order. */
export function placesAfter(node: ScriptNode, place: Place): readonly Place[] {
  return visit(node, place, NEXT);
}

function isTarget(node: ScriptNode, place: Place, target: Target): boolean {
  const [label, ...rest] = target.path;
  if (node.label !== label || !isStep(node)) return false;
  if (node.instruction === "RunSubProtocol") return nodesAt(node.script, rest).length > 0;
  return turnIn(place) <= (target.turn ?? Infinity);
}

function arrivedAt(place: Place, label: string): Place {
  return { ...place, ...arrivalAt(place, label) };
}

/**
 * Returns the position that follows the current node in its own list, without entering the node.
 */
function placesPast(_: ScriptNode, place: Place): readonly Place[] {
  return [{ ...place, frames: advance(place.frames) }];
}

function intoBlocks(node: NodeOf<"Fork" | "Race">, place: Place): readonly Place[] {
  const blocks = Object.values(node.blocks).map((body) => ({ ...place, frames: frameOf(body) }));
  return [...blocks, ...placesPast(node, place)];
}

/** The successor positions for each kind of node. */
const NEXT: Cases<Place, readonly Place[]> = {
  Branch: (node, place) =>
    Object.entries(node.branches).map(([label, body]) => ({
      ...((node.decide ?? node.only) === undefined ? place : arrivedAt(place, label)),
      frames: enter(place.frames, body),
    })),
  Loop: ({ label, steps }, place) => [{ ...place, frames: enter(place.frames, steps, label) }],
  Again: ({ label }, place) => [{ ...place, frames: backTo(place.frames, label) ?? [] }],
  Fork: intoBlocks,
  Race: intoBlocks,
  Abort: () => [],
  AwaitAbort: () => [],
  Return: () => [],
  Compute: placesPast,
  WriteToLedger: placesPast,
  AwaitEvent: placesPast,
  AwaitThreshold: placesPast,
  WaitEpochs: placesPast,
  RunSubProtocol: placesPast,
  GetLedgerState: placesPast,
  GetCurrentEpoch: placesPast,
  CheckForEvent: placesPast,
};
