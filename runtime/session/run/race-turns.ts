/**
 * Keeps an arbiter fair. After a restart or a time offline, the ledger may let several blocks advance at once. So it starts
 * no action and names no winner until each block has taken what it can from there.
 */
import type { Pause, Task } from "../../task.ts";
import { Notifier } from "../../time/notifier.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";

/** Epochs that a block may stay busy, as in a slow `accept`, before the others go ahead. */
const PATIENCE = 2;

/** The most epochs that an overdue sleep waits for the actions of other blocks. */
const CATCH_UP = 30;

export class RaceTurns {
  readonly #wait: SessionWait;
  /** Since when each block has been replaying or judging events. */
  readonly #busy = new Map<string, number>();
  /** The blocks that want to act, in order. */
  readonly #queue: { readonly block: string }[] = [];
  readonly #acting = new Set<string>();
  /** The blocks whose overdue sleep waits for others. */
  readonly #overdue = new Set<string>();
  readonly #changes = new Notifier();
  #isClosed = false;

  constructor(wait: SessionWait, blocks: readonly string[]) {
    this.#wait = wait;
    for (const block of blocks) this.resume(block);
  }

  resume(block: string): void {
    if (!this.#busy.has(block) && !this.#isQueued(block) && !this.#overdue.has(block))
      this.#busy.set(block, nowOf(this.#wait.time));
  }

  /** Without a pause, the block has stopped. */
  pause(block: string, pause?: Pause): void {
    const isActing = pause?.attempts?.[0] !== undefined;
    if (isActing) this.#acting.add(block);
    else this.#acting.delete(block);
    const isAtRest = pause === undefined || pause.wake !== undefined || isActing;
    if (isAtRest && this.#busy.delete(block)) this.#changes.notify();
  }

  /** A block has ended, so no other gets a turn. */
  close(): void {
    this.#isClosed = true;
  }

  *awaitTurn(block: string): Task<void> {
    const ticket = { block };
    this.#queue.push(ticket);
    this.pause(block);
    try {
      do yield* this.#until(() => !this.#isClosed && this.#queue[0] === ticket, Infinity);
      while ((yield* this.#awaitRest()) && this.#isClosed);
    } finally {
      this.#queue.splice(this.#queue.indexOf(ticket), 1);
      this.resume(block);
      this.#changes.notify();
    }
  }

  /** A sleep that ran out during an outage lets the blocks whose messages came in time finish their actions first. */
  *awaitEarlier(block: string, due: number, earlier: () => readonly string[]): Task<void> {
    const now = nowOf(this.#wait.time);
    if (now <= due + PATIENCE) return;
    const isBehind = (other: string): boolean =>
      this.#busy.has(other) ||
      (!this.#isClosed && (this.#acting.has(other) || this.#isQueued(other)));
    this.#overdue.add(block);
    this.pause(block);
    try {
      yield* this.#until(() => !earlier().some(isBehind), now + CATCH_UP);
    } finally {
      this.#overdue.delete(block);
      this.resume(block);
    }
  }

  /** Waits until every block that can end without a new action has ended. */
  *awaitDecision(): Task<void> {
    while ((yield* this.#awaitRest()) && this.#overdue.size > 0)
      yield* this.#until(() => this.#overdue.size === 0, Infinity);
  }

  #isQueued(block: string): boolean {
    return this.#queue.some((each) => each.block === block);
  }

  /** Returns false if the session is aborted. */
  *#awaitRest(): Task<boolean> {
    const { backlog, aborts } = this.#wait;
    yield* this.#until(() => backlog?.isUnread() !== true, Infinity);
    yield* this.#until(() => this.#busy.size === 0, Math.max(...this.#busy.values()) + PATIENCE);
    return !aborts().decided;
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
