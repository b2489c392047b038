/** Aimed faults: which step one hits, when it begins, and how it is held past deadlines. */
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

/** The same fault, aimed at a label instead of an index into `steps`. */
export function withLabel(fault: DeviceFault, steps: readonly string[]): DeviceFault {
  const { aim } = fault;
  if (typeof aim?.step !== "number") return fault;
  return { ...fault, aim: { ...aim, step: steps[aim.step % steps.length] ?? "" } };
}

export function isAimedAt(
  { step, iteration = 0 }: Aim,
  event: SignedEvent,
  segments: Segments,
): boolean {
  return labelOf(event.step) === step && segments.iterationOf(event) === iteration;
}

/** Whether the fault begins with this notice. */
export function isTriggered(fault: DeviceFault, notice: Notice, segments: Segments): boolean {
  const { aim, kind, devices } = fault;
  if (aim?.step !== notice.step) return false;
  const on = notice.kind === "wrote" ? "write" : notice.kind === "received" ? "receive" : undefined;
  // The devices of a delay are its receivers, so any author starts it.
  const isOwn = kind === "delay" ? on === "write" : devices.includes(notice.device);
  if (on === undefined || !isOwn || (kind !== "delay" && (aim.on ?? on) !== on)) return false;
  const authors = notice.kind === "received" ? notice.from : [notice.device];
  return segments
    .events(notice)
    .some((event) => authors.includes(event.author) && isAimedAt(aim, event, segments));
}

/** Calls `release` in the epoch after a number of deadlines have passed, or once no role waits any longer. */
export class Hold {
  readonly #world: Simulation;
  readonly #release: () => void;
  #left: number;
  #due = Infinity;
  #cancel = (): void => undefined;

  constructor(world: Simulation, deadlines: number, release: () => void) {
    this.#world = world;
    this.#left = deadlines;
    this.#release = release;
    this.review();
  }

  /** When it next looks at the waiting roles. */
  get due(): number {
    return this.#due;
  }

  /** Call when a role has done something: it may now wait for an earlier deadline, or have ended. */
  review(): void {
    this.#planAt(this.#world.scheduler.epoch + 1);
  }

  #planAt(epoch: number): void {
    if (epoch >= this.#due) return;
    this.#cancel();
    this.#due = epoch;
    const happening = { kind: "fault", actor: "hold" } as const;
    this.#cancel = this.#world.scheduler.plan(happening, () => this.#look(), { epoch });
  }

  /** The scheduler runs this before the deadlines of its epoch, so the waits that they end are still there. */
  #look(): void {
    const world = this.#world;
    const now = world.scheduler.epoch;
    const waits = world.waiting().flatMap(({ device, epoch, kind }) => {
      const { state, time } = world.device(device);
      const end = Math.ceil(epoch) - time.epoch() + now;
      return state === "on" && Number.isFinite(end)
        ? { end, isSleep: kind === "EpochReached" }
        : [];
    });
    this.#due = Infinity;
    if (this.#left === 0 || waits.length === 0) return this.#release();
    if (waits.some(({ end, isSleep }) => !isSleep && end <= now)) this.#left -= 1;
    this.#planAt(Math.max(now + 1, Math.min(...waits.map(({ end }) => end))));
  }
}
