/** One role of a session on a simulated device: a task that the scheduler drives. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { Pause, Task, WakeCondition } from "../../task.ts";
import type { Outcome } from "../../session/run/outcome-type.ts";
import type { End } from "../trial.ts";

export interface RolePlace {
  readonly device: string;
  readonly role: string;
}

/** A role that waits, and for what. */
export type Waiter = RolePlace & WakeCondition;

/** What a role asks of the world around it. */
interface Surroundings {
  /** Whether time passes while a user's function keeps the role busy. */
  readonly isSlow: boolean;
  /** Does what a device does at its start for a role that ended earlier. */
  readonly cleanUp: () => void;
  readonly hasPower: () => boolean;
  /** Plans the next turn of a role that can go on. */
  readonly resume: (run: () => void) => void;
  /** Whether an action of the role's is open, and may answer to what happens in the world. */
  readonly asks: (role: SimulatedRole, isAsking: boolean) => void;
  /** The role waits for these promises of the user. */
  readonly calls: (promises: readonly Promise<unknown>[]) => void;
  /** The device itself is busy, and nothing else happens until it calls back. */
  readonly busy: (until: (resume: () => void) => void, run: () => void) => void;
}

export class SimulatedRole {
  readonly place: RolePlace;
  readonly #start: (signal: AbortSignal) => Task<Outcome>;
  readonly #world: Surroundings;
  #task: Task<void> | undefined;
  #wake: (() => readonly WakeCondition[]) | undefined;
  #acting: ErrorPlace | undefined;
  #end: End | undefined;
  /** It is in the middle of a turn, and cannot be let go before that ends. */
  #isActing = false;
  readonly #canceller = new AbortController();

  constructor(
    place: RolePlace,
    start: (signal: AbortSignal) => Task<Outcome>,
    world: Surroundings,
  ) {
    this.place = place;
    this.#start = start;
    this.#world = world;
  }

  /** Whoever runs the role gives it up, with the next thing that happens to the device. */
  cancel(reason?: string): void {
    this.#world.resume(() => this.#canceller.abort(reason));
  }

  get end(): End | undefined {
    return this.#end;
  }

  /** The step whose action keeps the device busy, if one does. */
  get acting(): ErrorPlace | undefined {
    return this.#acting;
  }

  /** Begins, or begins again after the device was off. */
  begin(): void {
    if (this.#end !== undefined) return this.#world.cleanUp();
    if (this.#task !== undefined) return;
    const task = this.#play();
    this.#task = task;
    this.#world.resume(() => this.#step(task));
  }

  /** The device is off: whatever the role knew is gone. */
  stop(): void {
    const task = this.#task;
    this.#task = undefined;
    this.#wake = undefined;
    this.#world.asks(this, false);
    if (!this.#isActing) task?.return();
  }

  waiting(): readonly Waiter[] {
    const conditions = this.#wake?.() ?? [];
    const { device, role } = this.place;
    return conditions.map((each) => ({ device, role, ...each }));
  }

  *#play(): Task<void> {
    const { device, role } = this.place;
    try {
      const outcome = yield* this.#start(this.#canceller.signal);
      this.#end = { device, role, ...outcome };
    } catch (error) {
      // It begins again with the device.
      if (!this.#world.hasPower()) return;
      if (!(error instanceof ProtocolError)) throw error;
      this.#end = { device, role, error };
    }
  }

  #step(task: Task<void>): void {
    if (task !== this.#task) return;
    this.#isActing = true;
    const next = task.next();
    this.#isActing = false;
    this.#acting = next.done === true ? undefined : next.value.acting;
    if (task !== this.#task) {
      task.return();
      return;
    }
    this.#world.asks(this, next.done !== true && next.value.isAsking === true);
    if (next.done === true) {
      this.#task = undefined;
      this.#wake = undefined;
      return;
    }
    const { value } = next;
    const goOn = (): void => this.#step(task);
    this.#wake = value.wake;
    if (value.calls !== undefined) this.#world.calls(value.calls);
    const isPassing = this.#world.isSlow && value.acting !== undefined;
    // As on a device, a cancellation has written its record before the role continues.
    const until: Pause["until"] = (resume) =>
      value.until(() => void Promise.resolve().then(resume));
    if (value.wake === undefined && !isPassing) this.#world.busy(until, goOn);
    else value.until(() => this.#world.resume(goOn));
  }
}
