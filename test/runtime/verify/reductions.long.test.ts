/** What a search leaves out shows nothing new: with it and without, runs end in the same ways. */
import { describe, expect, it } from "vitest";
import type { Reductions } from "../../../runtime/verify/search.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { sized } from "../../seed.ts";
import { modelOf, withOptions } from "./fixtures.ts";
import { worlds } from "./worlds.ts";

const off: Readonly<Record<string, Reductions>> = {
  view: { view: false },
  steps: { steps: false },
  order: { order: false },
  symmetry: { symmetry: false },
  dead: { dead: false },
  "all but view": { steps: false, order: false, symmetry: false, dead: false },
  all: { view: false, steps: false, order: false, symmetry: false, dead: false },
};

/** Each protocol with each kind of timeout, without and with a crash, with at most two of a family. */
const configurationsOf = (all: typeof worlds) =>
  [...new Map(all.map((world) => [world.scripts, world])).values()].flatMap(
    ({ name, scripts, options }) =>
      (["none", "any", "late"] as const).flatMap((timeouts) =>
        [0, 1].map((faults) => {
          const families = Object.keys(options.devices).map((role) => [role, 2] as const);
          const world: VerifyOptions = {
            ...options,
            devices: Object.fromEntries(families),
            timeouts,
            faults,
          };
          return { name: `${name}: ${timeouts}, ${faults}`, scripts, world };
        }),
      ),
  );

describe.each(Object.entries(off))("without the reduction of %s", (which, reductions) => {
  // Single deliveries make the models of whole choreographies slow, and too large with no other reduction.
  const count = { all: 0, view: sized(2, 4) }[which];
  const configurations = configurationsOf([...worlds, ...withOptions.slice(0, count)]);

  it("the verdict and the outcomes are the same, and the states more", () => {
    let [fewer, more] = [0, 0];
    for (const { name, scripts, world } of configurations) {
      const reduced = verify(scripts, world);
      const whole = verify(scripts, { ...world, reductions });
      const seen = ({ outcomes, unreached, counterexamples }: typeof whole) => ({
        name,
        outcomes,
        unreached,
        broken: counterexamples.map(({ property }) => property).toSorted(),
      });
      expect(whole.isExhaustive, name).toBe(true);
      expect(seen(reduced)).toEqual(seen(whole));
      fewer += reduced.states;
      more += whole.states;
    }
    expect(fewer).toBeLessThan(more);
  });
});

it.each([
  modelOf("fixtures/protocols/paxos", "paxos", 2),
  modelOf("fixtures/protocols/paxos", "paxos", 3, sized(1, 2)),
])("$name has the same outcomes with its dead data", { timeout: 1e9 }, ({ scripts, options }) => {
  for (const timeouts of ["none", "late", "any"] as const) {
    // Three nodes with two ballots and a crash have more than five million such states.
    const faults = options.devices["node"] === 3 ? sized(1, 0) : 1;
    const world = { ...options, timeouts, faults, limit: 5_000_000 };
    const reduced = verify(scripts, world);
    const whole = verify(scripts, { ...world, reductions: { dead: false } });
    expect([whole.isExhaustive, whole.outcomes]).toEqual([true, reduced.outcomes]);
    expect(reduced.states).toBeLessThan(whole.states);
  }
});
