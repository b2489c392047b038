/** Picks the random races that the generator accepts, and that no block aborts. */
import { checkGlobal } from "../../dsl/check/check.ts";
import { isBlurred } from "./blurred.ts";
import { randomRace } from "./choreography.ts";
import { givesUp } from "./steps.ts";
import type { Global } from "./steps.ts";

export function racesFrom(
  first: number,
  count: number,
): readonly (readonly [seed: number, Global])[] {
  const found: [number, Global][] = [];
  for (let seed = first; found.length < count; seed += 1) {
    const global = randomRace(seed);
    if (!givesUp(global) && checkGlobal(global).length === 0 && !isBlurred(global))
      found.push([seed, global]);
  }
  return found;
}
