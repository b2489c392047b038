/**
 * Evaluates the model checker's move conditions. A condition counts the devices that have a trait,
 * such as having written a given event. Answers are cached, because all global states test the same
 * few traits on the same few device states.
 */
import type { Automaton } from "./automaton.ts";
import { hasTrait } from "./condition.ts";
import type { Condition } from "./condition.ts";

interface CachedCondition {
  /** The indexes, among the model's devices, of those that the condition counts (`among`). */
  readonly players: readonly number[];
  /**
   * Caches whether each device state, by id, has the trait that the condition tests. Conditions
   * with the same trait share this array.
   */
  readonly known: (boolean | undefined)[];
}

export class Traits {
  readonly #automaton: Automaton;
  readonly #names: readonly string[];
  readonly #byCondition = new Map<Condition, CachedCondition>();
  readonly #answersByTrait = new Map<string, (boolean | undefined)[]>();

  constructor(automaton: Automaton, names: readonly string[]) {
    this.#automaton = automaton;
    this.#names = names;
  }

  /**
   * Checks a move's guard: the number of devices that have its trait must be within its bounds.
   * @param globalState the id of each device's automaton state
   */
  holds(condition: Condition, globalState: readonly number[]): boolean {
    const { least, most = Infinity } = condition;
    const have = this.count(condition, globalState);
    return have >= least && have <= most;
  }

  /**
   * Counts the devices in `condition.among` that have the condition's trait.
   * @param could also counts a device without the trait, if it returns true for the id of its
   * state. The search uses it to count the devices that may still gain the trait
   */
  count(
    condition: Condition,
    globalState: readonly number[],
    could?: (id: number) => boolean,
  ): number {
    const { players, known } = this.#cacheFor(condition);
    let count = 0;
    for (const player of players) {
      const id = globalState[player] ?? -1;
      const has = (known[id] ??= hasTrait(this.#automaton.stateOf(id), condition));
      if (has || could?.(id) === true) count += 1;
    }
    return count;
  }

  #cacheFor(condition: Condition): CachedCondition {
    const before = this.#byCondition.get(condition);
    if (before !== undefined) return before;
    const { slots, without, among } = condition;
    const trait = JSON.stringify([slots, without]);
    const known = this.#answersByTrait.get(trait) ?? [];
    this.#answersByTrait.set(trait, known);
    const asked = { players: among.map((name) => this.#names.indexOf(name)), known };
    this.#byCondition.set(condition, asked);
    return asked;
  }
}
