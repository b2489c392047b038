/**
 * Advances the virtual time of a test's `fleet`. Actions and encryption take real time, so virtual
 * time moves only while all roles are idle. Otherwise a step would time out merely because the
 * machine is slow.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { activityOf } from "../../session/observe/activity.ts";
import type { Pause } from "../../task.ts";
import { drive } from "../../task.ts";
import { soon } from "../../time/wall-clock.ts";
import type { Patience } from "../world/real-work.ts";
import { nextTurn, RealWork } from "../world/real-work.ts";
import type { SimulationScheduler } from "../world/scheduler.ts";

interface TimekeeperOptions {
  readonly scheduler: SimulationScheduler;
  /** Delivers pending events. Returns true if there were any. */
  readonly deliver: () => boolean;
  /** Returns true if time may advance without a call of `skip`. */
  readonly mayMove: () => boolean;
}

/**
 * The most event-loop iterations to wait for idleness. An unbounded loop may never be idle, and the
 * test must still be able to cancel it.
 */
const MAX_ITERATIONS = 1000;

export class Timekeeper {
  readonly #options: TimekeeperOptions;
  /** The application's running actions. */
  readonly #actions = new RealWork();
  /** Asynchronous work other than actions: encryption, checks and `save`. */
  readonly #otherWork = new RealWork();
  /** The tail of the queue of `command` calls. */
  #commands: Promise<unknown> = Promise.resolve();
  /** The number of `command` calls that are queued or running. */
  #openCommands = 0;
  #isWakeScheduled = false;
  #isMoving = false;

  constructor(options: TimekeeperOptions) {
    this.#options = options;
  }

  /**
   * Returns a `drive` function that also tracks the real-time work that its tasks wait for.
   * @param actionLimit how long virtual time waits for a running action. If absent, it does not
   * wait
   * @param otherWorkLimit how long it waits for other asynchronous work
   */
  driver(actionLimit: Patience | undefined, otherWorkLimit: Patience): typeof drive {
    return (task, off, onPause, onWake) => {
      let endWork: (() => void) | undefined;
      const trackPause = (pause?: Pause): void => {
        endWork?.();
        this.wake();
        if (pause === undefined) return;
        if (actionLimit !== undefined) this.#actions.add(pause.calls ?? [], actionLimit);
        if (activityOf(pause) === "working")
          this.#otherWork.add(
            [new Promise<void>((resolve) => (endWork = resolve))],
            otherWorkLimit,
          );
        onPause?.(pause);
      };
      return drive(task, off, trackPause, onWake).finally(trackPause);
    };
  }

  /**
   * Runs the test's calls one at a time, waiting for the simulation to be idle before and after
   * each.
   */
  command<Result>(work: () => Awaitable<Result>): Promise<Result> {
    this.#openCommands += 1;
    const done = this.#commands
      .then(async () => {
        await this.#runUntilIdle();
        const result = await work();
        await this.#runUntilIdle();
        return result;
      })
      .finally(() => {
        this.#openCommands -= 1;
        this.wake();
      });
    this.#commands = done.catch(() => undefined);
    return done;
  }

  /**
   * Advances time, and runs everything that is due on the way.
   * @param endFrom returns the target epoch; it is called once the earlier commands are done
   */
  skip(endFrom: (now: number) => number): Promise<void> {
    const { scheduler } = this.#options;
    return this.command(async () => {
      const end = endFrom(scheduler.epoch);
      await this.#advance(() => true, end);
      scheduler.advanceTo(end);
    });
  }

  /** Schedules another simulation step. Call it after any change of state. */
  readonly wake = (): void => {
    if (this.#isWakeScheduled) return;
    this.#isWakeScheduled = true;
    soon(() => {
      this.#isWakeScheduled = false;
      if (this.#step()) this.wake();
      else void this.#advanceWhileAwaited();
    });
  };

  /** Lets time advance by itself while the test awaits a run (`mayMove`) and no command is open. */
  async #advanceWhileAwaited(): Promise<void> {
    const mayMove = (): boolean => this.#openCommands === 0 && this.#options.mayMove();
    if (this.#isMoving) return;
    this.#isMoving = true;
    await this.#advance(mayMove, Infinity).finally(() => (this.#isMoving = false));
  }

  /**
   * Runs scheduled work up to the epoch `end` while `mayMove` holds, waiting for running actions
   * before time moves.
   */
  async #advance(mayMove: () => boolean, end: number): Promise<void> {
    while (mayMove()) {
      if (!(await this.#runUntilIdle()) || !mayMove()) continue;
      if (this.#actions.isRunning) await this.#actions.next();
      else if (!this.#options.scheduler.step(end)) return;
    }
  }

  /**
   * Runs all work that needs neither time to pass nor an action's answer. Returns false if the work
   * does not end.
   */
  async #runUntilIdle(): Promise<boolean> {
    for (let iteration = 0; iteration < MAX_ITERATIONS; iteration += 1) {
      await nextTurn();
      if (this.#step() || this.#isWakeScheduled) continue;
      if (!this.#otherWork.isRunning) return true;
      await this.#otherWork.next();
    }
    return false;
  }

  /**
   * Delivers pending events, or else runs one piece of work that is due now. Returns false if there
   * was nothing to do.
   */
  #step(): boolean {
    const { scheduler, deliver } = this.#options;
    return deliver() || scheduler.step(scheduler.epoch);
  }
}
