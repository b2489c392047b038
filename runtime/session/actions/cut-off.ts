/**
 * Detects that a restart interrupted an action (the user's function for a step) inside a race,
 * whose blocks of steps run concurrently until one wins. The timers of the rival blocks kept
 * running while the device was down, so the overdue ones must fire before the action is called
 * again.
 */
import { drive } from "../../task.ts";
import type { Journal } from "../journal/journal.ts";

/**
 * Checks whether the journal shows that this attempt of an action had already begun before the
 * restart.
 * @param key the journal key under which the action's result is stored
 * @param attempt the number of the attempt, from 1; each retry has the next
 */
export function wasCutOff(journal: Journal, key: string, attempt: number): boolean {
  return journal.recovered(`began ${key}`) === String(attempt);
}

/**
 * Journals that an attempt has begun, for `wasCutOff`. Call it only when the action's result is
 * pending, because a restart cannot interrupt an action that returns at once.
 */
export function recordAttempt(journal: Journal, key: string, attempt: number): void {
  journal.record(`began ${key}`, String(attempt));
  // A failure can be ignored here, because the role's next flush fails too.
  drive(journal.flush()).catch(() => undefined);
}
