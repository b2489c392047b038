/** Finds where an author stood when it wrote an event, among the states that the monitor has reached for it. */
import { addressedStep } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { LocalState } from "../../monitor/local-state.ts";
import type { RaceSite } from "./steps.ts";

export interface Place {
  readonly role: string;
  /** The iteration of the innermost loop, if there is one. */
  readonly turn: number | undefined;
  readonly races: readonly RaceSite[];
}

export function placeIn(
  states: readonly LocalState[],
  event: SignedEvent,
  races: readonly RaceSite[] = [],
): Place | undefined {
  for (const here of states) {
    const place = placeAt(here, event, races);
    if (place !== undefined) return place;
  }
  return undefined;
}

function placeAt(
  here: LocalState,
  event: SignedEvent,
  races: readonly RaceSite[],
): Place | undefined {
  const { instruction, state } = here.step;
  if (instruction.kind === "WriteToLedger") {
    const { label, to, iteration } = instruction;
    const step = to === undefined ? label : addressedStep(label, to);
    if (step !== event.step || iteration !== event.iteration) return undefined;
    return { role: state.script.role, turn: state.turns.at(-1)?.turn, races };
  }
  if (here.kind !== "forked" || instruction.kind !== "Fork") return undefined;
  const { node: race, wanted } = instruction.race ?? {};
  const names = Object.keys(race?.blocks ?? {});
  for (const [at, states] of here.blocks.entries()) {
    const site = race && { race, block: names[at] ?? "", iteration: wanted?.iteration };
    const place = placeIn(states, event, site ? [...races, site] : races);
    if (place !== undefined) return place;
  }
  return undefined;
}
