/** What each device wrote and read in the outermost session of a run, as vector clocks. */
import type { DeviceState } from "./automaton.ts";
import type { Condition } from "./condition.ts";
import { UNDOABLE, abortSlot, heldSlot } from "./stride.ts";

/** For each device, how many of its events are in a causal past. */
export type Clock = readonly number[];

export interface DeviceHistory {
  /** Each clock includes the message itself. */
  readonly sent: readonly { readonly slot: string; readonly clock: Clock }[];
  /** What it had to know when its script returned; absent if it aborted. */
  readonly returned: Clock | undefined;
  /** It has performed a step with an `undo`. */
  readonly hasUndo: boolean;
}

/** The entries that record a move's reads, among the slots of its device. A quorum's authors are left open. */
export function readsOf(when: readonly Condition[]): readonly string[] {
  return when.flatMap(({ slots: [slot = "", ...others], among, least }) =>
    least > 0 && others.length === 0 && isHistory(slot)
      ? `read ${least} of ${among.length === 1 ? among.join() : "*"}: ${slot}`
      : [],
  );
}

/** Nested sessions and votes are left out: the decision reads neither. */
export function isHistory(slot: string): boolean {
  const isOther = /^\[|\/|\.vote(?:#\d+)?$/.test(slot) || slot.startsWith(heldSlot(""));
  return !isOther && slot !== abortSlot("");
}

export function joined(one: Clock, other: Clock): Clock {
  return one.map((count, device) => Math.max(count, other[device] ?? 0));
}

export function isWithin(one: Clock, other: Clock): boolean {
  return one.every((count, device) => count <= (other[device] ?? 0));
}

/** The least clocks that the reads allow: a fixed point, because the states do not order the devices' moves. */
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
    // Any quorum of these events has seen at least this much.
    const seen = names.map((_, at) => {
      const counts = events.map((each) => each.clock[at] ?? 0).toSorted((a, b) => a - b);
      return counts[Number(least) - 1] ?? 0;
    });
    clock = joined(clock, seen);
  }
  const returned = ending?.kind === "returned" ? clock : undefined;
  return { sent, returned, hasUndo: written.includes(UNDOABLE) };
}
