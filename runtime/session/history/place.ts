/**
 * Finds an author's position in its script when it wrote an event, so that the history can show the
 * event's loop iteration and races. It reads the states of the monitor, which replays each author's
 * script to check its events.
 *
 * The event's own `iteration` does not give that position: it counts the runs of its step, and a
 * step in one branch of a loop may first run in the loop's third iteration. The monitor does not
 * give it directly either. It must never blame an honest device, so it keeps every state that the
 * author could be in. This file narrows those states to one, using the other events.
 *
 * A *decider* is the device that chooses a branch. With `only`, a function selects it from a
 * family, a role played by several devices. A *choice by everyone* has no decider: each role
 * computes the branch for itself.
 */
import type { EventWait, Script } from "../../../dsl/projection/script.ts";
import { addressedStep, labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import type { InterpreterState, Performed, Step, Turn } from "../../interpreter/instruction.ts";
import { proceed } from "../../interpreter/interpreter.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { LocalState } from "../../monitor/local-state.ts";
import type { SeenWorld } from "../../monitor/seen-world.ts";
import { Decisions } from "./decisions.ts";
import type { RaceSite } from "./steps.ts";

/** The position of an event in its author's script. */
export interface Place {
  readonly role: string;
  /** The iterations of the loops around the step, the outermost first. */
  readonly turns: readonly Turn[];
  /** The races around the step, each with the block that holds it. */
  readonly races: readonly RaceSite[];
}

/** A place at which the author could have written the event, with its state there. */
type Candidate = Place & Pick<InterpreterState, "script" | "facts" | "performed">;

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
 * The places of a session's events. The monitor can have several states for an event, because no
 * event records a choice by everyone. Its place is then the earliest that no other message rules
 * out. That is a lower bound, which a message read later can raise.
 */
export class Places {
  readonly #ledger: Ledger;
  readonly #session: string;
  /** The places that each event can still have, by hash, the earliest first. */
  readonly #candidates = new Map<string, readonly Candidate[]>();
  readonly #decisions = new Decisions();
  /** For each run of a race, the counts with which the author of each message can have begun it. */
  readonly #raceStarts = new Map<string, (readonly Performed[])[]>();

  constructor(ledger: Ledger, session: string) {
    this.#ledger = ledger;
    this.#session = session;
  }

  /** Notes the states that an event's author could reach before writing it. */
  add(event: SignedEvent, states: readonly LocalState[]): void {
    const all = candidatesIn(states, event, [])
      .map((each) => ({ ...each, turns: this.#sharedTurns(event, each) }))
      .toSorted((a, b) => compareTurns(a.turns, b.turns));
    if (all.length > 0) this.#narrow(event, all);
    for (const [at, { race, iteration }] of all[0]?.races.entries() ?? []) {
      const sites = all.map(({ races }) => races[at]);
      if (sites.some((site) => site?.race.label !== race.label || site.iteration !== iteration))
        continue;
      const counts = sites.map((site) => site?.performed ?? {});
      getOrMake(this.#raceStarts, `${race.label} ${iteration}`, () => []).push(counts);
    }
  }

  /** Returns a lower bound on the iterations of a call that were used before a run of a race. */
  callsBefore(label: string, race: string, iteration: number): number {
    return (this.#raceStarts.get(`${race} ${iteration}`) ?? [])
      .map((counts) => Math.min(...counts.map((each) => iterationOf(each, "call", label))))
      .reduce((most, each) => Math.max(most, each), 0);
  }

  /** Returns an event's place, or `undefined` if the monitor has not followed the event. */
  of(event: SignedEvent): Place | undefined {
    const all = this.#candidates.get(event.hash) ?? [];
    return all.length > 1 ? this.#narrow(event, all) : all[0];
  }

  #narrow(event: SignedEvent, all: readonly Candidate[]): Place | undefined {
    const possible = all.length > 1 ? all.filter((each) => this.#isPossible(event, each)) : all;
    // Only a faulty message can rule out every place.
    const [first, ...others] = possible.length > 0 ? possible : all;
    if (first === undefined) return undefined;
    const isCertain = others.every(({ turns }) => compareTurns(first.turns, turns) === 0);
    if (isCertain) this.#decisions.add({ ...first, label: labelOf(event.step) });
    this.#candidates.set(event.hash, isCertain ? [first] : [first, ...others]);
    return first;
  }

  /**
   * Checks that a place follows the step's previous run, is not before any message that the author
   * had received, and fits the branches that other messages show.
   */
  #isPossible(event: SignedEvent, candidate: Candidate): boolean {
    const { script, turns } = candidate;
    const orderOf = ([earlier]: readonly Place[]): number =>
      earlier === undefined ? -1 : compareTurns(earlier.turns, turns);
    return (
      orderOf(this.#placesAt(event.step, event.iteration - 1)) < 0 &&
      this.#decisions.allows({ script, label: labelOf(event.step), turns }) &&
      scriptFacts(script).waits.every(
        (wait) => orderOf(this.#received(event, candidate, wait)) <= 0,
      )
    );
  }

  /**
   * Returns a place's iterations in the numbering of the other roles. An author that cannot count
   * an outer loop gets that iteration from a message whose value it still has, since values are
   * dropped when an iteration begins.
   */
  #sharedTurns(event: SignedEvent, candidate: Candidate): readonly Turn[] {
    const { script, facts, turns } = candidate;
    return turns.map((own, at) => {
      if (own.atMost !== undefined || at === turns.length - 1) return own;
      const told = scriptFacts(script)
        .waits.filter(({ label }) => Object.hasOwn(facts, label))
        .map((wait) => this.#received(event, candidate, wait))
        .map((places) => (places.length === 1 ? places[0]?.turns[at] : undefined));
      return told.find((each) => each?.loop === own.loop && each.atMost !== undefined) ?? own;
    });
  }

  /** Returns the possible places of the message that the author had last received at a wait. */
  #received(
    { author }: SignedEvent,
    { performed }: Candidate,
    { label, addressed }: EventWait,
  ): readonly Place[] {
    const step = addressed ? addressedStep(label, author) : label;
    return this.#placesAt(step, iterationOf(performed, "wait", label) - 1);
  }

  #placesAt(step: string, iteration: number): readonly Place[] {
    const [event] = this.#ledger.events({ session: this.#session, step, iteration });
    return this.#candidates.get(event?.hash ?? "") ?? [];
  }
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
      if (step !== event.step || iteration !== event.iteration) return [];
      const { script, facts, performed, turns } = state;
      return [{ role: script.role, turns, races, script, facts, performed }];
    }
    if (here.kind !== "forked" || instruction.kind !== "Fork") return [];
    const { node: race, wanted } = instruction.race ?? {};
    const names = Object.keys(race?.blocks ?? {});
    return here.blocks.flatMap((block, at) => {
      const site = race && {
        race,
        block: names[at] ?? "",
        iteration: wanted?.iteration,
        performed: state.performed,
      };
      return candidatesIn(block, event, site ? [...races, site] : races);
    });
  });
}
