/** Gives the loops of random programs a checkpoint after every iteration. */
import type { Stream } from "../../dsl/projection/script.ts";
import { planStreams } from "../../dsl/projection/streams.ts";
import type { Global } from "./steps.ts";

/** With `CHECKPOINTS=1`, the random tests run their bounded loops in segments. */
export const WITH_CHECKPOINTS = process.env["CHECKPOINTS"] === "1";

/** Returns each role's segments of one iteration, for every loop that can have them. */
export function shortSegments(global: Global): ReadonlyMap<string, readonly Stream[]> {
  const { streams } = planStreams(global, () => true);
  return new Map(
    [...streams].map(([role, own]) => [role, own.map((stream) => ({ ...stream, length: 1 }))]),
  );
}

/** Whether a random program is of no use, because the run is meant to test checkpoints and it can have none. */
export function lacksCheckpoints(global: Global, withCheckpoints = WITH_CHECKPOINTS): boolean {
  return withCheckpoints && shortSegments(global).size === 0;
}
