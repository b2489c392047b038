/** The sleeps, pauses and race timers of a play. They are read from what the application has seen, and not from the host. */
import { SERVER } from "../hosts/story.ts";
import { SECONDS } from "./contract.ts";
import { begunIn, endOf } from "./round.ts";
import type { Round } from "./round.ts";

export interface Timer {
  readonly kind: "sleep" | "pause" | "race";
  /** The index of the round in which it began. */
  readonly since: number;
  readonly seconds: number;
  readonly end: number;
}

/** For each round, the timers that may be running at its end. A timer is the same object in all of its rounds. */
export function timersOf(rounds: readonly Round[]): readonly (readonly Timer[])[] {
  let running: readonly Timer[] = [];
  let openRace: number | undefined;
  const last = rounds.findIndex(({ facts }) => endOf(facts, SERVER) !== undefined);
  return rounds.map((round, since) => {
    if (last >= 0 && since >= last) return [];
    const begin = (kind: Timer["kind"], seconds: number): void => {
      running = [...running, { kind, since, seconds, end: round.at + seconds }];
    };
    for (const { kind, action } of begunIn(round)) {
      const { race, block, hasRivalTimer } = action.place;
      if (race === undefined || race !== openRace) running = [];
      if (race !== undefined && race !== openRace) {
        begin("race", SECONDS.timer);
        begin("race", SECONDS.longTimer);
      } else if (block === "timer") {
        if (hasRivalTimer !== true) running = running.filter((each) => each.kind !== "race");
        begin("race", SECONDS.timer);
      }
      openRace = race;
      if (kind === "calls" && action.pause !== undefined) begin("pause", action.pause);
    }
    running = running.filter(({ end }) => end > round.end);
    const isBusy =
      running.some(({ kind }) => kind !== "race") ||
      round.prompts.length > 0 ||
      round.jobs.length > round.unwanted.length;
    if (!isBusy) begin("sleep", SECONDS.timer);
    return running;
  });
}
