/**
 * Where a role may stand after what it has written: the states that the interpreter can be in. The
 * interpreter itself is asked, so that the monitor and the runtime cannot disagree on a script.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { ScriptBody, Stream } from "../../dsl/projection/script.ts";
import { blocksOf } from "../event/race.ts";
import { certainDate } from "../interpreter/dates.ts";
import { nodeOf } from "../interpreter/frames.ts";
import type {
  Instruction,
  InstructionResult,
  InterpreterState,
  RaceRun,
  StackFrame,
  Step,
} from "../interpreter/instruction.ts";
import { proceed } from "../interpreter/interpreter.ts";
import { isEntry } from "../interpreter/segment.ts";
import type { EventsWait } from "../interpreter/wait-rule.ts";

export type LocalState = Single | Forked;

/** One list of nodes. */
interface Single {
  readonly kind: "single";
  readonly step: Step;
  /** Its own clock shows this epoch at least. */
  readonly since: number;
  /** The same when it came to the collect that it has just written its own part of. */
  readonly cameAt?: number;
  /** What it cannot have passed, where the search lets it pass. */
  readonly passed?: Passed;
}

/** Blocks side by side: they share no label, so each has its own states. */
interface Forked {
  readonly kind: "forked";
  readonly step: Step;
  readonly since: number;
  readonly passed?: Passed;
  readonly blocks: readonly (readonly LocalState[])[];
}

type AwaitInstruction = Extract<
  Instruction,
  { readonly kind: "AwaitEvent" | "AwaitThreshold" | "AwaitBranch" }
>;

export type WriteInstruction = Extract<Instruction, { readonly kind: "WriteToLedger" }>;

/** The first thing that keeps a role from a state. */
export type Passed = AwaitInstruction | WriteInstruction;

/** What a search may go by. */
export interface World {
  /** The branches that can be taken, or that none can be. */
  readonly branches: (
    offer: Extract<Instruction, { readonly kind: "AwaitBranch" }>,
  ) => readonly string[];
  /**
   * How the wait can have ended: `"met"` or `"short"` as in `waitStatus`, `"late"` only at its deadline, or `"missing"`
   * not at all.
   */
  readonly awaited: (wait: EventsWait) => "met" | "short" | "late" | "missing";
  /** The blocks that the role can have been told are the winner. */
  readonly winners: (race: RaceRun) => readonly string[];
  /** Of the members that `only` or `toOnly` can select in this state, those to follow. All, if it is absent. */
  readonly selected?: (state: InterpreterState, members: readonly string[]) => readonly string[];
  /** The search goes past this instruction, which the role cannot. */
  readonly passes: (instruction: Passed) => boolean;
}

export interface Reached {
  readonly states: readonly LocalState[];
  /** There are more states than were looked at. */
  readonly isCut: boolean;
}

/** Most steps of the interpreter in one search for what is right. */
const MAX_STEPS = 2000;

export function localState(step: Step, since: number, passed?: Passed): LocalState {
  const more = passed && { passed };
  if (step.instruction.kind !== "Fork") return { kind: "single", step, since, ...more };
  const blocks = step.instruction.blocks.map((block) => [localState(block, since, passed)]);
  return { kind: "forked", step, since, ...more, blocks };
}

/**
 * The states that a role can come to without writing, those that it comes from among them.
 *
 * @param most steps of the interpreter after which the search is cut
 */
export function reach(from: readonly LocalState[], world: World, most = MAX_STEPS): Reached {
  const search = new Search(world, most);
  return { states: search.reach(from), isCut: search.isCut };
}

class Search {
  readonly #world: World;
  #left: number;

  constructor(world: World, most: number) {
    this.#world = world;
    this.#left = most;
  }

  get isCut(): boolean {
    return this.#left < 0;
  }

