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

/** A waiting role, with the condition that it waits for. */
export type Waiter = RolePlace & WakeCondition;

/** The services that a simulated role needs from its simulation. */
interface RoleServices {
  /** If true, simulated time passes while the role waits for a user's function. */
  readonly isSlow: boolean;
  /** Runs the device's startup clean-up for a role that ended before the restart. */
  readonly cleanUp: () => void;
  readonly hasPower: () => boolean;
  /** Schedules the next step of a role that can continue. */
  readonly resume: (run: () => void) => void;
  /**
   * Reports whether the role has a pending action that waits for input. While any role has one, the
   * simulator flushes microtasks before each step, so that the action's answer can arrive.
   */
  readonly asks: (role: SimulatedRole, isAsking: boolean) => void;
  /** Reports the promises of user functions that the role waits for. */
  readonly calls: (promises: readonly Promise<unknown>[]) => void;
  /** Blocks the whole simulation until `until` calls back, and then calls `run`. */
  readonly busy: (until: (resume: () => void) => void, run: () => void) => void;
}

export class SimulatedRole {
  readonly place: RolePlace;
  readonly #start: (signal: AbortSignal) => Task<Outcome>;
  readonly #services: RoleServices;
  /**
   * The current run of the role. A crash discards it, so a callback that holds another task is
   * stale.
   */
  #task: Task<void> | undefined;
  /** Returns the conditions that the role waits for. Absent unless it waits for events or time. */
  #wake: (() => readonly WakeCondition[]) | undefined;
  #acting: ErrorPlace | undefined;
  #end: End | undefined;
  /** True while the role's generator is executing, during which it cannot be closed. */
  #isExecuting = false;
  readonly #canceller = new AbortController();

  constructor(
    place: RolePlace,
    start: (signal: AbortSignal) => Task<Outcome>,
    world: RoleServices,
  ) {
    this.place = place;
    this.#start = start;
    this.#services = world;
  }

  /** Schedules the cancellation of the role, as an application's `cancel` would cause it. */
  cancel(reason?: string): void {
    this.#services.resume(() => this.#canceller.abort(reason));
  }

  /** The role's result or error, or `undefined` if it has not ended. */
  get end(): End | undefined {
    return this.#end;
  }

  /** The step whose action keeps the device busy, if one does. */
  get acting(): ErrorPlace | undefined {
    return this.#acting;
  }

  /**
   * Starts the role, or restarts it after a crash. For a role that has already ended, it runs only
   * the startup clean-up.
   */
  begin(): void {
    if (this.#end !== undefined) return this.#services.cleanUp();
    if (this.#task !== undefined) return;
    const task = this.#play();
    this.#task = task;
    this.#services.resume(() => this.#step(task));
  }

  /** Stops the role because its device has crashed, and discards its in-memory state. */
  stop(): void {
    const task = this.#task;
    this.#task = undefined;
    this.#wake = undefined;
    this.#services.asks(this, false);
    if (!this.#isExecuting) task?.return();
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
      // After a power loss, the role has not ended: it restarts with its device.
      if (!this.#services.hasPower()) return;
      if (!(error instanceof ProtocolError)) throw error;
      this.#end = { device, role, error };
    }
  }

  /**
   * Runs the role's task to its next pause, and arranges to resume it. A pause for local work
   * blocks the whole simulation, while a wait for events or time lets it continue.
   */
  #step(task: Task<void>): void {
    if (task !== this.#task) return;
    this.#isExecuting = true;
    const next = task.next();
    this.#isExecuting = false;
    this.#acting = next.done === true ? undefined : next.value.acting;
    if (task !== this.#task) {
      // The device crashed during this step, when `stop` could not close the generator.
      task.return();
      return;
    }
    this.#services.asks(this, next.done !== true && next.value.isAsking === true);
    if (next.done === true) {
      this.#task = undefined;
      this.#wake = undefined;
      return;
    }
    const { value } = next;
    const proceed = (): void => this.#step(task);
    this.#wake = value.wake;
    if (value.calls !== undefined) this.#services.calls(value.calls);
    const letsTimePass = this.#services.isSlow && value.acting !== undefined;
    // Resume one microtask later, so that a cancellation writes its record first, as on a real
    // device.
    const until: Pause["until"] = (resume) =>
      value.until(() => void Promise.resolve().then(resume));
    if (value.wake === undefined && !letsTimePass) this.#services.busy(until, proceed);
    else value.until(() => this.#services.resume(proceed));
  }
}
