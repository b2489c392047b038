/**
 * Plays with outages and stalls of any length at any move. A deadline or a race's timer can pass in them and rightly change
 * the outcome, so these plays choose their own moves, and are checked against `invariants.ts`.
 */
import type { Chance } from "../../../runtime/simulator/world/chance.ts";
import { pick } from "../hosts/contract.ts";
import { direct } from "./director.ts";
import { makeWhileDown, makeWhileStalled, needsServer } from "./forms.ts";
import { violation } from "./invariants.ts";
import type { Play } from "./play.ts";
import { ServiceStage } from "./stages/served.ts";

/** Seconds that end before, between and after the timers, pauses and deadlines of a contract. */
const LENGTHS = [10, 400, 900, 1500, 2000, 2500, 3500, 7000];

/** Returns the first invariant that the play violates. */
export async function playOverdue(play: Play, chance: Chance): Promise<string | undefined> {
  if (isServed(play)) play.stage.hasOperator = false;
  await direct(play, (move) => {
    if (move.kind === "begin" || chance.happens(0.5)) return play.make(move);
    const seconds = pick(chance, LENGTHS) + toNextDate(play, chance);
    const isRequest = needsServer(play, move);
    if (isServed(play) && (isRequest || chance.happens(0.3)))
      return makeWhileStalled(play, move, seconds);
    return isRequest ? play.make(move) : makeWhileDown(play, move, seconds);
  });
  return violation(play);
}

/** Some outages last beyond the next date. */
function toNextDate({ dates, stage }: Play, chance: Chance): number {
  const next = dates.find((date) => date > stage.now());
  return next !== undefined && chance.happens(0.35) ? next - stage.now() : 0;
}

function isServed(play: Play): play is Play<ServiceStage> {
  return play.stage instanceof ServiceStage;
}
