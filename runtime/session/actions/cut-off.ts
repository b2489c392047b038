/** Recognises an attempt in a race that a restart cut off. Its time has been running since, so it is not repeated before an overdue timer. */
import { drive } from "../../task.ts";
import type { Journal } from "../journal/journal.ts";

/** @param key the journal key of the call's answer */
export function wasCutOff(journal: Journal, key: string, attempt: number): boolean {
  return journal.recovered(`began ${key}`) === String(attempt);
}

/** Call when the role has to wait for the attempt. An action that answers at once needs no entry. */
export function recordAttempt(journal: Journal, key: string, attempt: number): void {
  journal.record(`began ${key}`, String(attempt));
  // If this fails, so does the role's next flush.
  drive(journal.flush()).catch(() => undefined);
}
