/** Puts measured test files into the plan. */
import { BUDGET, total } from "./plan.ts";
import type { Plan, Times } from "./plan.ts";

export const PLACES = ["quick", "shard"] as const;
export type Place = (typeof PLACES)[number];

function only(times: Times, keeps: (file: string) => boolean): Times {
  const entries = Object.entries(times).filter(([file]) => keeps(file));
  return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Returns the plan with the `measured` times, and without the files that are no longer among `files`. A measured file
 * keeps its place, unless `into` names the other or its shard is full. It then goes to the shortest shard, as a new
 * file does, or opens a shard if that is full too.
 */
export function deal(plan: Plan, measured: Times, files: readonly string[], into?: Place): Plan {
  const exists = (file: string): boolean => files.includes(file);
  const stays = (file: string): boolean => exists(file) && !(file in measured);
  const isQuick = (file: string): boolean =>
    into === undefined ? file in plan.quick : into === "quick";
  const shards = plan.shards.map((shard): Record<string, number> => ({ ...only(shard, stays) }));
  const formerShard = (file: string): number => plan.shards.findIndex((shard) => file in shard);
  const isNew = (file: string): number => Number(formerShard(file) === -1);
  // New files come last, so that they cannot take the room of a file that has a shard.
  const dealt = Object.entries(only(measured, (file) => !isQuick(file))).toSorted(
    ([a, secondsOfA], [b, secondsOfB]) => isNew(a) - isNew(b) || secondsOfB - secondsOfA,
  );
  for (const [file, seconds] of dealt) {
    const shard = [
      shards[formerShard(file)],
      ...shards.toSorted((a, b) => total(a) - total(b)),
    ].find((each) => each !== undefined && total(each) + seconds <= BUDGET.shard);
    if (shard === undefined) shards.push({ [file]: seconds });
    else shard[file] = seconds;
  }
  return {
    ...plan,
    quick: only({ ...only(plan.quick, stays), ...only(measured, isQuick) }, exists),
    shards: shards
      .map((shard) => only(shard, exists))
      .filter((shard) => Object.keys(shard).length > 0),
  };
}
