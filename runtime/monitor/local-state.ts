/**
 * Computes the interpreter states that a peer's role can be in, given the events that it has
 * written and seen. The monitor cannot see the peer's decisions, so it tracks a set of states, as
 * for a nondeterministic automaton: `reachableStates` follows all steps that write nothing, and
 * `statesAfterWrite` consumes one event.
 *
 * The search runs the interpreter itself, so the monitor and the runtime cannot disagree about a
 * script. It answers the interpreter with placeholders instead of real data, tries every branch of
 * a decision, and tracks time separately in `since`.
 *
 * A fork here is a set of parallel blocks, and a race is a fork in which one role, the arbiter,
 * records the winning block. A relaxed search, which diagnoses a violation, may skip waits and
 * writes that would block the role: `passes` permits a skip, and `passed` records it.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { ScriptBody, Stream } from "../../dsl/projection/script.ts";
import { blocksOf } from "../event/race.ts";
import { dateWithoutValues } from "../interpreter/dates.ts";
import type { ComputedDate } from "../interpreter/dates.ts";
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

export type LocalState = SequentialState | Forked;

/** A role's state in one sequence of steps, as opposed to a fork. */
interface SequentialState {
  readonly kind: "single";
  /** The interpreter's state, and the instruction that it has paused at. */
  readonly step: Step;
  /** The earliest epoch at which the role can have reached this state. */
  readonly since: number;
  /**
   * Set only at the wait of a `collect` to which the role has just contributed: the earliest epoch
   * at which it can have reached the collect, before its write. The deadline counts from this
   * epoch, not from `since`.
   */
  readonly cameAt?: number;
  /**
   * The first instruction that a relaxed search of the peer's possible states skipped, although its
   * role could not have passed it.
   */
  readonly passed?: SkippedInstruction;
}

/**
 * A role's state inside a fork. `step` is paused at the fork, and the other fields are as in
 * {@link SequentialState}. The blocks share no label, so each has its own set of states in
 * `blocks`.
 */
interface Forked {
  readonly kind: "forked";
  readonly step: Step;
  readonly since: number;
  readonly passed?: SkippedInstruction;
  readonly blocks: readonly (readonly LocalState[])[];
}

type AwaitInstruction = Extract<
  Instruction,
  { readonly kind: "AwaitEvent" | "AwaitThreshold" | "AwaitBranch" }
>;

export type WriteInstruction = Extract<Instruction, { readonly kind: "WriteToLedger" }>;

/**
 * A wait or write that blocks a role, and that the search may skip when it diagnoses a violation.
 */
export type SkippedInstruction = AwaitInstruction | WriteInstruction;

/** Tells the state search which outcomes of waits, choices and races were possible for the role. */
export interface WaitOracle {
  /** Returns the branches of a choice that the monitored role can have taken, possibly none. */
  readonly branches: (
    offer: Extract<Instruction, { readonly kind: "AwaitBranch" }>,
  ) => readonly string[];
  /**
   * How the wait can have ended: `"met"` with enough events, `"short"` early because enough can no
   * longer arrive, `"late"` only at its deadline, or `"missing"` not at all.
   */
  readonly awaited: (wait: EventsWait) => "met" | "short" | "late" | "missing";
  /**
   * Returns the blocks of a race that the role may have seen recorded as the winner. Empty if it
   * has seen no such record.
   */
  readonly winners: (race: RaceRun) => readonly string[];
  /**
   * Narrows the devices that can be selected in this state as a step's writer (`only`) or receiver
   * (`toOnly`), out of the `members` that play the role. If absent, the search tries all members.
   */
  readonly selected?: (state: InterpreterState, members: readonly string[]) => readonly string[];
  /** @internal Whether the role may have continued before this date, because it computed another. */
  readonly waives?: (date: ComputedDate) => boolean;
  /**
   * Whether the search may skip a wait or write that blocks the role. Used only to diagnose a
   * violation.
   */
  readonly passes: (instruction: SkippedInstruction) => boolean;
}

/** The result of a search: the states that a role can reach without writing an event. */
export interface Reached {
  readonly states: readonly LocalState[];
  /** Whether the search hit its limit, so that `states` is incomplete. */
  readonly isCut: boolean;
}

/** The maximum number of interpreter steps in one search. */
const MAX_STEPS = 2000;

/**
 * Wraps an interpreter step as a search state. At a fork, each block starts at its own first step.
 */
export function localState(step: Step, since: number, passed?: SkippedInstruction): LocalState {
  const more = passed && { passed };
  if (step.instruction.kind !== "Fork") return { kind: "single", step, since, ...more };
  const blocks = step.instruction.blocks.map((block) => [localState(block, since, passed)]);
  return { kind: "forked", step, since, ...more, blocks };
}

