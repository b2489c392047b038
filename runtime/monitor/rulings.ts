/**
 * Checks the records that decide a race, in which several blocks of steps run concurrently and one
 * role, the arbiter, records which ended first. Only the arbiter knows that order and when a block
 * timed out, so those claims are not checked.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { RaceNode, Script } from "../../dsl/projection/script.ts";
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import type { SignedEvent } from "../event/envelope.ts";
import {
  blockIn,
  blocksOf,
  isRulingOf,
  lostStep,
  RaceLost,
  RaceWon,
  wonStep,
} from "../event/race.ts";
import { reachableStates, statesInBlock } from "./local-state.ts";
import type { LocalState, WaitOracle } from "./local-state.ts";
import type { Breach } from "./rules.ts";
import { inSlot, slotKey } from "./seen.ts";
import type { ChainPosition } from "./seen.ts";

/** Returns the race that an arbiter's record belongs to, if one of these roles is its arbiter. */
export function raceOf({ step }: SignedEvent, scripts: readonly Script[]): RaceNode | undefined {
  return scripts
    .flatMap(({ role, steps }) =>
      allNodes(steps)
        .filter(isRaceNode)
        .filter(({ first }) => first === role),
    )
    .find(({ label }) => isRulingOf(step, label));
}

/**
 * Checks that an arbiter's record, which says that one block has won or lost, is well formed. It
 * must be the first such record on that block in this run of the race, and must not follow the
 * record of a winner. Returns the violation, if any.
 * @param before the arbiter's last event before this one
 */
export function rulingBreach(
  { step, type, payload, iteration }: SignedEvent,
  { label }: RaceNode,
  before: ChainPosition | undefined,
): Breach | undefined {
  const { name } = step === wonStep(label) ? RaceWon : RaceLost;
  if (type !== name) return { code: "WrongEvent", what: `it is a ${type}, not a ${name}` };
  const block = blockIn(payload) ?? "";
  const steps = [wonStep(label), lostStep(label, block)];
  if (!blocksOf(label).includes(block) || !steps.includes(step))
    return { code: "MalformedPayload", what: `it names no block of the race '${label}'` };
  const contradicts = steps.flatMap((each) => inSlot(before, slotKey(each, iteration)) ?? []);
  if (contradicts.length === 0) return undefined;
  return {
    code: "Twice",
    what: `its author had already decided on the block '${block}'`,
    contradicts,
  };
}

/** Returns a violation if the arbiter names a winning block whose end it cannot have seen. */
export function prematureWinBreach(
  { type, payload, iteration, epoch }: SignedEvent,
  race: RaceNode,
  from: readonly LocalState[],
  world: WaitOracle,
): Breach | undefined {
  if (type !== RaceWon.name) return undefined;
  const block = blockIn(payload) ?? "";
  const { states, isCut } = reachableStates(from, world);
  const ends = statesInBlock(states, { race: race.label, block, iteration }).filter(
    ({ step }) => step.instruction.kind === "EndOfBlock",
  );
  if (isCut || ends.some(({ since }) => since <= epoch)) return undefined;
  return ends.length === 0
    ? { code: "TooSoon", what: `its author has not seen the end of the block '${block}'` }
    : { code: "BeforeDeadline", what: `the block '${block}' cannot have ended by epoch ${epoch}` };
}