  reach(from: readonly LocalState[]): readonly LocalState[] {
    const found = new DistinctStates();
    const open = [...from];
    for (let at = open.pop(); at !== undefined && this.#left >= 0; at = open.pop()) {
      const here = at.kind === "forked" ? this.#within(at) : at;
      if (!found.add(here)) continue;
      open.push(...(here.kind === "forked" ? this.#afterFork(here) : this.#next(here)));
    }
    return found.all();
  }

  #within(here: Forked): Forked {
    return { ...here, blocks: here.blocks.map((block) => this.reach(block)) };
  }

  /** After a race, a role needs the arbiter's record and its own end of the winner. */
  #afterFork(here: Forked): readonly LocalState[] {
    const race = raceAt(here);
    if (race === undefined) return this.#joined(here);
    const wait = { kind: "AwaitEvent", wanted: race.wanted, within: 0 } as const;
    const told = this.#world.winners(race);
    const isPassed = told.length === 0 && this.#world.passes(wait);
    const from = isPassed ? { ...here, passed: here.passed ?? wait } : here;
    return (isPassed ? blocksOf(race.node.label) : told).flatMap((winner) =>
      this.#joined({ ...from, blocks: partIn(here, race, winner) }, winner),
    );
  }

  /** After the fork, once each block can have ended. */
  #joined({ step, since, passed, blocks }: Forked, winner?: string): readonly LocalState[] {
    let ways: readonly Joining[] = [{ states: [], since, ...(passed && { passed }) }];
    for (const block of blocks) {
      const ends = block.flatMap((end) =>
        end.kind === "single" && end.step.instruction.kind === "EndOfBlock" ? [end] : [],
      );
      ways = ways.flatMap((way) => ends.map((end) => joinedWith(way, end)));
      this.#left -= ways.length;
      if (this.#left < 0) return [];
    }
    return ways.flatMap(({ states, ...way }) =>
      this.#answer(
        { kind: "single", step, ...way },
        { kind: "Joined", blocks: states, ...present({ winner }) },
      ),
    );
  }

  #next(here: Single): readonly LocalState[] {
    const { instruction, state } = here.step;
    switch (instruction.kind) {
      case "Compute": {
        const node = nodeOf(state.frames);
        const branches = node?.instruction === "Branch" ? Object.keys(node.branches) : [undefined];
        const { names: members } = instruction;
        const values = members ? (this.#world.selected?.(state, members) ?? members) : branches;
        const ways = values.map((value) => this.#after(here, { kind: "Computed", value }));
        // A collect that is over without it: its author goes on from there.
        const isOptional = instruction.open !== undefined;
        return isOptional ? [...ways, ...this.#answer(here, { kind: "Overtaken" })] : ways;
      }
      case "GetLedgerState": {
        const snapshot = { epoch: 0, nonce: 0, heads: [] };
        return this.#answer(here, { kind: "LedgerState", state: snapshot });
      }
      case "GetCurrentEpoch":
        return this.#answer(here, { kind: "CurrentEpoch", epoch: 0 });
      case "WaitEpochs": {
        const since = Math.max(here.since + instruction.epochs, dateOf(here));
        return this.#answer({ ...here, since }, { kind: "Acknowledged" });
      }
      case "CheckForEvent":
        return this.#answer(here, nothingFor(instruction.collected === true));
      case "RunSubProtocol":
        return this.#answer(here, { kind: "SubProtocol", result: undefined });
      case "AwaitEvent":
      case "AwaitThreshold":
        return this.#await(here, instruction);
      case "AwaitBranch":
        return this.#offer(here, instruction);
      case "WriteToLedger":
        if (!this.#world.passes(instruction)) return [];
        return this.#answer(barred(here, instruction), { kind: "Written", payload: undefined });
      case "AwaitAbort":
      case "Fork":
      case "EndOfBlock":
      case "Return":
      case "Abort":
        return [];
    }
  }

  #await(here: Single, wait: EventsWait): readonly LocalState[] {
    const answer: InstructionResult =
      wait.kind === "AwaitThreshold" ? { kind: "CollectedEvents", events: [] } : something;
    switch (this.#world.awaited(wait)) {
      case "met":
      case "short":
        return this.#answer(here, answer);
      case "late": {
        const deadline = Math.max((here.cameAt ?? here.since) + wait.within, dateOf(here));
        return this.#answer({ ...here, since: Math.max(here.since, deadline) }, answer);
      }
      case "missing":
        return this.#world.passes(wait) ? this.#answer(barred(here, wait), answer) : [];
    }
  }

  #offer(
    here: Single,
    offer: Extract<AwaitInstruction, { readonly kind: "AwaitBranch" }>,
  ): readonly LocalState[] {
    const open = this.#world.branches(offer);
    const ways = this.#world.passes(offer)
      ? [...new Set(offer.alternatives.map(({ branch }) => branch))]
      : open;
    return ways.map((branch) => {
      const from = open.includes(branch) ? here : barred(here, offer);
      return this.#after(from, { kind: "Chosen", branch });
    });
  }

  #answer(here: Single, result: InstructionResult): readonly LocalState[] {
    return [this.#after(here, result)];
  }

  #after({ step, since, passed }: Single, result: InstructionResult): LocalState {
    this.#left -= 1;
    return localState(proceed(step.state, result), since, passed);
  }
}