/**
 * Returns the states that a role can reach without writing an event, including the starting states.
 * @param maxSteps the number of interpreter steps after which the search is cut short
 */
export function reachableStates(
  from: readonly LocalState[],
  oracle: WaitOracle,
  maxSteps = MAX_STEPS,
): Reached {
  const search = new Search(oracle, maxSteps);
  return { states: search.reach(from), isCut: search.isCut };
}

/** One depth-first search over interpreter states, with a budget of steps. */
class Search {
  readonly #oracle: WaitOracle;
  #stepsLeft: number;

  constructor(oracle: WaitOracle, maxSteps: number) {
    this.#oracle = oracle;
    this.#stepsLeft = maxSteps;
  }

  get isCut(): boolean {
    return this.#stepsLeft < 0;
  }

  reach(from: readonly LocalState[]): readonly LocalState[] {
    const found = new DistinctStates();
    const open = [...from];
    for (let at = open.pop(); at !== undefined && this.#stepsLeft >= 0; at = open.pop()) {
      const here = at.kind === "forked" ? this.#expandBlocks(at) : at;
      if (!found.add(here)) continue;
      open.push(...(here.kind === "forked" ? this.#afterFork(here) : this.#successors(here)));
    }
    return found.all();
  }

  #expandBlocks(here: Forked): Forked {
    return { ...here, blocks: here.blocks.map((block) => this.reach(block)) };
  }

  /**
   * Returns the states after a fork. To leave a race, a role needs the arbiter's record, and must
   * have finished its own part of the winning block.
   */
  #afterFork(here: Forked): readonly LocalState[] {
    const race = raceAt(here);
    if (race === undefined) return this.#joinBlocks(here);
    // The wait for the record of the race's winner, which the search may skip when it diagnoses a
    // violation.
    const wait = { kind: "AwaitEvent", wanted: race.wanted, within: 0 } as const;
    const seenWinners = this.#oracle.winners(race);
    const skipsArbiterRecord = seenWinners.length === 0 && this.#oracle.passes(wait);
    const from = skipsArbiterRecord ? { ...here, passed: here.passed ?? wait } : here;
    return (skipsArbiterRecord ? blocksOf(race.node.label) : seenWinners).flatMap((winner) =>
      this.#joinBlocks({ ...from, blocks: partIn(here, race, winner) }, winner),
    );
  }

