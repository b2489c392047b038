/** Moves a fleet's time, but only while its roles rest. */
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
  /** Returns whether an event was delivered. */
  readonly deliver: () => boolean;
  /** Whether time may move without `skip`. */
  readonly mayMove: () => boolean;
}

/** A stream may never rest, and the test must still get to cancel it. */
const MAX_TURNS = 1000;

export class Timekeeper {
  readonly #options: TimekeeperOptions;
  readonly #actions = new RealWork();
  /** Encryption, checks and `save`. */
  readonly #otherWork = new RealWork();
  #commands: Promise<unknown> = Promise.resolve();
  #openCommands = 0;
  #isDue = false;
  #isMoving = false;

  constructor(options: TimekeeperOptions) {
    this.#options = options;
  }

  /** Runs tasks as a device does, and notes what they wait for. */
  driver(forActions: Patience | undefined, patience: Patience): typeof drive {
    return (task, off, onPause, onWake) => {
      let resume: (() => void) | undefined;
      const note = (pause?: Pause): void => {
        resume?.();
        this.wake();
        if (pause === undefined) return;
        if (forActions !== undefined) this.#actions.add(pause.calls ?? [], forActions);
        if (activityOf(pause) === "working")
          this.#otherWork.add([new Promise<void>((resolve) => (resume = resolve))], patience);
        onPause?.(pause);
      };
      return drive(task, off, note, onWake).finally(note);
    };
  }

  /** Runs the test's calls one at a time, each between two states of rest. */
  command<Result>(work: () => Awaitable<Result>): Promise<Result> {
    this.#openCommands += 1;
    const done = this.#commands
      .then(async () => {
        await this.#rest();
        const result = await work();
        await this.#rest();
        return result;
      })
      .finally(() => {
        this.#openCommands -= 1;
        this.wake();
      });
    this.#commands = done.catch(() => undefined);
    return done;
  }

  /** @param endFrom gives the epoch to move to, once the earlier commands are done */
  skip(endFrom: (now: number) => number): Promise<void> {
    const { scheduler } = this.#options;
    return this.command(async () => {
      const end = endFrom(scheduler.epoch);
      await this.#advance(() => true, end);
      scheduler.advanceTo(end);
    });
  }

  /** Call when something has changed. */
  readonly wake = (): void => {
    if (this.#isDue) return;
    this.#isDue = true;
    soon(() => {
      this.#isDue = false;
      if (this.#step()) this.wake();
      else void this.#move();
    });
  };

  async #move(): Promise<void> {
    const mayMove = (): boolean => this.#openCommands === 0 && this.#options.mayMove();
    if (this.#isMoving) return;
    this.#isMoving = true;
    await this.#advance(mayMove, Infinity).finally(() => (this.#isMoving = false));
  }

  async #advance(mayMove: () => boolean, end: number): Promise<void> {
    while (mayMove()) {
      if (!(await this.#rest()) || !mayMove()) continue;
      if (this.#actions.isRunning) await this.#actions.next();
      else if (!this.#options.scheduler.step(end)) return;
    }
  }

  /** Lets all happen that needs neither time nor an action's answer. Returns false if there is no end to that. */
  async #rest(): Promise<boolean> {
    for (let turn = 0; turn < MAX_TURNS; turn += 1) {
      await nextTurn();
      if (this.#step() || this.#isDue) continue;
      if (!this.#otherWork.isRunning) return true;
      await this.#otherWork.next();
    }
    return false;
  }

  #step(): boolean {
    const { scheduler, deliver } = this.#options;
    return deliver() || scheduler.step(scheduler.epoch);
  }
}
