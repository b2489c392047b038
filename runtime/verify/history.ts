/**
 * Computes vector clocks for each device's writes and reads in the outermost session of a run that
 * the model checker has found. The check of `undo` needs them, because a role's decision depends on
 * which events were in an abort's causal past. The input is each device's `written` list, which
 * holds slots (names of the events that it wrote) and markers for its reads.
 */
import type { DeviceState } from "./automaton.ts";
import type { Condition } from "./condition.ts";
import { UNDOABLE, abortSlot, heldSlot } from "./move-runner.ts";

/** A vector clock: for each device, the number of its events in a causal past. */
export type Clock = readonly number[];

export interface DeviceHistory {
  /** The device's messages in order, each with a clock that includes the message itself. */
  readonly sent: readonly { readonly slot: string; readonly clock: Clock }[];
  /** The device's minimal causal past when its script returned. Absent if it aborted. */
  readonly returned: Clock | undefined;
  /** True if the device has performed a step with an `undo`. */
  readonly hasUndo: boolean;
}

/**
 * Returns the markers that record a move's reads in its device's `written`, such as
 * `read 2 of *: Vote`. The `*` stands for any authors of a quorum.
 */
export function readsOf(when: readonly Condition[]): readonly string[] {
  return when.flatMap(({ slots: [slot = "", ...others], among, least }) =>
    least > 0 && others.length === 0 && isHistory(slot)
      ? `read ${least} of ${among.length === 1 ? among.join() : "*"}: ${slot}`
      : [],
  );
}

/**
 * Checks whether a slot (an event's name) belongs to the history that the check of `undo` uses.
 * Nested sessions and votes do not, because the decision on `undo` reads neither.
 */
export function isHistory(slot: string): boolean {
  // The pattern matches a shared decision (a JSON array), an event of a nested session (its name
  // has a `/`), and a vote.
  const isOther = /^\[|\/|\.vote(?:#\d+)?$/.test(slot) || slot.startsWith(heldSlot(""));
  return !isOther && slot !== abortSlot("");
}

export function mergeClocks(one: Clock, other: Clock): Clock {
  return one.map((count, device) => Math.max(count, other[device] ?? 0));
}

/** Checks whether the causal past `one` is contained in `other`. */
export function isWithin(one: Clock, other: Clock): boolean {
  return one.every((count, device) => count <= (other[device] ?? 0));
}

/**
 * Computes the smallest clocks that the reads allow. It iterates to a fixed point, because the
 * states do not order the devices' moves.
 */
export function historiesOf(
  states: readonly DeviceState[],
  names: readonly string[],
): readonly DeviceHistory[] {
  for (let known: readonly DeviceHistory[] = []; ;) {
    const before = known;
    known = states.map((state, device) => historyOf(state, device, names, before));
    if (JSON.stringify(known) === JSON.stringify(before)) return known;
  }
}

/**
 * Computes one device's clocks from its `written` list, given all devices' histories from the
 * previous round (`known`).
 */
function historyOf(
  { written, ending }: DeviceState,
  device: number,
  names: readonly string[],
  known: readonly DeviceHistory[],
): DeviceHistory {
  const sent: { slot: string; clock: Clock }[] = [];
  let clock: Clock = names.map(() => 0);
  for (const entry of written.filter((slot) => isHistory(slot) && slot !== UNDOABLE)) {
    const [, least, author, read] = /^read (\d) of (.*?): (.*)$/.exec(entry) ?? [];
    if (read === undefined) {
      clock = clock.with(device, sent.length + 1);
      sent.push({ slot: entry, clock });
      continue;
    }
    const events = known
      .filter((_, at) => author === "*" || author === names[at])
      .flatMap((each) => each.sent.filter(({ slot }) => slot === read));
    // The model does not know which events formed the quorum. Any `least` of them reach at least
    // the `least`-th smallest count for each device, so use that.
    const seen = names.map((_, at) => {
      const counts = events.map((each) => each.clock[at] ?? 0).toSorted((a, b) => a - b);
      return counts[Number(least) - 1] ?? 0;
    });
    clock = mergeClocks(clock, seen);
  }
  const returned = ending?.kind === "returned" ? clock : undefined;
  return { sent, returned, hasUndo: written.includes(UNDOABLE) };
}
