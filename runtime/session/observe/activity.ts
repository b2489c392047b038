/** Classifies why roles are paused, so that every host has the same definition of idle. */
import { isLocal } from "../../task.ts";
import type { Pause } from "../../task.ts";

/**
 * The activities of a role, from the busiest to the quietest:
 *
 * - `advancing`: a role has been woken, and runs until its next pause.
 * - `working`: a role waits for encryption, a check, storage or `save`.
 * - `acting`: a role waits for one of the application's actions.
 * - `held`: a role waits for its own host, for example to read the queue of unread messages.
 * - `idle`: every role waits for a message, a time or a person.
 */
const ACTIVITIES = ["advancing", "working", "acting", "held", "idle"] as const;

export type Activity = (typeof ACTIVITIES)[number];

/**
 * Classifies a role's pause. A pause without `wake` waits for a promise, and `calls` lists the
 * application's actions that are running.
 */
export function activityOf({ wake, calls = [] }: Pause): Activity {
  if (calls.length > 0) return "acting";
  if (wake === undefined) return "working";
  return wake().some((each) => isLocal(each) && each.isExternal !== true) ? "held" : "idle";
}

/** Returns the combined activity of several roles, which is the busiest one's. */
export function busiest(activities: readonly Activity[]): Activity {
  return ACTIVITIES.find((each) => activities.includes(each)) ?? "idle";
}

/** Checks whether a role may be about to send a message for which it needs no further action. */
export function isSending(activity: Activity): boolean {
  return activity === "advancing" || activity === "working";
}

/** Returns the epoch of the earliest deadline among these pauses, or `Infinity`. */
export function firstTimer(pauses: readonly Pause[]): number {
  return Math.min(...pauses.flatMap(({ wake }) => wake?.() ?? []).map(({ epoch }) => epoch));
}
