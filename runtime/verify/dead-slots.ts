/**
 * A state-space reduction of the model checker. A device's state lists the events that it has
 * written, each as a slot name. This removes the slots that no device can still test, so that
 * states which differ only in their past merge. A device's future tests are found by exploring its
 * automaton with every condition assumed true.
 */
import type { Automaton } from "./automaton.ts";

/** The id of each device's automaton state. */
type GlobalState = readonly number[];

/** A set of slots (event names), one bit for each. */
type Slots = bigint;

/**
 * The set of all slots (event names). It is the safe answer to which ones a device can still test,
 * if its automaton is too large to explore, as for a role that cannot count its iterations.
 */
const ALL: Slots = -1n;
const MAX_MOVES = 50_000;
const MAX_DEPTH = 400;

export class DeadSlots {
  readonly #automaton: Automaton;
  readonly #names: readonly string[];
  readonly #isKept: (slot: string) => boolean;
  readonly #bits = new Map<string, Slots>();
  /** The slots (event names) whose presence a device can still test, by player and device state. */
  readonly #testable: Map<number, Slots>[];
  readonly #removable = new Map<number, Slots>();
  /** Caches `#without`: the resulting state id, by state id and removed slots. */
  readonly #stripped = new Map<number, Map<Slots, number>>();
  #exploredMoves = 0;

  /**
   * Starts with empty caches of the slots (event names) that each device can still test.
   * @param isKept returns true for a slot that a checked property reads
   */
  constructor(automaton: Automaton, names: readonly string[], isKept: (slot: string) => boolean) {
    this.#automaton = automaton;
    this.#names = names;
    this.#isKept = isKept;
    this.#testable = names.map(() => new Map<number, Slots>());
  }

  /**
   * Returns the global state without its dead slots: the written events that no device can still
   * test.
   */
  removeFrom(world: GlobalState): GlobalState {
    const live = world.reduce((slots, id, player) => slots | this.#testableFrom(player, id, 0), 0n);
    return world.map((id) => this.#without(id, ~live));
  }

  /** The slots (event names) that are tested by any move that can follow the device state `id`. */
  #testableFrom(player: number, id: number, depth: number): Slots {
    const known = this.#testable[player]?.get(id);
    if (known !== undefined) return known;
    // Explore the state without the slots (event names) that it has written. That tests at least
    // the same slots, and is shared by more states.
    const bare = this.#without(id, ALL);
    const slots =
      bare === id ? this.#explore(player, id, depth) : this.#testableFrom(player, bare, depth);
    this.#testable[player]?.set(id, slots);
    return slots;
  }

  #explore(player: number, id: number, depth: number): Slots {
    if (this.#automaton.stateOf(id).place === undefined) return 0n;
    if (this.#exploredMoves > MAX_MOVES || depth > MAX_DEPTH) return ALL;
    const moves = this.#automaton.movesOf(id, this.#names[player] ?? "");
    this.#exploredMoves += moves.length;
    let tested = 0n;
    for (const { when, to } of moves) {
      tested |= this.#setOf(when.flatMap(({ slots, without = [] }) => [...slots, ...without]));
      tested |= this.#testableFrom(player, to, depth + 1);
      if (tested === ALL) break;
    }
    return tested;
  }

  /**
   * Returns the id of the device state `id` without the given slots (names of written events),
   * except those that a checked property reads.
   */
  #without(id: number, slots: Slots): number {
    const dead = this.#removableIn(id) & slots;
    if (dead === 0n) return id;
    const known = this.#stripped.get(id) ?? new Map<Slots, number>();
    this.#stripped.set(id, known);
    const before = known.get(dead);
    if (before !== undefined) return before;
    const state = this.#automaton.stateOf(id);
    const written = state.written.filter((slot) => (this.#setOf([slot]) & dead) === 0n);
    const stripped = this.#automaton.intern({ ...state, written });
    known.set(dead, stripped);
    return stripped;
  }

  #removableIn(id: number): Slots {
    const known = this.#removable.get(id);
    if (known !== undefined) return known;
    const { written } = this.#automaton.stateOf(id);
    const slots = this.#setOf(written.filter((slot) => !this.#isKept(slot)));
    this.#removable.set(id, slots);
    return slots;
  }

  #setOf(slots: readonly string[]): Slots {
    return slots.reduce((set, slot) => {
      const bit = this.#bits.get(slot) ?? 1n << BigInt(this.#bits.size);
      this.#bits.set(slot, bit);
      return set | bit;
    }, 0n);
  }
}
