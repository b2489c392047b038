/**
 * The model checker's breadth-first search of all reachable states, which finds shortest
 * counterexamples first. Each device (a player) is an automaton, whose moves have conditions on the
 * slots (event names) that the devices have written.
 */
import { Automaton } from "./automaton.ts";
import type { Move } from "./automaton.ts";
import { DeadSlots } from "./dead-slots.ts";
import { isHistory } from "./history.ts";
import { PartialOrderReduction } from "./precedence.ts";
import { heldSlot } from "./move-runner.ts";
import { Symmetry } from "./symmetry.ts";
import { Traits } from "./traits.ts";
import type { ModelSetting } from "./model-setting.ts";

/** Switches for the state-space reductions. All are on by default. */
export interface Reductions {
  /**
   * Skips modelling delivery: waits read the global ledger directly. If false, each delivery is a
   * separate step.
   */
  readonly view?: boolean;
  /** A read, a computation and a write are fused into one step. */
  readonly steps?: boolean;
  /** Partial-order reduction: a device whose moves are independent of all others moves first. */
  readonly order?: boolean;
  /** Symmetry reduction: the members of a family are interchangeable. */
  readonly symmetry?: boolean;
  /**
   * Dead-data reduction: written events that no device can still test are removed from the state.
   */
  readonly dead?: boolean;
}

export interface SearchOptions {
  /** The maximum number of devices that crash. */
  readonly faults: number;
  /** The maximum number of states to explore. */
  readonly limit: number;
  readonly reductions: Reductions;
  /** If true, states record each device's writes and reads, for the check of `undo`. */
  readonly hasHistory?: boolean;
  /** Called for each state that is explored. */
  readonly onState?: (() => void) | undefined;
}

/**
 * The properties that the model checker verifies, with their statements. A role is in doubt while
 * it cannot tell whether to keep or undo its side effects.
 */
export const claims = Object.freeze({
  stuck: "every device ends",
  differ: "all returned results are equal",
  holders: "a lock has at most one holder",
  atomic: "all roles keep their steps or all undo them",
  final: "no role undoes a step that a commit point makes final",
  doubt: "a role stays in doubt only if a required role has crashed",
});

export type Claim = keyof typeof claims;

/** The state of each device, in the order of the players. */
export type GlobalState = readonly number[];

/** One move of one device, with the resulting global state. */
export interface Transition {
  readonly player: number;
  readonly move: Move;
  readonly world: GlobalState;
}

/** A move in a counterexample, with the symmetry reduction's renaming undone. */
export interface RunStep extends Transition {
  /**
   * The name that each position's device has throughout the run. Symmetry reduction permutes the
   * positions between steps.
   */
  readonly names: readonly string[];
}

/** A violated property, with the run that leads to the violation. */
export interface Found {
  readonly property: Claim;
  readonly path: readonly RunStep[];
}

export class StateSearch {
  readonly automaton: Automaton;
  readonly names: readonly string[];
  /**
   * The distinct outcomes of runs, each listing how every device ended and the number of different
   * results.
   */
  readonly outcomes = new Set<string>();
  /** The branches that were taken in at least one run. */
  readonly branches = new Set<string>();
  /** The states in which all devices have ended. */
  readonly ends: GlobalState[] = [];
  readonly #options: SearchOptions;
  readonly #traits: Traits;
  readonly #partialOrder: PartialOrderReduction;
  readonly #symmetry: Symmetry | undefined;
  readonly #dead: DeadSlots | undefined;
  readonly #states: GlobalState[] = [];
  readonly #parents: number[] = [];
  readonly #ids = new Map<string, number>();
  readonly #violations = new Map<Claim, number>();
  readonly #roles: readonly string[];

