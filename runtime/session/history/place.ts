/**
 * Finds an author's position in its script when it wrote an event, so that the history can show the
 * event's loop iteration and races. It reads the states of the monitor, which replays each author's
 * script to check its events.
 *
 * The event's own `iteration` does not give that position: it counts the runs of its step, and a
 * step in one branch of a loop may first run in the loop's third iteration. The monitor does not
 * give it directly either. It must never blame an honest device, so it keeps every state that the
 * author could be in. This file narrows those states to one, using the order of the events.
 *
 * A *decider* is the device that chooses a branch. With `only`, a function selects it from a
 * family, a role played by several devices. A *choice by everyone* has no decider: each role
 * computes the branch for itself.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import type { InterpreterState, Step, Turn } from "../../interpreter/instruction.ts";
import { proceed } from "../../interpreter/interpreter.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { LocalState } from "../../monitor/local-state.ts";
import type { SeenWorld } from "../../monitor/seen-world.ts";
import type { RaceSite } from "./steps.ts";

/** The position of an event in its author's script. */
export interface Place {
  readonly role: string;
  /** The iterations of the loops around the step, the outermost first. */
  readonly turns: readonly Turn[];
  /** The races around the step, each with the block that holds it. */
  readonly races: readonly RaceSite[];
}

/** A state of the author's script that could have written the event, with the races around it. */
interface Candidate extends Pick<Place, "races"> {
  readonly state: InterpreterState;
}

/**
 * Narrows the monitor to the branch whose message was sent first, as a running role does. The
 * monitor alone allows a repeated choice's branches in any order.
 * @param world the monitor's view of the events that an author had seen
 */
export function inDecidersOrder(world: SeenWorld, ledger: Ledger, session: string): SeenWorld {
  const branches: SeenWorld["branches"] = ({ alternatives }) => {
    const events = alternatives.map(({ wanted }) => ledger.get(world.witness(wanted) ?? ""));
    const [first] = ledger.ordered(
      session,
      events.filter((event) => event !== undefined),
    );
    return alternatives.flatMap(({ branch }, at) =>
      first && events[at]?.hash === first.hash ? branch : [],
    );
  };
  return { ...world, branches };
}

/**
 * Checks whether a choice in a loop uses `only` to select the family member that decides, which can
 * then differ between iterations.
 */
export function hasChangingDecider(script: Script): boolean {
  return scriptFacts(script).looped.some(
    (node) => node.instruction === "Branch" && node.only !== undefined,
  );
}

/**
 * Narrows the monitor's choice of a decider to the member that sent its next message first. The
 * monitor alone lets `only` select any member.
 */
export function withDeciders(world: SeenWorld, ledger: Ledger, session: string): SeenWorld {
  const selected: SeenWorld["selected"] = (state, members) => {
    if (nodeOf(state.frames)?.instruction !== "Branch") return members;
    const events = members.flatMap((member) =>
      firstSlots(proceed(state, { kind: "Computed", value: member })).flatMap(
        ({ step, iteration }) => ledger.events({ session, step, iteration, authors: [member] }),
      ),
    );
    return ledger
      .ordered(session, events)
      .slice(0, 1)
      .map(({ author }) => author);
  };
  return { ...world, selected };
}

/** Returns the step and iteration of each message with which a branch of this choice begins. */
function firstSlots({
  instruction,
  state,
}: Step): readonly Pick<SignedEvent, "step" | "iteration">[] {
  if (instruction.kind === "Compute") return instruction.firsts ?? [];
  if (instruction.kind !== "AwaitBranch") return [];
  return instruction.alternatives.map(({ wanted: { label, iteration, addressed } }) => ({
    step: addressed === undefined ? label : addressedStep(label, state.session.self ?? ""),
    iteration,
  }));
}

/**
 * Picks an event's place among the monitor's states. There can be several, because no event records
 * a choice by everyone. It takes the earliest loop iteration that is not before that of any message
 * that the author had received.
 * @param placeAt returns the place of an earlier event of the session
 */
export function placeIn(
  states: readonly LocalState[],
  event: SignedEvent,
  placeAt: (step: string, iteration: number) => Place | undefined,
): Place | undefined {
  const isPossible = ({ state: { script, performed, turns } }: Candidate): boolean =>
    scriptFacts(script).waits.every(({ label, addressed }) => {
      const step = addressed ? addressedStep(label, event.author) : label;
      const taken = placeAt(step, iterationOf(performed, "wait", label) - 1);
      return taken === undefined || compareTurns(taken.turns, turns) <= 0;
    });
  const all = candidatesIn(states, event, []).toSorted((a, b) =>
    compareTurns(a.state.turns, b.state.turns),
  );
  const found = (all.length > 1 ? all.find(isPossible) : undefined) ?? all[0];
  return found && { role: found.state.script.role, turns: found.state.turns, races: found.races };
}

/** Compares two loop positions lexicographically, over the loops that they share. */
function compareTurns(one: readonly Turn[], other: readonly Turn[]): number {
  for (const [at, { loop, turn }] of one.entries()) {
    const theirs = other[at];
    if (theirs?.loop !== loop) break;
    if (theirs.turn !== turn) return turn - theirs.turn;
  }
  return 0;
}

/**
 * Returns the monitor's states that are about to write this event, including those inside parallel
 * blocks.
 */
function candidatesIn(
  states: readonly LocalState[],
  event: SignedEvent,
  races: readonly RaceSite[],
): readonly Candidate[] {
  return states.flatMap((here) => {
    const { instruction, state } = here.step;
    if (instruction.kind === "WriteToLedger") {
      const { label, to, iteration } = instruction;
      const step = to === undefined ? label : addressedStep(label, to);
      return step === event.step && iteration === event.iteration ? [{ state, races }] : [];
    }
    if (here.kind !== "forked" || instruction.kind !== "Fork") return [];
    const { node: race, wanted } = instruction.race ?? {};
    const names = Object.keys(race?.blocks ?? {});
    return here.blocks.flatMap((block, at) => {
      const site = race && { race, block: names[at] ?? "", iteration: wanted?.iteration };
      return candidatesIn(block, event, site ? [...races, site] : races);
    });
  });
}
