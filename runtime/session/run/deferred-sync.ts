/**
 * Saves a disk sync between consecutive `once` actions. An answer is written at once, but synced
 * together with the next action's intent. Only shared computations run meanwhile: the journal is
 * synced before any effect and any wait.
 */
import type { Step } from "../../interpreter/instruction.ts";
import type { Pause, Task } from "../../task.ts";
import { isAsk } from "../actions/asking.ts";
import type { Journal } from "../journal/journal.ts";
import type { Stages } from "./stages.ts";

/**
 * Checks whether a step may run before the sync, because it has no effect or flushes the journal
 * itself first.
 */
export function sharesSync({ instruction: step }: Step): boolean {
  return step.kind === "Compute" && !isAsk(step.action) && (step.once || step.isCommon) === true;
}

/** Syncs the journal before a step. Returns the step, or an abort if the sync fails. */
export function* syncBefore({ env, abort, step: label }: Stages, step: Step): Task<Step> {
  try {
    yield* env.secret.journal.flush();
  } catch (error) {
    if (step.instruction.kind !== "Abort")
      return { ...step, instruction: { kind: "Abort", error: abort.errorAt(label, error) } };
  }
  return step;
}

/** Runs the task, and syncs the journal if the task has to wait. */
export function syncAtPause<Result>(journal: Journal, task: Task<Result>): Task<Result> {
  return journal.isUnsynced ? syncAtEachPause(journal, task) : task;
}

function* syncAtEachPause<Result>(
  journal: Journal,
  task: Iterator<Pause, Result, void>,
): Task<Result> {
  try {
    for (;;) {
      const next = task.next();
      if (next.done === true) return next.value;
      try {
        if (journal.isUnsynced) yield* journal.flush();
      } catch {
        // A failed sync is tried again, and reported, before the next effect.
      }
      yield next.value;
    }
  } finally {
    task.return?.();
  }
}
