/**
 * A reconciliation loop for an account's follow-up work, such as resharing after a removal. Nothing
 * is queued: each pass derives the work from the current state, so a crash or an offline device can
 * delay it but not lose it.
 */
import { openedStep, recordStep } from "../../../runtime/event/record.ts";
import type { Ledger, TimeSource } from "../../../runtime/index.ts";
import { FORMAT_SESSION } from "../../../runtime/ledger/format-support.ts";
import { lossReports } from "../../../runtime/membership/loss.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { FollowUpTask } from "./follow-up.ts";
import type { DueWork, FollowUp, PendingWork } from "./follow-up.ts";
import type { DeviceStanding } from "./standing.ts";
import { refusals } from "../../../runtime/membership/proposal-notes.ts";

interface ReconcilerOptions {
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly signal: AbortSignal;
  readonly standing: () => DeviceStanding;
  readonly onError: (error: unknown) => void;
}

/** The work of the `account` is dropped when a restore replaces the account. */
type Owner = "device" | "account";

export class Reconciler {
  readonly #options: ReconcilerOptions;
  readonly #tasks = new Map<FollowUpTask, Owner>();
  /** The tasks whose work must be derived again. */
  readonly #stale = new Set<FollowUpTask>();
  readonly #shown = new Set<() => PendingWork>();
  readonly #changes = new Notifier();
  /** Calls back whenever the account's `pending` follow-up work may have changed. */
  readonly watch: Notifier["watch"] = this.#changes.watch;
  #isDraining = false;
  #cancelTimer = (): void => undefined;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    const { ledger, signal } = options;
    const stop = ledger.subscribe(({ session, step }) => {
      if (
        session === ledger.account ||
        session === FORMAT_SESSION ||
        session === lossReports.session ||
        session === refusals.session ||
        step === openedStep ||
        recordStep(step) !== undefined
      )
        this.wake();
    });
    signal.addEventListener(
      "abort",
      () => {
        stop();
        this.#cancelTimer();
        this.wake();
      },
      { once: true },
    );
  }

  add(followUp: FollowUp, owner: Owner = "device"): void {
    const task: FollowUpTask = new FollowUpTask(followUp, {
      time: this.#options.time,
      onError: (error) => this.#report(error, task),
      onAttemptEnd: () => this.wake(),
    });
    this.#tasks.set(task, owner);
    followUp.watch?.(() => this.#schedule([task]));
    this.#changes.notify();
    this.#schedule([task]);
  }

  dropAccount(): void {
    for (const [task, owner] of this.#tasks) if (owner === "account") this.#tasks.delete(task);
  }

  /**
   * Adds an entry to `pending` for a wait that cannot be derived from the ledger. Returns a
   * function that removes the entry.
   */
  show(describe: () => PendingWork): () => void {
    this.#shown.add(describe);
    this.#changes.notify();
    return () => {
      this.#shown.delete(describe);
      this.#changes.notify();
    };
  }

  /**
   * Schedules a pass. Account events, and the start and end of any session, call this
   * automatically.
   */
  wake(): void {
    this.#changes.notify();
    this.#schedule(this.#tasks.keys());
  }

  /** Like `wake`, but the account's work ignores its backoff, because the member that it lacked may be online now. */
  retry(): void {
    for (const [task, owner] of this.#tasks) if (owner === "account") task.endBackoff();
    this.wake();
  }

  /** Lists the work that is due for the device's membership, also while it cannot run yet. */
  async pending(of: Owner): Promise<readonly PendingWork[]> {
    const { membership } = this.#options.standing();
    const due: PendingWork[] = [];
    for (const [task, owner] of this.#tasks)
      if (owner === of && task.followUp.on.includes(membership))
        due.push(...(await task.pending()));
    return due;
  }

  /** Lists the waits added with `show`. */
  shown(): readonly PendingWork[] {
    return [...this.#shown].map((describe) => describe());
  }

  #schedule(tasks: Iterable<FollowUpTask>): void {
    for (const task of tasks) this.#stale.add(task);
    if (this.#isDraining) return;
    this.#isDraining = true;
    // Defer the pass, since the ledger may be in the middle of notifying its subscribers.
    void Promise.resolve().then(() => this.#drain());
  }

  async #drain(): Promise<void> {
    while (this.#stale.size > 0 && !this.#options.signal.aborted) await this.#pass();
    this.#isDraining = false;
  }

  async #pass(): Promise<void> {
    const { signal, standing, time } = this.#options;
    const tasks = [...this.#tasks.keys()].filter((task) => this.#stale.has(task));
    this.#stale.clear();
    const before = standing();
    const due = new Map<FollowUpTask, ReadonlyMap<string, DueWork>>();
    for (const task of tasks) if (task.runsIn(before)) due.set(task, await task.due());
    if (signal.aborted) return;
    const after = standing();
    // Work that was derived from a state that has changed meanwhile must not start.
    for (const task of tasks.filter((one) => this.#tasks.has(one) && !this.#stale.has(one))) {
      const work = task.runsIn(after) ? due.get(task) : undefined;
      if (work === undefined) task.rest();
      else task.start(work);
    }
    const next = Math.min(...[...this.#tasks.keys()].map(({ wakeAt }) => wakeAt));
    this.#cancelTimer();
    if (next < Infinity) this.#cancelTimer = time.at(next, () => this.wake());
  }

  /** Work fails as a matter of course once the device has closed or become read-only. */
  #report(error: unknown, task: FollowUpTask): void {
    const { standing, onError } = this.#options;
    const { name, restoring } = standing();
    const isReadOnly = restoring !== undefined && !task.followUp.on.includes("restoring");
    if (name !== "closed" && !isReadOnly && this.#tasks.has(task)) onError(error);
  }
}
