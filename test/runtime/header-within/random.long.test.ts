/** In random choreographies, an author that keeps the head's `within` is never timed out. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { calleesIn } from "../../../dsl/model/global.ts";
import { isBlurred } from "../../fuzz/blurred.ts";
import { randomCaller, randomChoreography } from "../../fuzz/choreography.ts";
import { globalOf } from "../../fuzz/steps.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { TimedRun } from "./run.ts";
import { Slowing, params } from "./slowing.ts";

/** What went wrong, or `undefined` if the choreography of this seed is refused. */
async function faultsOf(seed: number): Promise<readonly string[] | undefined> {
  const run = new TimedRun();
  const slowing = new Slowing(run, seed);
  const global = slowing.global(seed % 10 === 0 ? randomCaller(seed) : randomChoreography(seed));
  const all = [
    global,
    ...calleesIn(global.steps).map((each) => globalOf(each.roles, each.steps, each)),
  ];
  if (all.some((each) => checkGlobal(each).length > 0) || isBlurred(global)) return undefined;
  const errors = (await run.play(global, params)).flatMap(({ error }) => error ?? []);
  const late = errors.filter(({ code }) => code === "Timeout").map(({ message }) => message);
  const missed = run.notices.flatMap((notice) =>
    errors.length === 0 &&
    notice.kind === "received" &&
    notice.from.length === 0 &&
    slowing.punctual.has(notice.step)
      ? `${notice.device} went on without ${notice.step}`
      : [],
  );
  return [...late, ...missed].map((fault) => `seed ${seed}: ${global.session}: ${fault}`);
}

it(
  "no wait ends while every author takes just under the header's within",
  { timeout: 1e9 },
  async () => {
    const first = seedOfRun();
    const found: (readonly string[] | undefined)[] = [];
    for (let seed = first; seed < first + sized(70, 1500); seed += 1)
      found.push(await faultsOf(seed));
    const accepted = found.filter((faults) => faults !== undefined);
    expect(accepted.flat()).toEqual([]);
    expect(accepted.length).toBeGreaterThan(30);
  },
);
