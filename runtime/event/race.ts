/** The records of a race's arbiter. Their iteration counts the runs of the race. */
import * as v from "valibot";
import { event } from "../../dsl/model/event.ts";
import { labelOf } from "./addressed.ts";

const rulingShape = v.strictObject({ block: v.string() });

/** Names the block that has ended first. A race has one slot for it, so two winners are an equivocation. */
export const RaceWon = event("RaceWon", rulingShape, "device");

/** The block has timed out, or a message of it did not count. It can no longer win. */
export const RaceLost = event("RaceLost", rulingShape, "device");

/** @param race its label, such as `"Arrived || Cancel"` */
export function blocksOf(race: string): readonly string[] {
  return race.split(" || ");
}

/** Named after the second block, because a race that begins another race's first block has the same first label. */
export function wonStep(race: string): string {
  return `first.${blocksOf(race)[1]}`;
}

export function lostStep(race: string, block: string): string {
  return `lost.${blocksOf(race)[1]}.${blocksOf(race).indexOf(block)}`;
}

/** Whether the step is that of either record. */
export function isRuling(step: string): boolean {
  return step.startsWith("first.") || step.startsWith("lost.");
}

export function isRulingOf(step: string, race: string): boolean {
  return step === wonStep(race) || blocksOf(race).some((block) => step === lostStep(race, block));
}

/** The block that a record names. */
export function blockIn(payload: unknown): string | undefined {
  return v.is(rulingShape, payload) ? payload.block : undefined;
}

/** Like `labelOf`, for code that counts a winner's record among the arbiter's messages. */
export function messageLabel(step: string): string {
  return step.startsWith("first.") ? step.split(".", 2).join(".") : labelOf(step);
}
