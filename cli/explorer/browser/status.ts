/**
 * Computes and describes the status of each participant at a given point of a run. A *lane* is one
 * device in one role, and a *moment* is one action in a lane.
 */
import { durationText } from "../../output/duration.ts";
import { nameOf } from "../model.ts";
import type { Moment, ShownRun, ShownWait } from "../model.ts";

export interface Status {
  /** The lane's most recent moment. Absent if the lane has done nothing yet. */
  readonly last?: Moment;
  /** The wait that the lane (one device in one role) is in at this moment, if any. */
  readonly wait?: ShownWait;
}

/**
 * An index that finds each lane's status at any moment by binary search, without scanning the run.
 */
export class StatusIndex {
  readonly #run: ShownRun;
  /**
   * The indexes of the moments (actions) of each lane (one device in one role), in order. `#waits`
   * holds each lane's waits in the same way.
   */
  readonly #moments: readonly (readonly number[])[];
  readonly #waits: readonly (readonly ShownWait[])[];

  constructor(run: ShownRun) {
    this.#run = run;
    const moments: number[][] = run.lanes.map(() => []);
    const waits: ShownWait[][] = run.lanes.map(() => []);
    run.moments.forEach(({ lane }, at) => moments[lane]?.push(at));
    for (const wait of run.waits) waits[wait.lane]?.push(wait);
    this.#moments = moments;
    this.#waits = waits;
  }

  /** Returns the status of each lane just after moment `now`. */
  at(now: number): readonly Status[] {
    return this.#run.lanes.map((_, lane) => {
      const at = lastUntil(this.#moments[lane] ?? [], now, (each) => each);
      const last = at === undefined ? undefined : this.#run.moments[at];
      const wait = lastUntil(this.#waits[lane] ?? [], now, ({ from }) => from);
      const isOpen = wait !== undefined && (wait.to ?? Infinity) > now;
      return { ...(last && { last }), ...(isOpen && { wait }) };
    });
  }
}

/** Returns the last item of a sorted list whose number is at most `now`. */
function lastUntil<T>(
  list: readonly T[],
  now: number,
  numberOf: (item: T) => number,
): T | undefined {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const item = list[middle];
    if (item !== undefined && numberOf(item) <= now) low = middle + 1;
    else high = middle;
  }
  return list[low - 1];
}

/**
 * Describes a wait as a phrase that follows the device's name, such as "waits for Bid from alice".
 * A wait without a deadline reads "lacks Bid from alice". It may have been inferred from the
 * recorded messages, which show that one is missing but not that the device was waiting for it.
 */
export function waitInWords({ step, missing, have, need, until, isPrompt }: ShownWait): string {
  const deadline = until === undefined ? "" : `, until ${durationText(until)} after the start`;
  if (isPrompt === true) return `is asked for ${step}${deadline}`;
  // A wait without a message name is for the peers to confirm the session's end.
  if (step === "") return `waits for ${listed(missing, "and")} to confirm`;
  const left = need - have;
  const what =
    left > 0 && left < missing.length
      ? `${left} more ${step} from ${listed(missing, "or")}`
      : `${step} from ${listed(missing, "and")}`;
  return until === undefined ? `lacks ${what}` : `waits for ${what}${deadline}`;
}

/** Describes a moment as a sentence, such as "buyer sends Order". */
export function momentInWords({ moments, lanes }: ShownRun, at: number): string {
  const moment = moments[at];
  return moment === undefined ? "nothing happens" : `${nameOf(lanes[moment.lane])} ${moment.text}`;
}

/** Describes which devices have finished, aborted or not finished by the end of a run. */
export function outcomeInWords({ moments, lanes }: ShownRun): string {
  const ends = new Map(
    moments
      .filter(({ kind }) => kind === "returned" || kind === "aborted")
      .map(({ lane, kind }) => [lane, kind]),
  );
  const endOf = (device: string): string => {
    const own = new Set(
      lanes.flatMap((lane, at) => (nameOf(lane) === device ? [ends.get(at)] : [])),
    );
    if (own.has("aborted")) return "aborted";
    return own.has(undefined) ? "not finished" : "finished";
  };
  const devices = [...new Set(lanes.map(nameOf))];
  const ending = (end: string) =>
    listed(
      devices.filter((device) => endOf(device) === end),
      "and",
    );
  return [...new Set(devices.map(endOf))].map((end) => `${ending(end)} ${end}`).join("; ");
}

function listed(names: readonly string[], last: string): string {
  const [end = "nobody", ...others] = names.toReversed();
  return others.length === 0 ? end : `${others.toReversed().join(", ")} ${last} ${end}`;
}

/**
 * Returns the index of the first moment at which two runs take different actions. If all actions
 * match, returns the first moment that differs in time or content.
 */
export function firstDifference(one: ShownRun, other: ShownRun): number | undefined {
  const actionText = (run: ShownRun, at: number) =>
    `${run.lanes[run.moments[at]?.lane ?? -1]?.role} ${momentInWords(run, at)}`;
  const detail = ({ moments }: ShownRun, at: number) =>
    `${moments[at]?.epoch} ${moments[at]?.more}`;
  const all = Array.from({ length: Math.max(one.moments.length, other.moments.length) });
  return [actionText, detail]
    .map((of) => all.findIndex((_, at) => of(one, at) !== of(other, at)))
    .find((at) => at >= 0);
}
