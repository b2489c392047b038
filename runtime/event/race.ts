/**
 * The records that decide a race, in which several blocks of steps run concurrently and the first
 * to end wins. One role, the arbiter, writes them, so that all devices agree on the winner. A
 * record's iteration counts the runs of the race.
 */
import * as v from "valibot";
import { event } from "../../dsl/model/event.ts";
import { labelOf } from "./addressed.ts";

/**
 * The payload of a ruling, that is, a `RaceWon` or `RaceLost` record: the label of the block that
 * won or lost.
 */
const rulingShape = v.strictObject({ block: v.string() });

/**
 * The arbiter's record of the block that ended first. A race has one slot for it, so two winners
 * are an equivocation.
 */
export const RaceWon = event("RaceWon", rulingShape, "device");

/**
 * The arbiter's record that a block can no longer win, because it timed out or one of its messages
 * did not count.
 */
export const RaceLost = event("RaceLost", rulingShape, "device");

/**
 * Splits a race's label, such as `"Arrived || Cancel"`, into the labels of its blocks.
 * @param race its label, such as `"Arrived || Cancel"`
 */
export function blocksOf(race: string): readonly string[] {
  return race.split(" || ");
}

/**
 * Returns the step of a race's `RaceWon` record. It is named after the second block, because a race
 * nested at the start of another's first block has the same first label.
 */
export function wonStep(race: string): string {
  return `first.${blocksOf(race)[1]}`;
}

/** Returns the step of the `RaceLost` record for one block. */
export function lostStep(race: string, block: string): string {
  return `lost.${blocksOf(race)[1]}.${blocksOf(race).indexOf(block)}`;
}

/** Whether the step belongs to a `RaceWon` or `RaceLost` record. */
export function isRuling(step: string): boolean {
  return step.startsWith("first.") || step.startsWith("lost.");
}

/** Whether the step is that of a `RaceWon` or `RaceLost` record of this race. */
export function isRulingOf(step: string, race: string): boolean {
  return step === wonStep(race) || blocksOf(race).some((block) => step === lostStep(race, block));
}

/**
 * Returns the block that a `RaceWon` or `RaceLost` payload names, or `undefined` for any other
 * payload.
 */
export function blockIn(payload: unknown): string | undefined {
  return v.is(rulingShape, payload) ? payload.block : undefined;
}

/**
 * Returns the label that an event's step belongs to, as `labelOf` does. For a `RaceWon` record it
 * returns `first.<block>`, so that the record can be treated as one of the arbiter's messages.
 */
export function messageLabel(step: string): string {
  return step.startsWith("first.") ? step.split(".", 2).join(".") : labelOf(step);
}
