/**
 * Finds the side effects that commit points have made final, from a session's events alone. A
 * server uses this for its clients, whose journals it cannot read.
 */
import { FINAL_STEP, clockedStep } from "../../event/commit.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { clockIn, covers, merged } from "./commit-clock.ts";
import type { Clock } from "./commit-clock.ts";

/** Returns true if a commit point has made any side effect final. */
export function hasFinalEffects(events: readonly SignedEvent[]): boolean {
  return Object.keys(finalClock(events)).length > 0;
}

/** Returns the messages that follow a side effect, and only final ones. */
export function finalMessages(events: readonly SignedEvent[]): readonly SignedEvent[] {
  const final = finalClock(events);
  const slots = new Set(
    events.flatMap((record) => {
      const step = clockedStep("past", record.step) ?? clockedStep("commit", record.step);
      return step !== undefined && covers(final, clockIn(record)) ? slotOf(record, step) : [];
    }),
  );
  return events.filter((event) => slots.has(slotOf(event, event.step)));
}

/** The server's final record decides which commit points count. Without one, all of them do. */
function finalClock(events: readonly SignedEvent[]): Clock {
  const final = events.find(({ step }) => step === FINAL_STEP);
  if (final !== undefined) return clockIn(final);
  return events
    .filter(({ step }) => clockedStep("commit", step) !== undefined)
    .map(clockIn)
    .reduce(merged, {});
}

function slotOf({ session, author, iteration }: SignedEvent, step: string): string {
  return `${session} ${author} ${iteration} ${step}`;
}
