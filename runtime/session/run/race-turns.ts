/**
 * Makes the blocks of a race take turns at the arbiter, the role that records which block has ended
 * first. After a restart or a time offline, the ledger may let several blocks advance at once, and
 * the one that happens to run first must not win for that reason. So the arbiter starts no action
 * and names no winner until each block has processed the events that it can.
 */
import type { Pause, Task } from "../../task.ts";
import { Notifier } from "../../time/notifier.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { awaitBacklog } from "../role/catch-up.ts";

/** The epochs that a block may stay busy, as in a slow `accept`, before the others proceed. */
const MAX_BUSY = 2;

export class RaceTurns {
  readonly #wait: SessionWait;
  /**
   * The race's blocks that are replaying or validating events, each with the time at which it
   * began.
   */
  readonly #busy = new Map<string, number>();
  /** The blocks that are waiting to act, in order. */
  readonly #queue: { readonly block: string }[] = [];
  readonly #changes = new Notifier();
  #isClosed = false;

  constructor(wait: SessionWait, blocks: readonly string[]) {
    this.#wait = wait;
    for (const block of blocks) this.resume(block);
  }

  /** Marks a race block as busy processing events, unless it is waiting for its turn to act. */
  resume(block: string): void {
    if (!this.#busy.has(block) && !this.#isQueued(block))
      this.#busy.set(block, nowOf(this.#wait.time));
  }

  /**
   * Marks a block as no longer busy if it waits for an event, a timer or an action, or has stopped
   * (`pause` is absent). After any other pause, such as one for an `accept`, it stays busy.
   */
  pause(block: string, pause?: Pause): void {
    const isActing = pause?.attempts?.[0] !== undefined;
    const isAtRest = pause === undefined || pause.wake !== undefined || isActing;
    if (isAtRest && this.#busy.delete(block)) this.#changes.notify();
  }

  /** Stops all further blocks of the race from acting, because one has ended. */
  close(): void {
    this.#isClosed = true;
  }

  /**
   * Waits until a block may act: the blocks that asked earlier have had their turn, and no other
   * block is busy.
   */
  *awaitTurn(block: string): Task<void> {
    const ticket = { block };
    this.#queue.push(ticket);
    this.pause(block);
    try {
      do yield* this.#until(() => !this.#isClosed && this.#queue[0] === ticket, Infinity);
      while ((yield* this.awaitRest()) && this.#isClosed);
    } finally {
      this.#queue.splice(this.#queue.indexOf(ticket), 1);
      this.resume(block);
      this.#changes.notify();
    }
  }

  #isQueued(block: string): boolean {
    return this.#queue.some((each) => each.block === block);
  }

  /**
   * Waits until the device has read its pending events and no block of the race is busy, or
   * `MAX_BUSY` has passed. Returns false if the session is aborted.
   */
  *awaitRest(): Task<boolean> {
    yield* awaitBacklog(this.#wait);
    yield* this.#until(() => this.#busy.size === 0, Math.max(...this.#busy.values()) + MAX_BUSY);
    return !this.#wait.aborts().decided;
  }

  *#until(condition: () => boolean, deadline: number): Task<void> {
    const check = (): true | undefined => condition() || this.#wait.aborts().decided || undefined;
    if (check() === undefined)
      yield* waitFor({
        ...abortWatch(this.#wait),
        check,
        deadline,
        atDeadline: () => true,
        listen: this.#changes.watch,
      });
  }
}
