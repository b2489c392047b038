/**
 * Rate-limits a wait whose check reads the whole session, which would take quadratic time if it ran
 * after each event of a long loop.
 */
import { recordStep } from "../../event/record.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";

/** The number of checks that may fail before the first pause. */
const FREE_CHECKS = 32;
/** Ends the inner wait when its allowance of checks is used up. */
const OUT_OF_CHECKS = Symbol("busy");

/**
 * Like `waitFor`, but after many checks it pauses for an epoch between them, unless a role of the
 * session records its end.
 */
export function* waitPaced<Answer, Late>(watch: Watch<Answer, Late>): Task<Answer | Late> {
  const { ledger, sessions, time } = watch;
  // After a pause, allow two checks: one at once, and one after the next change.
  for (let checksLeft = FREE_CHECKS; ; checksLeft = 2) {
    const end = yield* waitFor({
      ...watch,
      check: () => watch.check() ?? ((checksLeft -= 1) > 0 ? undefined : OUT_OF_CHECKS),
    });
    if (end !== OUT_OF_CHECKS) return end;
    // Pause for one epoch, or until the deadline or a role's end record if that comes first.
    let hasEndRecord = false;
    yield* waitFor({
      ...watch,
      listen: (wake) =>
        ledger.subscribe(({ session, step }) => {
          hasEndRecord ||= sessions.includes(session) && recordStep(step) !== undefined;
          if (hasEndRecord) wake();
        }),
      check: () => hasEndRecord || undefined,
      deadline: Math.min(endOf(watch), nowOf(time) + 1),
      awaited: undefined,
      atDeadline: () => true,
      onWaiting: () => undefined,
    });
  }
}