  constructor(setting: ModelSetting, options: SearchOptions) {
    const { reductions, faults, hasHistory = false } = options;
    this.#options = options;
    this.automaton = new Automaton(setting, {
      isFused: reductions.steps !== false,
      isLazy: reductions.view !== false,
      canCrash: faults > 0,
      isMinimal: reductions.dead !== false,
      hasHistory,
    });
    this.names = setting.players.map(({ name }) => name);
    this.#roles = setting.players.map(({ script }) => script.role);
    this.#traits = new Traits(this.automaton, this.names);
    this.#partialOrder = new PartialOrderReduction(this.automaton, this.#traits, setting.timeouts);
    this.#symmetry =
      reductions.symmetry === false ? undefined : new Symmetry(setting, this.automaton);
    const isKept = (slot: string): boolean =>
      slot.startsWith(heldSlot("")) || (hasHistory && isHistory(slot));
    this.#dead =
      reductions.dead === false ? undefined : new DeadSlots(this.automaton, this.names, isKept);
    this.#add(
      setting.players.map((player) => this.automaton.first(player)),
      -1,
    );
  }

  get size(): number {
    return this.#states.length;
  }

  /**
   * Explores every state, or stops once all `sought` properties are violated.
   * @returns false if the search stopped at the state limit
   */
  run(sought?: readonly Claim[]): boolean {
    for (let at = 0; at < this.#states.length; at += 1) {
      if (this.#states.length > this.#options.limit) return false;
      if (sought?.every((property) => this.#violations.has(property)) === true) return true;
      this.#options.onState?.();
      const world = this.#states[at] ?? [];
      const steps = this.#next(world);
      this.#checkProperties(world, at, steps);
      for (const { world: next, move } of steps) {
        if (move.branch !== undefined) this.branches.add(move.branch);
        this.#add(next, at);
      }
    }
    return true;
  }

  /** Returns the shortest counterexample found for each violated property. */
  found(): readonly Found[] {
    return [...this.#violations].map(([property, at]) => ({ property, path: this.#pathTo(at) }));
  }

  #add(world: GlobalState, parent: number): void {
    const canonical = this.#canonical(world).world;
    const key = keyOf(canonical);
    if (this.#ids.has(key)) return;
    this.#ids.set(key, this.#states.length);
    this.#states.push(canonical);
    this.#parents.push(parent);
  }

  /**
   * Returns the transitions from a global state. If one device's moves are independent of the
   * others', it returns only those. A `late` move, a last-resort timeout, is included only if no
   * ordinary move is enabled.
   */
  #next(world: GlobalState): readonly Transition[] {
    const crashed = world.filter((id) => this.automaton.stateOf(id).ending?.kind === "crashed");
    const canCrash = crashed.length < this.#options.faults;
    const all = world.map((id, player) => this.#enabled(world, id, player, canCrash));
    const isOrdinary = (taken: Transition): boolean => taken.move.kind === "step";
    if (this.#options.reductions.order !== false) {
      const independent = all.find((steps, player) => {
        const id = world[player] ?? 0;
        const moves = this.automaton.movesOf(id, this.names[player] ?? "");
        return steps.some(isOrdinary) && this.#partialOrder.isSettled(moves, world, id);
      });
      if (independent !== undefined) return independent.filter(({ move }) => move.kind !== "late");
    }
    const steps = all.flat();
    return steps.some(isOrdinary) ? steps.filter(({ move }) => move.kind !== "late") : steps;
  }

  #enabled(
    world: GlobalState,
    id: number,
    player: number,
    canCrash: boolean,
  ): readonly Transition[] {
    return this.automaton
      .movesOf(id, this.names[player] ?? "")
      .filter(({ kind }) => canCrash || kind !== "crash")
      .filter(({ when }) => when.every((condition) => this.#traits.holds(condition, world)))
      .map((move) => ({ player, move, world: world.with(player, move.to) }));
  }

  /**
   * Checks one state for differing results, a lock with two holders and a deadlock, and records its
   * outcome if no device can move.
   */
  #checkProperties(world: GlobalState, at: number, steps: readonly Transition[]): void {
    const states = world.map((id) => this.automaton.stateOf(id));
    const results = states.flatMap(({ ending }) =>
      (ending?.results ?? []).map((result) => JSON.stringify([result])),
    );
    const different = new Set(results).size;
    if (different > 1) this.#violate("differ", at);
    const holderSlots = states.flatMap(({ written }) =>
      written.filter((slot) => slot.startsWith(heldSlot("")) && slot.includes(" by ")),
    );
    const locks = new Set([...new Set(holderSlots)].map((slot) => slot.replace(/ by .*$/, "")));
    if (locks.size < new Set(holderSlots).size) this.#violate("holders", at);
    if (steps.some(({ move }) => move.kind !== "crash")) return;
    if (states.some(({ ending }) => ending === undefined)) this.#violate("stuck", at);
    else this.ends.push(world);
    const ends = states.map(
      ({ ending }, player) => `${this.#roles[player]} ${ending?.kind ?? "stuck"}`,
    );
    this.outcomes.add(`${ends.toSorted().join(", ")}; ${different} results`);
  }

  #violate(property: Claim, at: number): void {
    if (!this.#violations.has(property)) this.#violations.set(property, at);
  }

  /**
   * Applies the dead-data and symmetry reductions. `from` has each position's index before the
   * permutation.
   */
  #canonical(whole: GlobalState) {
    const world = this.#dead?.removeFrom(whole) ?? whole;
    return this.#symmetry?.canonical(world) ?? { world, from: world.map((_, index) => index) };
  }

  /** Rebuilds the path from the initial state to the state with this index. */
  #pathTo(at: number): readonly RunStep[] {
    const ids: number[] = [];
    for (let id = at; id >= 0; id = this.#parents[id] ?? -1) ids.unshift(id);
    let { names } = this;
    return ids.slice(1).map((id, index) => {
      for (const taken of this.#next(this.#states[ids[index] ?? -1] ?? [])) {
        const { world, from } = this.#canonical(taken.world);
        if (this.#ids.get(keyOf(world)) !== id) continue;
        const step = { ...taken, names };
        names = from.map((source) => step.names[source] ?? "");
        return step;
      }
      throw new RangeError("no transition leads to a state of the trace");
    });
  }
}

/**
 * Packs a global state into a string with one code point for each device. It skips the surrogate
 * range, in which two ids could merge.
 */
function keyOf(world: GlobalState): string {
  return String.fromCodePoint(...world.map((id) => (id < 0xd800 ? id : id + 0x800)));
}
