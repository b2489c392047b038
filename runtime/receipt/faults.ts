/**
 * Lists the faults in a receipt: those proved by a device's own conflicting events, and those
 * alleged in other devices' records.
 */
import type { SignedEvent } from "../event/envelope.ts";
import { blamesOf, recordStep } from "../event/record.ts";
import { printable } from "../event/show.ts";
import type { SessionIndex } from "../ledger/session-index.ts";
import type { Wording } from "./wording.ts";

/** @tier advanced */
export interface ReceiptFault {
  /** Id of the device that is at fault. */
  readonly device: string;
  readonly what: string;
  /** The numbers of the receipt's events that are cited as evidence, from 1. */
  readonly events: readonly number[];
  /**
   * Ids of the accusing devices. Empty if the events contradict each other, which anyone can
   * verify.
   */
  readonly saidBy: readonly string[];
}

type Events = readonly SignedEvent[];
/** Each event's number in the receipt, from 1, by its hash. */
type Numbers = ReadonlyMap<string, number>;

/**
 * Returns the faults in one session's events.
 * @param prefix the path that precedes step names in the session of a call
 */
export function faultsOf(
  index: SessionIndex,
  events: Events,
  numbers: Numbers,
  prefix: string,
  wording: Wording,
): readonly ReceiptFault[] {
  return [...contradictions(index, events, numbers, prefix, wording), ...blames(events, numbers)];
}

/**
 * Returns the faults that a device's own events prove: two contents for one step (equivocation), or
 * two events with one sequence number (fork).
 */
function contradictions(
  index: SessionIndex,
  events: Events,
  numbers: Numbers,
  prefix: string,
  wording: Wording,
): readonly ReceiptFault[] {
  const faults = new Map<string, ReceiptFault>();
  const add = (device: string, what: string, hashes: readonly string[]): void => {
    const pair = numbersOf(hashes, numbers);
    const key = pair.join();
    if (pair.length > 0 && !faults.has(key))
      faults.set(key, { device, what, events: pair, saidBy: [] });
  };
  for (const event of events) {
    const { author, step, iteration } = event;
    add(author, wording.equivocation(prefix + step, iteration), index.equivocation(event));
  }
  // An equivocation is often a fork too, and the same pair of events is reported only once.
  for (const { author, nonce, hashes } of index.forks())
    add(author, wording.fork(nonce + 1), hashes);
  return [...faults.values()];
}

/** Returns the accusations in the roles' end records, merged by accused device and reason. */
function blames(events: Events, numbers: Numbers): readonly ReceiptFault[] {
  const faults = new Map<string, ReceiptFault>();
  for (const { author, step, payload } of events) {
    if (recordStep(step) === undefined) continue;
    for (const { device, reason, evidence } of blamesOf(payload)) {
      const key = `${device} ${reason}`;
      const { saidBy = [], events: before = [] } = faults.get(key) ?? {};
      faults.set(key, {
        device: printable(device),
        what: printable(reason),
        events: [...new Set([...before, ...numbersOf(evidence, numbers)])].toSorted(
          (a, b) => a - b,
        ),
        saidBy: [...new Set([...saidBy, author])].toSorted(),
      });
    }
  }
  return [...faults.values()];
}

function numbersOf(hashes: readonly string[], numbers: Numbers): readonly number[] {
  return hashes.flatMap((hash) => numbers.get(hash) ?? []).toSorted((a, b) => a - b);
}
