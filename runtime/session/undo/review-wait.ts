/**
 * Waits for a condition on a role's side effects, which are kept, undone or reported even after the
 * role has ended. The wait therefore ignores aborts, and rechecks on each change of the effects or
 * the ledger.
 */
import type { Task } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import { waitFor } from "../../wait/watch.ts";
import type { WaitScope } from "../../wait/watch.ts";
import type { Owner } from "./owner.ts";
import type { EffectReview } from "./review.ts";
import type { Undoer } from "./undoer.ts";

/** The objects that settle one role's side effects, that is, keep, undo or report them. */
export interface Settling {
  /** The device that ran the side effects, with its ledger and clock. */
  readonly owner: Owner;
  /** Holds the role's unsettled side effects, and signals each change to them. */
  readonly review: EffectReview;
  /**
   * Calls the steps' `undo` functions. If set, waits use its settings, under which a deadline does
   * not pass while the relay or server still holds events for the device.
   */
  readonly undoer?: Undoer | undefined;
}

/** Returns the epoch that lies this many seconds from now. */
export function epochAfter({ owner: { time } }: Settling, seconds: number): number {
  return time.epoch() + epochsIn(seconds, time);
}

/**
 * Waits until the condition holds. Returns false if the deadline passes first. Only `signal` and
 * the host's shutdown (`off`) interrupt the wait.
 */
export function* awaitChange(
  { owner, review, undoer }: Settling,
  condition: () => boolean,
  deadline: number,
  signal?: AbortSignal,
): Task<boolean> {
  const { ledger, time } = owner;
  const { session, off } = review.table.options;
  const scope: Omit<WaitScope, "signals"> = undoer?.watchAt("undo") ?? {
    ledger,
    time,
    sessions: [session.id],
    place: {},
    onWaiting: () => undefined,
  };
  return yield* waitFor({
    ...scope,
    signals: [off, signal].filter((each) => each !== undefined),
    check: () => condition() || undefined,
    deadline,
    atDeadline: () => false,
    listen: review.changes.watch,
    kind: "NewEvents",
    need: 0,
    missing: () => [],
    // Defining `isBusy` marks the wait as having a pending action, so the simulator lets that
    // action's promise settle before time passes. Returning false says that the action may be
    // waiting for input, and so must not block the simulation.
    ...(review.table.acting.length > 0 && { isBusy: () => false }),
  });
}
