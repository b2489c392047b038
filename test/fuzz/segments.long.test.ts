/** A random choreography means the same when each iteration of a loop is a segment of its own. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../dsl/check/check.ts";
import type { Branch } from "../../dsl/model/global.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { seedOfRun, sized } from "../seed.ts";
import { isBlurred } from "./blurred.ts";
import { shortSegments } from "./checkpoints.ts";
import { randomCaller, randomChoreography } from "./choreography.ts";
import { difference, scriptsOf } from "./play.ts";
import { smallest } from "./smaller.ts";
import type { Global } from "./steps.ts";

const KINDS = ["stream", "bounded loop"] as const;
type Kind = (typeof KINDS)[number];

/** Returns the steps with every loop as a stream, which can run in segments in more places than a bounded loop. */
function unbounded(steps: Global["steps"]): Global["steps"] {
  const parts = (all: readonly Branch<unknown>[]) =>
    all.map((part) => ({ ...part, steps: unbounded(part.steps) }));
  return steps.map((step) => {
    if (step.verb === "rec")
      return { ...step, atMost: UNTIL_CANCELLED, steps: unbounded(step.steps) };
    if (step.verb === "choice") return { ...step, branches: parts(step.branches) };
    return step.verb === "parallel" ? { ...step, blocks: parts(step.blocks) } : step;
  });
}

function segmented(global: Global, kind: Kind) {
  if (checkGlobal(global).length > 0 || isBlurred(global)) return undefined;
  const streams = shortSegments(
    kind === "stream" ? { ...global, steps: unbounded(global.steps) } : global,
  );
  const scripts = Object.entries(scriptsOf(global, false)).map(([role, script]) => {
    const own = streams.get(role);
    return [role, { ...script, ...(own && { streams: own }) }] as const;
  });
  return streams.size === 0 ? undefined : Object.fromEntries(scripts);
}

async function fault(global: Global, kind: Kind): Promise<string | undefined> {
  const scripts = segmented(global, kind);
  for (let schedule = 0; scripts !== undefined && schedule < sized(1, 4); schedule += 1) {
    const found = await difference(global, schedule, scripts);
    if (found !== undefined) return found;
  }
  return undefined;
}

it.for(KINDS)(
  "roles that count and that follow do the same in a %s",
  { timeout: 1e9 },
  async (kind) => {
    const found: string[] = [];
    const tried = { all: 0, following: 0 };
    for (let seed = seedOfRun(); tried.all < sized(60, 1000) && found.length < 5; seed += 1) {
      const global = (seed % 4 === 0 ? randomCaller : randomChoreography)(seed);
      const scripts = Object.values(segmented(global, kind) ?? {});
      if (scripts.length === 0) continue;
      tried.all += 1;
      if (scripts.some(({ streams = [] }) => streams.some(({ follows }) => follows === true)))
        tried.following += 1;
      if ((await fault(global, kind)) === undefined) continue;
      const small = await smallest(global, async (each) => (await fault(each, kind)) !== undefined);
      found.push(`seed ${seed}: ${small.session}: ${await fault(small, kind)}`);
    }
    expect(found).toEqual([]);
    expect(tried.following).toBeGreaterThan(5);
  },
);
