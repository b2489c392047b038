/** Adds dates and interrupts to a random choreography whose authors are slow. */
import { isEventStep, partsOf } from "../../../dsl/model/global.ts";
import type { EventStep } from "../../../dsl/model/global.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { randomChoreography } from "../../fuzz/choreography.ts";
import { call, globalOf, parallel, tell } from "../../fuzz/steps.ts";
import type { Global, List, Step } from "../../fuzz/steps.ts";
import type { TimedRun } from "./run.ts";
import { Slowing } from "./slowing.ts";

/** Epochs between the dates of two steps, and of two iterations. All undated steps together take less than the first. */
const [PER_STEP, PER_TURN] = [10_000_000, 10_000];
const MAX_TURNS = 8;
const HEAD = { within: 10, isHeadWithin: true } as const;

type Until = (context: { readonly turn?: number }) => Date;

export class Dating {
  /** By label, the date of each dated step's first iteration. They rise in the order of the text. */
  readonly dates = new Map<string, number>();
  readonly #run: TimedRun;
  readonly #seed: number;
  /** Steps of one label must stay the same. */
  readonly #made = new Map<string, List>();

  constructor(run: TimedRun, seed: number) {
    [this.#run, this.#seed] = [run, seed];
  }

  /** The latest of the dates so far, in any iteration. */
  get latest(): number {
    return this.dates.size * PER_STEP + MAX_TURNS * PER_TURN;
  }

  /** It has at least three roles. A third of them are a race of the random steps with an interrupt. */
  global(): Global {
    const random = randomChoreography(this.#seed);
    const { steps } = new Slowing(this.#run, this.#seed, false).global(random);
    const dated = this.#steps(steps, false);
    const roles = { ...random.roles, r: "one" } as const;
    return globalOf(roles, this.#seed % 3 === 0 ? [this.#race(dated)] : dated);
  }

  /**
   * Whether a required message follows a later date than its own, so that it must time out. A step that several branches
   * share has its date from the first of them.
   */
  hasImpossibleDate(steps: List): boolean {
    const latestAfter = (list: List, start: number): number =>
      list.reduce((before, step) => {
        const date = this.dates.get(step.label) ?? before;
        if (date < before && isEventStep(step) && step.onTimeout === undefined) return Infinity;
        const parts = step.verb === "call" ? [step.callee] : partsOf(step);
        return Math.max(before, date, ...parts.map((part) => latestAfter(part.steps, before)));
      }, start);
    return latestAfter(steps, 0) === Infinity;
  }

  /** A message with the head's `within`, whose author takes so many epochs. */
  message(label: string, by: string, to: string | undefined, epochs: number): Step {
    return Object.assign(tell(label, by, to), HEAD, { payload: this.#run.taking(epochs) });
  }

  wait(label: string, at: string): Step {
    return { verb: "wait", label, at, epochs: 0, until: this.#until(label) };
  }

  /** The interrupt comes at once, just before one of the dates, or never. */
  #race(steps: List): Step {
    const chance = new Chance(this.#seed, "interrupt");
    const at = chance.happens(0.4) ? Infinity : chance.below(this.dates.size + 1) * PER_STEP;
    const payload = (): Promise<object> => this.#justBefore(at);
    const interrupt = Object.assign(tell("P901", "q", "p"), {
      within: 0,
      interrupts: true,
      payload,
    });
    const blocks = parallel(
      [this.message("A900", "p", undefined, 9), ...steps, this.message("P903", "q", "p", 9)],
      [interrupt, this.message("P902", "p", "r", 9)],
    );
    return Object.assign(blocks, { first: "p" });
  }

  #steps(steps: List, isInLoop: boolean): List {
    return steps.flatMap((step): List => {
      const inside = <Part extends { readonly steps: List }>(part: Part): Part => ({
        ...part,
        steps: this.#steps(part.steps, isInLoop || step.verb === "rec"),
      });
      if (step.verb === "rec") return [inside(step)];
      if (step.verb === "choice") return [{ ...step, branches: step.branches.map(inside) }];
      if (step.verb === "parallel") return [{ ...step, blocks: step.blocks.map(inside) }];
      if (step.verb === "again" || step.verb === "abort") return [step];
      return getOrMake(this.#made, step.label, () => this.#dated(step, isInLoop));
    });
  }

  /** A required message in a loop gets no date, since a later step's date would pass it. */
  #dated(step: Step, isInLoop: boolean): List {
    const { label } = step;
    const chance = new Chance(this.#seed, "date", label);
    if (step.verb === "wait") return [chance.happens(0.6) ? this.wait(label, step.at) : step];
    if (step.verb === "call") {
      const { roles, steps } = step.callee;
      const callee = globalOf(roles, this.#steps(steps, isInLoop), step.callee);
      return [{ ...step, ...call(label, callee) }];
    }
    if (!isEventStep(step) || "pins" in step || step.by === "f") return [step];
    const isOptional = step.onTimeout !== undefined;
    const mayBeDated = (isOptional || !isInLoop) && !("to" in step && step.to === "f");
    if (mayBeDated && chance.happens(isOptional ? 0.6 : 0.25)) return [this.#message(step, chance)];
    return chance.happens(0.5) ? [step, this.wait(`W${label}`, step.by)] : [step];
  }

  /** Its author answers at once, at the last moment, or, if it is optional, never. */
  #message(step: EventStep<unknown>, chance: Chance): Step {
    const until = this.#until(step.label);
    const kind = chance.below(step.onTimeout === undefined ? 2 : 3);
    const payload = (context: Parameters<Until>[0]): Promise<object> =>
      this.#justBefore([0, until(context).getTime() / 1000][kind] ?? Infinity);
    const { isHeadWithin: _isHeadWithin, ...kept } = step;
    return { ...kept, within: 0, until, payload };
  }

  #until(label: string): Until {
    const date = getOrMake(this.dates, label, () => (this.dates.size + 1) * PER_STEP);
    return ({ turn = 0 }) => new Date((date + turn * PER_TURN) * 1000);
  }

  #justBefore(epoch: number): Promise<object> {
    return this.#run.taking(Math.max(0, epoch - 1 - this.#run.time.epoch()))();
  }
}
