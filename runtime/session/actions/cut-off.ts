/**
 * Recognises an attempt of an action, inside a race, that a restart interrupted. The other blocks'
 * timers kept running meanwhile, so those that are overdue must fire before the attempt is
 * repeated.
 */
import { drive } from "../../task.ts";
import type { Journal } from "../journal/journal.ts";

/**
 * Checks whether this attempt of an action began before a restart.
 * @param key the journal key of the call's answer
 */
export function wasCutOff(journal: Journal, key: string, attempt: number): boolean {
  return journal.recovered(`began ${key}`) === String(attempt);
}

/**
 * Journals that an attempt has begun. Call it when the role has to wait, because an action that
 * answers at once needs no entry.
 */
export function recordAttempt(journal: Journal, key: string, attempt: number): void {
  journal.record(`began ${key}`, String(attempt));
  // A failure can be ignored here, because the role's next flush fails too.
  drive(journal.flush()).catch(() => undefined);
}
