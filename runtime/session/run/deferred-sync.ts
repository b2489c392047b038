/**
 * Avoids one disk sync of the journal between consecutive `once` actions (actions with side
 * effects). The first action's answer is written immediately, but synced together with the entry
 * that announces the second action. Only computations that all roles share may run in between: the
 * journal is synced before any side effect and any wait.
 */
import type { Step } from "../../interpreter/instruction.ts";
import type { Pause, Task } from "../../task.ts";
import { isAsk } from "../actions/asking.ts";
import type { Journal } from "../journal/journal.ts";
import type { Stages } from "./stages.ts";

/**
 * Checks whether a step may start while the journal is unsynced. A shared computation may, because
 * it has no side effect, and a `once` action may, because it syncs the journal itself first.
 */
export function mayRunUnsynced({ instruction: step }: Step): boolean {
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
        // A failed journal sync is tried again, and reported, before the next side effect.
      }
      yield next.value;
    }
  } finally {
    task.return?.();
  }
}
