import { expect, it } from "vitest";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";

import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { invoice } from "../../contracts/races/generated/invoice.protocol.ts";
import { pickup } from "../../contracts/races/generated/pickup.protocol.ts";
import { ticker } from "../../contracts/races/generated/ticker.protocol.ts";
import { trials } from "./trials.ts";

const world: VerifyOptions = {
  devices: {},
  faults: 1,
  timeouts: "any",
  meaning: (_, label) =>
    ({ Cheer: { from: ["Left"] }, Score: { from: ["Cheer", "Right"] } })[label],
};

it.each(Object.entries({ ...trials, invoice, ticker }))(
  "%s holds with a crash, and each block can win",
  (name, { scripts }) => {
    const sizes: Record<string, object> = {
      ride: { devices: { driver: 2 } },
      quiz: { turns: 1 },
      agent: { turns: 1 },
    };
    const { counterexamples, unreached, isExhaustive } = verify(scripts, {
      ...world,
      ...sizes[name],
    });
    expect([counterexamples.map(({ steps }) => steps), unreached, isExhaustive]).toEqual([
      [],
      [],
      true,
    ]);
  },
);

it.each([
  ["pickup", "dispatch"],
  ["parcel", "depot"],
] as const)("%s keeps or undoes alike under a server", (name, server) => {
  expect(verify(trials[name].scripts, { ...world, server: [server] })).toMatchObject({
    holds: true,
    isExhaustive: true,
  });
});

it("finds that roles disagree if each names its own winner, when two blocks end at once", () => {
  const withArbiter = (first: (role: string) => string) =>
    Object.fromEntries(
      Object.values(pickup.scripts).map((script) => {
        const steps = script.steps.map((node) =>
          isRaceNode(node) ? { ...node, first: first(script.role) } : { ...node, label: "Cancel" },
        );
        return [script.role, { ...script, steps }];
      }),
    );
  expect(
    verify(
      withArbiter(() => "dispatch"),
      world,
    ).holds,
  ).toBe(true);
  const { counterexamples } = verify(
    withArbiter((role) => role),
    world,
  );
  const { trace = [] } = counterexamples.find(({ property }) => property === "differ") ?? {};
  expect(new Set(trace.flatMap(({ winner }) => winner ?? [])).size).toBe(2);
});

it("has the same outcomes without its reductions", () => {
  const reductions = { order: false, dead: false, steps: false, view: false };
  const options = { ...world, timeouts: "late" } as const;
  const { scripts } = trials.approval;
  expect(verify(scripts, { ...options, reductions }).outcomes).toEqual(
    verify(scripts, options).outcomes,
  );
});

it.each(["approval", "pickup", "search"] as const)(
  "%s has the same outcomes if every role can time out in every block",
  (name) => {
    const { scripts } = trials[name];
    const reduced = verify(scripts, world);
    const whole = verify(scripts, { ...world, reductions: { dead: false } });
    expect([whole.isExhaustive, whole.outcomes]).toEqual([true, reduced.outcomes]);
    expect(reduced.states).toBeLessThan(whole.states);
  },
);
