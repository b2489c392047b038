/**
 * Supports *aimed* faults in a simulation: those that begin when a given protocol step is written
 * or received, instead of at a fixed epoch. Such a fault can last until a given number of deadlines
 * have passed.
 */
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { Notice } from "../../session/observe/notices.ts";
import type { Simulation } from "../world/simulation.ts";
import type { Aim, DeviceFault } from "./scenario.ts";
import type { Segments } from "./segments.ts";

/** The labels of the steps that send an event, including those of called choreographies. */
export function writtenSteps(scripts: ScriptsByRole): readonly string[] {
  const stepsOf = ({ steps }: Script): readonly string[] =>
    allNodes(steps).flatMap((node) => {
      if (node.instruction === "RunSubProtocol") return stepsOf(node.script);
      return isEventWrite(node) ? node.label : [];
    });
  return [...new Set(Object.values(scripts).flatMap(stepsOf))].toSorted();
}

/** Resolves a fault's numeric `aim.step` to the label at that index in `steps`. */
export function withLabel(fault: DeviceFault, steps: readonly string[]): DeviceFault {
  const { aim } = fault;
  if (typeof aim?.step !== "number") return fault;
  return { ...fault, aim: { ...aim, step: steps[aim.step % steps.length] ?? "" } };
}

/** Checks whether the event belongs to the step and iteration at which a fault is aimed. */
export function isAimedAt(
  { step, iteration = 0 }: Aim,
  event: SignedEvent,
  segments: Segments,
): boolean {
  return labelOf(event.step) === step && segments.iterationOf(event) === iteration;
}

/**
 * Checks whether a role's notice triggers a simulated fault that is aimed at the writing or
 * receiving of a step.
 */
export function isTriggered(fault: DeviceFault, notice: Notice, segments: Segments): boolean {
  const { aim, kind, devices } = fault;
  if (aim?.step !== notice.step) return false;
  const on = notice.kind === "wrote" ? "write" : notice.kind === "received" ? "receive" : undefined;
  // A `delay` fault lists its receivers, so a write by any device triggers it.
  const concernsFault = kind === "delay" ? on === "write" : devices.includes(notice.device);
  if (on === undefined || !concernsFault || (kind !== "delay" && (aim.on ?? on) !== on))
    return false;
  const authors = notice.kind === "received" ? notice.from : [notice.device];
  return segments
    .events(notice)
    .some((event) => authors.includes(event.author) && isAimedAt(aim, event, segments));
}

/**
 * Keeps a simulated fault that began at a given step active long enough to cause timeouts. Calls
 * `release` in the epoch after `deadlines` deadlines have passed, or once no role waits any longer.
 */
export class Hold {
  readonly #world: Simulation;
  readonly #release: () => void;
  #deadlinesLeft: number;
  #due = Infinity;
  #cancel = (): void => undefined;

  constructor(world: Simulation, deadlines: number, release: () => void) {
    this.#world = world;
    this.#deadlinesLeft = deadlines;
    this.#release = release;
    this.review();
  }

  /** The epoch at which this fault next checks the waiting roles' deadlines. */
  get due(): number {
    return this.#due;
  }

  /**
   * Schedules a new check of whether the simulated fault can end. Call it after a role has acted,
   * because the role may have ended or have an earlier deadline.
   */
  review(): void {
    this.#planAt(this.#world.scheduler.epoch + 1);
  }

  #planAt(epoch: number): void {
    if (epoch >= this.#due) return;
    this.#cancel();
    this.#due = epoch;
    const happening = { kind: "fault", actor: "hold" } as const;
    this.#cancel = this.#world.scheduler.plan(happening, () => this.#check(), { epoch });
  }

  /**
   * Counts an expiring deadline towards the fault's duration, or ends the fault. The scheduler runs
   * this before the epoch's deadlines, so the expiring waits are still visible.
   */
  #check(): void {
    const world = this.#world;
    const now = world.scheduler.epoch;
    const waits = world.waiting().flatMap(({ device, epoch, kind }) => {
      const { state, time } = world.device(device);
      // Convert the deadline from the device's clock to the simulation's.
      const end = Math.ceil(epoch) - time.epoch() + now;
      return state === "on" && Number.isFinite(end)
        ? { end, isSleep: kind === "EpochReached" }
        : [];
    });
    this.#due = Infinity;
    if (this.#deadlinesLeft === 0 || waits.length === 0) return this.#release();
    // The end of a sleep is no timeout, so it does not count. Deadlines in the same epoch count as
    // one.
    if (waits.some(({ end, isSleep }) => !isSleep && end <= now)) this.#deadlinesLeft -= 1;
    this.#planAt(Math.max(now + 1, Math.min(...waits.map(({ end }) => end))));
  }
}