  /**
   * Returns the role's states after a set of parallel blocks, for each combination of the blocks'
   * end states.
   */
  #joinBlocks({ step, since, passed, blocks }: Forked, winner?: string): readonly LocalState[] {
    let paths: readonly JoinedBlocks[] = [{ states: [], since, ...(passed && { passed }) }];
    for (const block of blocks) {
      const ends = block.flatMap((end) =>
        end.kind === "single" && end.step.instruction.kind === "EndOfBlock" ? [end] : [],
      );
      paths = paths.flatMap((path) => ends.map((end) => joinedWith(path, end)));
      this.#stepsLeft -= paths.length;
      if (this.#stepsLeft < 0) return [];
    }
    return paths.flatMap(({ states, ...path }) =>
      this.#onlySuccessor(
        { kind: "single", step, ...path },
        { kind: "Joined", blocks: states, ...present({ winner }) },
      ),
    );
  }

  /**
   * Returns the states after one instruction, for each result that it can have had. A write has
   * none, unless a relaxed search skips it.
   */
  #successors(here: SequentialState): readonly LocalState[] {
    const { instruction, state } = here.step;
    switch (instruction.kind) {
      case "Compute": {
        const node = nodeOf(state.frames);
        const branches = node?.instruction === "Branch" ? Object.keys(node.branches) : [undefined];
        const { names: members } = instruction;
        // Try every value that affects control flow: each device that the function may select, or
        // each branch that it may decide on.
        const values = members ? (this.#oracle.selected?.(state, members) ?? members) : branches;
        const paths = values.map((value) => this.#after(here, { kind: "Computed", value }));
        // The step may also have ended without this role's event, and the role then continues
        // without writing.
        const isOptional = instruction.open !== undefined;
        return isOptional ? [...paths, ...this.#onlySuccessor(here, { kind: "Overtaken" })] : paths;
      }
      case "GetLedgerState": {
        const snapshot = { epoch: 0, nonce: 0, heads: [] };
        return this.#onlySuccessor(here, { kind: "LedgerState", state: snapshot });
      }
      case "GetCurrentEpoch":
        return this.#onlySuccessor(here, { kind: "CurrentEpoch", epoch: 0 });
      case "WaitEpochs": {
        const since = Math.max(here.since + instruction.epochs, this.#untilEpoch(here));
        return this.#onlySuccessor({ ...here, since }, { kind: "Acknowledged" });
      }
      case "CheckForEvent":
        return this.#onlySuccessor(here, emptyResult(instruction.collected === true));
      case "RunSubProtocol":
        return this.#onlySuccessor(here, { kind: "SubProtocol", result: undefined });
      case "AwaitEvent":
      case "AwaitThreshold":
        return this.#await(here, instruction);
      case "AwaitBranch":
        return this.#afterChoice(here, instruction);
      case "WriteToLedger":
        if (!this.#oracle.passes(instruction)) return [];
        return this.#onlySuccessor(withSkipped(here, instruction), {
          kind: "Written",
          payload: undefined,
        });
      case "AwaitAbort":
      case "Fork":
      case "EndOfBlock":
      case "Return":
      case "Abort":
        return [];
    }
  }

  /**
   * Returns the state after a wait for events, or none if the wait cannot have ended. A wait that
   * timed out advances `since` to its deadline.
   */
  #await(here: SequentialState, wait: EventsWait): readonly LocalState[] {
    const answer: InstructionResult =
      wait.kind === "AwaitThreshold" ? { kind: "CollectedEvents", events: [] } : placeholderEvent;
    switch (this.#oracle.awaited(wait)) {
      case "met":
      case "short":
        return this.#onlySuccessor(here, answer);
      case "late": {
        const deadline = Math.max(
          (here.cameAt ?? here.since) + wait.within,
          this.#untilEpoch(here),
        );
        return this.#onlySuccessor({ ...here, since: Math.max(here.since, deadline) }, answer);
      }
      case "missing":
        return this.#oracle.passes(wait)
          ? this.#onlySuccessor(withSkipped(here, wait), answer)
          : [];
    }
  }

  /**
   * Returns the states after another role's choice, one for each branch that this role can have
   * seen.
   */
  #afterChoice(
    here: SequentialState,
    offer: Extract<AwaitInstruction, { readonly kind: "AwaitBranch" }>,
  ): readonly LocalState[] {
    const open = this.#oracle.branches(offer);
    const paths = this.#oracle.passes(offer)
      ? [...new Set(offer.alternatives.map(({ branch }) => branch))]
      : open;
    return paths.map((branch) => {
      const from = open.includes(branch) ? here : withSkipped(here, offer);
      return this.#after(from, { kind: "Chosen", branch });
    });
  }

  /**
   * Returns the epoch that the current step waits for (its `until`), if that follows from the params
   * alone, and otherwise 0.
   */
  #untilEpoch({ step: { state } }: SequentialState): number {
    const node = nodeOf(state.frames);
    const date = node && "until" in node ? dateWithoutValues(node.until, state) : undefined;
    return date === undefined || this.#oracle.waives?.(date) === true ? 0 : date.epoch;
  }

  #onlySuccessor(here: SequentialState, result: InstructionResult): readonly LocalState[] {
    return [this.#after(here, result)];
  }

  #after({ step, since, passed }: SequentialState, result: InstructionResult): LocalState {
    this.#stepsLeft -= 1;
    return localState(proceed(step.state, result), since, passed);
  }
}

/**
 * Returns the states after the role has written an event dated `epoch`. States whose next
 * instruction is not a write that `matchesEvent` accepts are dropped, so an empty result means that
 * the role could not write the event.
 */
export function statesAfterWrite(
  states: readonly LocalState[],
  matchesEvent: (instruction: WriteInstruction, since: number) => boolean,
  epoch: number,
): readonly LocalState[] {
  const all: LocalState[] = [];
  for (const here of states) {
    if (here.kind === "forked") {
      all.push(...statesAfterWriteInFork(here, matchesEvent, epoch));
      continue;
    }
    const { step, since, passed } = here;
    const { instruction, state } = step;
    if (instruction.kind !== "WriteToLedger" || !matchesEvent(instruction, since)) continue;
    const next = localState(proceed(state, { kind: "Written", payload: undefined }), epoch, passed);
    const after = next.step.instruction;
    const awaitsOwnCollect =
      after.kind === "AwaitThreshold" && after.wanted.label === instruction.label;
    all.push(awaitsOwnCollect && next.kind === "single" ? { cameAt: since, ...next } : next);
  }
  return all;
}

/**
 * Applies {@link statesAfterWrite} to each block of a fork. The fork inherits a block's skipped
 * instruction only if all of that block's states have skipped one.
 */
