/**
 * Rate-limits a wait whose check reads the whole session, which would take quadratic time if it ran
 * after each event of a long loop.
 */
import { recordStep } from "../../event/record.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";

const FREE_CHECKS = 32;
const BUSY = Symbol("busy");

/**
 * Like `waitFor`, but after many checks it pauses for an epoch between them, unless a role of the
 * session records its end.
 */
export function* waitPaced<Answer, Late>(watch: Watch<Answer, Late>): Task<Answer | Late> {
  const { ledger, sessions, time } = watch;
  for (let checks = FREE_CHECKS; ; checks = 2) {
    const end = yield* waitFor({
      ...watch,
      check: () => watch.check() ?? ((checks -= 1) > 0 ? undefined : BUSY),
    });
    if (end !== BUSY) return end;
    let hasRecord = false;
    yield* waitFor({
      ...watch,
      listen: (wake) =>
        ledger.subscribe(({ session, step }) => {
          hasRecord ||= sessions.includes(session) && recordStep(step) !== undefined;
          if (hasRecord) wake();
        }),
      check: () => hasRecord || undefined,
      deadline: Math.min(endOf(watch), nowOf(time) + 1),
      awaited: undefined,
      atDeadline: () => true,
      onWaiting: () => undefined,
    });
  }
}
