/** Where everybody stands at a moment of a run, and why. */
import type { Moment, ShownRun, ShownWait } from "../model.ts";

export interface Status {
  /** The last that the lane did; missing where it has done nothing yet. */
  readonly last?: Moment;
  /** What it waits for now. */
  readonly wait?: ShownWait;
}

/** Finds who stands where without going through the whole run. */
export class Whereabouts {
  readonly #run: ShownRun;
  /** Of each lane, the numbers of its moments, and its waits, both in their order. */
  readonly #moments: readonly (readonly number[])[];
  readonly #waits: readonly (readonly ShownWait[])[];

  constructor(run: ShownRun) {
    this.#run = run;
    const moments: number[][] = run.lanes.map(() => []);
    const waits: ShownWait[][] = run.lanes.map(() => []);
    run.moments.forEach(({ lane }, at) => moments[lane]?.push(at));
    for (const wait of run.waits) waits[wait.lane]?.push(wait);
    [this.#moments, this.#waits] = [moments, waits];
  }

  /** The status of each lane once moment `now` has happened. */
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

/** The last of a sorted list that is not after `now`. */
function lastUntil<T>(
  list: readonly T[],
  now: number,
  numberOf: (item: T) => number,
): T | undefined {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const item = list[middle];
    if (item !== undefined && numberOf(item) <= now) low = middle + 1;
    else high = middle;
  }
  return list[low - 1];
}

/** Why a device waits, as one goes on after its name. */
export function whyItWaits({ step, missing, have, need, until }: ShownWait): string {
  const end = until === undefined ? "" : ` It gives up in epoch ${until}.`;
  if (step === "") return `waits until ${listed(missing, "and")} came to the same end.`;
  const left = need - have;
  if (left > 0 && left < missing.length) {
    return `waits for ${left} more ${step}: of ${listed(missing, "or")}.${end}`;
  }
  return `waits for ${step} of ${listed(missing, "and")}.${end}`;
}

function listed(names: readonly string[], last: string): string {
  const [end = "nobody", ...others] = names.toReversed();
  return others.length === 0 ? end : `${others.toReversed().join(", ")} ${last} ${end}`;
}

/** The number of the first moment in which two runs differ; missing where they are the same. */
export function momentOfParting(one: ShownRun, other: ShownRun): number | undefined {
  const said = ({ moments, lanes }: ShownRun, at: number): string => {
    const moment = moments[at];
    const { device = "", role = "" } = lanes[moment?.lane ?? -1] ?? {};
    return `${device} ${role} ${moment?.text ?? ""}`;
  };
  const longest = Math.max(one.moments.length, other.moments.length);
  const at = Array.from({ length: longest }).findIndex(
    (_, each) => said(one, each) !== said(other, each),
  );
  return at < 0 ? undefined : at;
}