function statesAfterWriteInFork(
  here: Forked,
  matchesEvent: Parameters<typeof statesAfterWrite>[1],
  epoch: number,
): readonly LocalState[] {
  return here.blocks.flatMap((block, index) => {
    const after = statesAfterWrite(block, matchesEvent, epoch);
    if (after.length === 0) return [];
    const first = after.find((each) => each.passed !== undefined)?.passed ?? here.passed;
    const hasPathWithoutSkip = after.some((each) => each.passed === undefined);
    const blocks = here.blocks.with(index, after);
    return [{ ...here, ...(!hasPathWithoutSkip && first && { passed: first }), blocks }];
  });
}

/**
 * Returns the states after the role has left a segment, one of the consecutive sessions in which an
 * unbounded loop (`stream`) runs. The role can leave only between two iterations. Its script, or
 * its parallel block, counts as ended here, and continues in the next session.
 */
export function statesAfterSegment(
  states: readonly LocalState[],
  stream: Stream,
): readonly LocalState[] {
  return states.flatMap((here): readonly LocalState[] => {
    const { state } = here.step;
    if (isEntry(state.frames, stream))
      return [localState({ state, instruction: { kind: "EndOfBlock" } }, here.since)];
    if (here.kind === "single") return [];
    return here.blocks.flatMap((block, index) => {
      const after = statesAfterSegment(block, stream);
      return after.length === 0 ? [] : [{ ...here, blocks: here.blocks.with(index, after) }];
    });
  });
}

function raceAt({ step: { instruction } }: Forked): RaceRun | undefined {
  return instruction.kind === "Fork" ? instruction.race : undefined;
}

/**
 * Returns the role's states in the named block of a race; empty if it has no part in that block.
 */
function partIn({ blocks }: Forked, { node }: RaceRun, block: string): Forked["blocks"] {
  return blocks.filter((_, at) => Object.keys(node.blocks)[at] === block);
}

/** Returns the role's possible states within one block of one run of a race. */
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

/** One combination of the end states of a fork's blocks, with the latest `since` among them. */
interface JoinedBlocks {
  readonly states: readonly InterpreterState[];
  readonly since: number;
  readonly passed?: SkippedInstruction;
}

function joinedWith(path: JoinedBlocks, end: SequentialState): JoinedBlocks {
  const passed = path.passed ?? end.passed;
  return {
    states: [...path.states, end.step.state],
    since: Math.max(path.since, end.since),
    ...(passed && { passed }),
  };
}

/**
 * Marks a state as reached by skipping an instruction. Only the first skipped one is kept, for the
 * diagnosis.
 */
function withSkipped(here: SequentialState, by: SkippedInstruction): SequentialState {
  return { ...here, passed: here.passed ?? by };
}

/**
 * The result that the search gives a wait. It needs no content, since the search tries every
 * outcome of a computation.
 */
const placeholderEvent: InstructionResult = {
  kind: "Event",
  event: { author: "", payload: undefined, hash: "" },
};

function emptyResult(isCollected: boolean): InstructionResult {
  return isCollected
    ? { kind: "CollectedEvents", events: [] }
    : { kind: "Event", event: undefined };
}

/**
 * A set of the interpreter states that a peer's role may be in. Of states that differ only in their
 * epoch, it keeps the earliest.
 */
class DistinctStates {
  readonly #places: AtInstruction[] = [];

  /**
   * Adds an interpreter state, and returns whether it is new or has an earlier epoch than the
   * equivalent one.
   */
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
    place.byKey ??= new Map([[stateKey(place.first), place.first]]);
    const key = stateKey(here);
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

/**
 * The interpreter states that a peer can be in at one instruction of its script. Usually there is
 * one, for which no deduplication key is computed.
 */
interface AtInstruction {
  readonly frame: StackFrame | undefined;
  readonly kind: Instruction["kind"];
  readonly first: LocalState;
  byKey: Map<string, LocalState> | undefined;
}

// Numbers each list of nodes by identity, so that state keys distinguish two branches of the same
// length.
const bodyIds = new WeakMap<ScriptBody, number>();
let lastBodyId = 0;

function bodyId(body: ScriptBody): number {
  const name = bodyIds.get(body) ?? (lastBodyId += 1);
  bodyIds.set(body, name);
  return name;
}

/**
 * Returns a string that is equal for role states that the monitor's search treats as the same. It
 * leaves out their time, `since`.
 */
function stateKey({ step: { state, instruction }, ...here }: LocalState): string {
  const frames = state.frames.map(({ body, index }) => `${bodyId(body)}:${index}`);
  const performed = Object.entries(state.performed).map(([label, count]) => `${label}:${count}`);
  const blocks =
    here.kind === "forked"
      ? here.blocks.map((block) => `[${block.map(stateKey).sort().join(" ")}]`)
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