/** The role has written what it comes to, at this epoch: the states after it. */
export function written(
  states: readonly LocalState[],
  isIt: (instruction: WriteInstruction, since: number) => boolean,
  epoch: number,
): readonly LocalState[] {
  const all: LocalState[] = [];
  for (const here of states) {
    if (here.kind === "forked") {
      all.push(...writtenInBlocks(here, isIt, epoch));
      continue;
    }
    const { step, since, passed } = here;
    const { instruction, state } = step;
    if (instruction.kind !== "WriteToLedger" || !isIt(instruction, since)) continue;
    const next = localState(proceed(state, { kind: "Written", payload: undefined }), epoch, passed);
    const after = next.step.instruction;
    const isOwn = after.kind === "AwaitThreshold" && after.wanted.label === instruction.label;
    all.push(isOwn && next.kind === "single" ? { cameAt: since, ...next } : next);
  }
  return all;
}

function writtenInBlocks(
  here: Forked,
  isIt: Parameters<typeof written>[1],
  epoch: number,
): readonly LocalState[] {
  return here.blocks.flatMap((block, index) => {
    const after = written(block, isIt, epoch);
    if (after.length === 0) return [];
    const first = after.find((each) => each.passed !== undefined)?.passed ?? here.passed;
    const isFree = after.some((each) => each.passed === undefined);
    const blocks = here.blocks.with(index, after);
    return [{ ...here, ...(!isFree && first && { passed: first }), blocks }];
  });
}

/** The states after the role has left a segment: its script, or its parallel block, continues in another session. */
export function continued(states: readonly LocalState[], stream: Stream): readonly LocalState[] {
  return states.flatMap((here): readonly LocalState[] => {
    const { state } = here.step;
    if (isEntry(state.frames, stream))
      return [localState({ state, instruction: { kind: "EndOfBlock" } }, here.since)];
    if (here.kind === "single") return [];
    return here.blocks.flatMap((block, index) => {
      const after = continued(block, stream);
      return after.length === 0 ? [] : [{ ...here, blocks: here.blocks.with(index, after) }];
    });
  });
}

function raceAt({ step: { instruction } }: Forked): RaceRun | undefined {
  return instruction.kind === "Fork" ? instruction.race : undefined;
}

function partIn({ blocks }: Forked, { node }: RaceRun, block: string): Forked["blocks"] {
  return blocks.filter((_, at) => Object.keys(node.blocks)[at] === block);
}

