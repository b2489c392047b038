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
/** By the length that it replaces, the seconds before a date at which an outage ends: less than a short pause, a timer and a long pause. */
const LEADS = new Map([
  [900, 100],
  [1500, 450],
  [2500, 1500],
]);

/** Returns the first invariant that the play violates. */
export async function playOverdue(play: Play, chance: Chance): Promise<string | undefined> {
  if (isServed(play)) play.stage.hasOperator = false;
  await direct(play, (move) => {
    if (move.kind === "begin" || chance.happens(0.5)) return play.make(move);
    const seconds = outageOf(play, chance);
    const isRequest = needsServer(play, move);
    if (isServed(play) && (isRequest || chance.happens(0.3)))
      return makeWhileStalled(play, move, seconds);
    return isRequest ? play.make(move) : makeWhileDown(play, move, seconds);
  });
  return violation(play);
}

/** Some outages end after the next date. Others end so shortly before it that the following steps cross it. */
function outageOf({ dates, stage }: Play, chance: Chance): number {
  const length = pick(chance, LENGTHS);
  const next = dates.find((date) => date > stage.now());
  if (next === undefined || !chance.happens(0.35)) return length;
  const left = next - stage.now();
  const lead = LEADS.get(length) ?? Infinity;
  return lead < left ? left - lead : left + length;
}

function isServed(play: Play): play is Play<ServiceStage> {
  return play.stage instanceof ServiceStage;
}
