/** Makes the authors of a random choreography slow. */
import { isEventStep } from "../../../dsl/model/global.ts";
import type { EventStep } from "../../../dsl/model/global.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { call, globalOf } from "../../fuzz/steps.ts";
import type { Global, Step } from "../../fuzz/steps.ts";
import type { TimedRun } from "./run.ts";

export const params = { patience: 10, pause: 70, tries: 6 };
const backoff = ({ turn }: { readonly turn: number }): number => 20 * (turn + 1);

/** Gives the steps of a choreography the head's `within` of ten epochs, and slow authors. */
export class Slowing {
  /** The optional steps whose author is in time. */
  readonly punctual = new Set<string>();
  readonly #run: TimedRun;
  readonly #seed: number;
  readonly #hasOwnWithin: boolean;
  /** Steps of one label must stay the same. */
  readonly #made = new Map<string, Step>();

  /** @param hasOwnWithin whether some steps get a long `within` of their own, which allows for no date */
  constructor(run: TimedRun, seed: number, hasOwnWithin = true) {
    [this.#run, this.#seed, this.#hasOwnWithin] = [run, seed, hasOwnWithin];
  }

  global({ roles, steps, name }: Global, isCallee = false): Global {
    const within = this.#any(name, isCallee ? [10, "10s"] : [10, "10s", "patience"]);
    const each = (step: Step): Step => this.#step(step, within, isCallee);
    return globalOf(roles, steps.map(each), { name });
  }

  #any<T>(name: string, [first, ...others]: readonly [T, ...T[]]): T {
    return others[new Chance(this.#seed, name).below(others.length + 1)] ?? first;
  }

  #step(step: Step, within: number | string, isCallee: boolean): Step {
    const inside = (steps: readonly Step[]) => steps.map((s) => this.#step(s, within, isCallee));
    const { label } = step;
    if (isEventStep(step)) {
      if (!this.#made.has(label)) this.#made.set(label, this.#event(step, within));
      return this.#made.get(label) ?? step;
    }
    switch (step.verb) {
      case "abort":
        return { ...step, within, isHeadWithin: true };
      case "wait":
        return {
          ...step,
          epochs: this.#any<unknown>(label, isCallee ? [35, "2m"] : [35, "2m", "pause", backoff]),
        };
      case "rec":
        return {
          ...step,
          atMost: this.#any(label, isCallee ? [2, 8] : [2, 8, "tries"]),
          last: [],
          steps: inside(step.steps),
        };
      case "choice":
        return { ...step, branches: step.branches.map((b) => ({ ...b, steps: inside(b.steps) })) };
      case "parallel":
        return { ...step, blocks: step.blocks.map((b) => ({ ...b, steps: inside(b.steps) })) };
      case "call": {
        const callee = this.global(
          globalOf(step.callee.roles, step.callee.steps, step.callee),
          true,
        );
        const made = this.#made.get(label) ?? {
          ...call(label, callee),
          ...(step.each === undefined
            ? this.#any(label, [{}, { onAbort: "absent" } as const])
            : this.#any<object>(label, [
                { each: step.each, atLeast: "all", within: 100_000 },
                { each: step.each, atLeast: 1, within: 100_000 },
              ])),
        };
        this.#made.set(label, made);
        return made;
      }
      default:
        return step;
    }
  }

  #event(step: EventStep<unknown>, within: number | string): Step {
    const { label } = step;
    const head = { ...step, within, isHeadWithin: true } as const;
    if ("pins" in step) return head;
    // Each member of the family gets an event of its own, and the step's time covers both.
    const events = "to" in step && step.to === "f" ? 2 : 1;
    const taking = (epochs: number) => ({ payload: this.#run.taking(Math.floor(epochs / events)) });
    const quorum = "atLeast" in step && step.atLeast === 2 ? { atLeast: 1 } : {};
    const kind = this.#any(label, ["slow", "slow", "slow", "quick", "own", "silent"]);
    if (step.onTimeout !== undefined && kind !== "silent") this.punctual.add(label);
    if (step.onTimeout !== undefined)
      return { ...head, ...taking(kind === "silent" ? Infinity : 9) };
    if (kind === "own" && this.#hasOwnWithin) return { ...step, within: 100_000, ...taking(300) };
    return { ...head, ...quorum, ...taking(kind === "quick" ? 0 : 9) };
  }
}
