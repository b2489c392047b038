/** A random choreography means the same when each iteration of a loop is a segment of its own. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../dsl/check/check.ts";
import { planStreams } from "../../dsl/projection/streams.ts";
import { seedOfRun, sized } from "../seed.ts";
import { isBlurred } from "./blurred.ts";
import { randomCaller, randomChoreography } from "./choreography.ts";
import { difference, scriptsOf } from "./play.ts";
import { smallest } from "./smaller.ts";
import type { Global } from "./steps.ts";

function segmented(global: Global) {
  if (checkGlobal(global).length > 0 || isBlurred(global)) return undefined;
  const { streams } = planStreams(global, () => true);
  const scripts = Object.entries(scriptsOf(global)).map(([role, script]) => {
    const own = streams.get(role)?.map((stream) => ({ ...stream, length: 1 }));
    return [role, { ...script, ...(own && { streams: own }) }] as const;
  });
  return streams.size === 0 ? undefined : Object.fromEntries(scripts);
}

async function fault(global: Global): Promise<string | undefined> {
  const scripts = segmented(global);
  for (let schedule = 0; scripts !== undefined && schedule < sized(1, 4); schedule += 1) {
    const found = await difference(global, schedule, scripts);
    if (found !== undefined) return found;
  }
  return undefined;
}

it("roles that count and roles that follow do the same in segments", { timeout: 1e9 }, async () => {
  const found: string[] = [];
  const tried = { all: 0, following: 0 };
  for (let seed = seedOfRun(); tried.all < sized(60, 1000) && found.length < 5; seed += 1) {
    const global = (seed % 4 === 0 ? randomCaller : randomChoreography)(seed);
    const scripts = Object.values(segmented(global) ?? {});
    if (scripts.length === 0) continue;
    tried.all += 1;
    if (scripts.some(({ streams = [] }) => streams.some(({ follows }) => follows === true)))
      tried.following += 1;
    if ((await fault(global)) === undefined) continue;
    const small = await smallest(global, async (each) => (await fault(each)) !== undefined);
    found.push(`seed ${seed}: ${small.session}: ${await fault(small)}`);
  }
  expect(found).toEqual([]);
  expect(tried.following).toBeGreaterThan(5);
});