/** Where the role can stand in one block, in this run of its race. */
export function statesInBlock(
  states: readonly LocalState[],
  at: { readonly race: string; readonly block: string; readonly iteration: number },
): readonly LocalState[] {
  return states.flatMap((here) => {
    if (here.kind === "single") return [];
    const race = raceAt(here);
    const own =
      race?.node.label === at.race && race.wanted.iteration === at.iteration
        ? partIn(here, race, at.block).flat()
        : [];
    return [...own, ...statesInBlock(here.blocks.flat(), at)];
  });
}

interface Joining {
  readonly states: readonly InterpreterState[];
  readonly since: number;
  readonly passed?: Passed;
}

function joinedWith(way: Joining, end: Single): Joining {
  const passed = way.passed ?? end.passed;
  return {
    states: [...way.states, end.step.state],
    since: Math.max(way.since, end.since),
    ...(passed && { passed }),
  };
}

/** The date of the current step, if it has one that follows from the params alone. */
function dateOf({ step: { state } }: Single): number {
  const node = nodeOf(state.frames);
  return node !== undefined && "until" in node ? certainDate(node.until, state) : 0;
}

/** The first obstacle is the one to tell of. */
function barred(here: Single, by: Passed): Single {
  return { ...here, passed: here.passed ?? by };
}

const something: InstructionResult = {
  kind: "Event",
  event: { author: "", payload: undefined, hash: "" },
};

function nothingFor(isCollected: boolean): InstructionResult {
  return isCollected
    ? { kind: "CollectedEvents", events: [] }
    : { kind: "Event", event: undefined };
}

/** States, each once: the earliest of those that differ in nothing but their epoch. */
class DistinctStates {
  readonly #places: AtInstruction[] = [];

  /** Whether there was none like it, or a later one. */
  add(here: LocalState): boolean {
    const frame = here.step.state.frames.at(-1);
    const { kind } = here.step.instruction;
    const place = this.#places.find(
      (each) =>
        each.kind === kind &&
        each.frame?.body === frame?.body &&
        each.frame?.index === frame?.index,
    );
    if (place === undefined) {
      this.#places.push({ frame, kind, first: here, byKey: undefined });
      return true;
    }
    place.byKey ??= new Map([[keyOf(place.first), place.first]]);
    const key = keyOf(here);
    const known = place.byKey.get(key);
    if (known !== undefined && known.since <= here.since) return false;
    place.byKey.set(key, here);
    return true;
  }

  all(): readonly LocalState[] {
    const all: LocalState[] = [];
    for (const { first, byKey } of this.#places) {
      if (byKey === undefined) all.push(first);
      else all.push(...byKey.values());
    }
    return all;
  }
}

/** The states at one instruction of the script. Mostly there is one, which needs no key. */
interface AtInstruction {
  readonly frame: StackFrame | undefined;
  readonly kind: Instruction["kind"];
  readonly first: LocalState;
  byKey: Map<string, LocalState> | undefined;
}

// A list of nodes has no name; two branches with lists of one length must not be mistaken.
const names = new WeakMap<ScriptBody, number>();
let named = 0;

function nameOf(body: ScriptBody): number {
  const name = names.get(body) ?? (named += 1);
  names.set(body, name);
  return name;
}

function keyOf({ step: { state, instruction }, ...here }: LocalState): string {
  const frames = state.frames.map(({ body, index }) => `${nameOf(body)}:${index}`);
  const performed = Object.entries(state.performed).map(([label, count]) => `${label}:${count}`);
  const blocks =
    here.kind === "forked"
      ? here.blocks.map((block) => `[${block.map(keyOf).sort().join(" ")}]`)
      : [];
  const { step = "", turns = [] } = state.latest ?? {};
  return [
    ...frames,
    step,
    ...turns.map(({ turn }) => turn),
    instruction.kind,
    instruction.kind === "Compute" && instruction.names !== undefined,
    state.selected?.writer,
    state.selected?.receivers,
    state.sent,
    ...performed.sort(),
    ...blocks,
    here.passed === undefined ? "" : "barred",
    here.kind === "single" ? here.cameAt : undefined,
  ].join(" ");
}
