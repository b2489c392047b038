/**
 * Computes how a message or an abort changes the drift: the bound, for each pair of roles, on how
 * much later one can be than the other. A message brings its author and receivers together in time,
 * while a role that does not wait for it can get ahead of them.
 *
 * A step's timeout is its `within`, or else the default from the choreography's header. The author
 * is the sending role, and may be a family, a role with many devices. With `toOnly`, only one
 * member of the receiving family waits. A step is optional if receivers continue after a timeout.
 */
import type { Abort, EventStep } from "../model/global.ts";
import type { Arrival, Drift } from "./drift.ts";
import { Span } from "./span.ts";

/** A message or abort step with its timeouts. Roles are named as in the outermost choreography. */
export interface TimedStep<Leaf> {
  readonly step: EventStep<unknown> | Abort<unknown>;
  readonly author: string;
  readonly receivers: readonly string[];
  /** The step's `within`. */
  readonly within: Span<Leaf>;
  /**
   * Returns the longest time that `role` waits at the step: `within`, plus the extra time that the
   * role allows for earlier steps.
   */
  readonly maxWait: (role: string) => Span<Leaf>;
}

/**
 * Returns the drift, the bound on how late each role is relative to the others, after a message
 * step that does not fail.
 */
export function afterEvent<Leaf>(drift: Drift<Leaf>, timed: TimedStep<Leaf>): Drift<Leaf> {
  const isOptional = timed.step.verb !== "abort" && timed.step.onTimeout !== undefined;
  return isOptional ? afterOptional(drift, timed) : drift.arrive(arrivalTiming(drift, timed));
}

/**
 * Returns the drift after the step fails inside a call, at or before a receiver's deadline.
 * `players` are the roles of that call, whose waits the resulting abort ends.
 */
export function afterFailure<Leaf>(
  drift: Drift<Leaf>,
  timed: TimedStep<Leaf>,
  players: readonly string[],
): Drift<Leaf> {
  const { author, receivers, maxWait } = timed;
  const involved = [author, ...receivers];
  const lead = (b: string): Span<Leaf> =>
    involved.includes(b)
      ? Span.of(0)
      : involved.map((a) => drift.behind(a, b).plus(maxWait(a))).reduce((x, y) => x.max(y));
  return drift.arrive({ ...arrivalTiming(drift, timed), moved: players, lead });
}

/**
 * Returns the timing of a step whose events arrive in time: the roles that take part, and how long
 * before its last event each role may have left the step (`lead`).
 */
function arrivalTiming<Leaf>(drift: Drift<Leaf>, timed: TimedStep<Leaf>): Arrival<Leaf> {
  const { step, author, receivers, within } = timed;
  const usesHeaderWithin = "isHeadWithin" in step;
  const isAwaitedByAll = !("toOnly" in step);
  const isComplete =
    isAwaitedByAll && (!drift.isFamily(author) || ("atLeast" in step && step.atLeast === "all"));
  const hasSeparateEvents = hasEventPerReceiver(drift, timed);
  /** Returns a bound on the time from when `b` reaches the step until its last event is written. */
  const untilLastEvent = (b: string): Span<Leaf> => {
    const authorDeadline = drift.behind(author, b).plus(within);
    if (usesHeaderWithin || receivers.length === 0) return authorDeadline;
    // The header's `within` counts from when the author reaches the step, but a step's own counts
    // from when a receiver does. An event that is in time for all receivers precedes the earliest
    // of their deadlines.
    const firstReceiverDeadline = receivers
      .map((role) => drift.behind(role, b).plus(timed.maxWait(role)))
      .reduce((x, y) => x.min(y));
    // An event that no receiver waits for can be written after the receivers have left.
    return hasSeparateEvents && !isComplete
      ? firstReceiverDeadline.max(authorDeadline)
      : firstReceiverDeadline;
  };
  const lead = (b: string): Span<Leaf> => {
    // A single author leaves when it has written the last event. Any other role that receives
    // nothing can leave as soon as it reaches the step.
    if (!receivers.includes(b))
      return b === author && !drift.isFamily(b) ? Span.of(0) : untilLastEvent(b);
    // Receivers that wait for the same event leave together.
    if (!hasSeparateEvents) return Span.of(0);
    // A receiver's own event may be the first. If it waits for all authors, they have all reached
    // the step by then, and have the header's `within` to write the rest.
    return usesHeaderWithin && isComplete ? within : untilLastEvent(b);
  };
  return { author, receivers, isComplete, moved: [author, ...receivers], lead };
}

/**
 * Returns the drift after an optional step. Each role continues when the event is written or its
 * own timeout expires. At worst, a role falls behind by its whole timeout. The bound is tighter
 * against a role that writes or waits for the same event, since the event releases both at once.
 */
function afterOptional<Leaf>(drift: Drift<Leaf>, timed: TimedStep<Leaf>): Drift<Leaf> {
  const { author, receivers, maxWait, within } = timed;
  const arrival = arrivalTiming(drift, timed);
  const hasSeparateEvents = hasEventPerReceiver(drift, timed);
  const isSoleAuthor = (role: string): boolean => role === author && !drift.isFamily(role);
  /**
   * Returns whether `role` is the message's only author, or waits for the same event as the other
   * receivers.
   */
  const sharesEvent = (role: string): boolean =>
    isSoleAuthor(role) || (receivers.includes(role) && !hasSeparateEvents);
  return drift.map((a, b, span) => {
    // A role that skips the step loses no time.
    if (a !== author && !receivers.includes(a)) return span;
    const afterFullWait = span.plus(maxWait(a));
    /** True if `b` waits for an event that `a` writes. */
    const isAwaitedAuthor = isSoleAuthor(a) && receivers.includes(b) && !("toOnly" in timed.step);
    if (!sharesEvent(b) && !isAwaitedAuthor) return afterFullWait;
    return drift
      .beforeArrival(a, b, arrival)
      .max(sharesEvent(b) ? Span.of(0) : within)
      .max(afterFullWait.minus(maxWait(b)));
  });
}

/** Returns whether each receiver gets a separate event, and so may continue at a different time. */
function hasEventPerReceiver<Leaf>(
  drift: Drift<Leaf>,
  { step, receivers }: TimedStep<Leaf>,
): boolean {
  return (
    step.verb === "distribute" ||
    (step.verb === "send" && receivers.some((role) => drift.isFamily(role)))
  );
}
