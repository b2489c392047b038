/** Choreographies that once went wrong. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../dsl/check/check.ts";
import { difference } from "./play.ts";
import { again, call, choice, globalOf, parallel, rec, tell, tellAsNamed } from "./steps.ts";
import type { List, Step } from "./steps.ts";

const roles = { p: "one", q: "one", r: "one" } as const;

const loop = (): Step =>
  rec("Loop", tell("A3", "q"), choice("p", [tell("A4", "p"), again("Loop")], [tell("A5", "p")]));

const found: Readonly<Record<string, List>> = {
  "two branches contain the same loop": [
    choice("p", [tell("A1", "p"), loop()], [tell("A2", "p"), loop()]),
  ],
  "a loop stands in one of the branches that a role is not told of": [
    choice(
      "p",
      [
        tell("P1", "p", "q"),
        rec("Loop", choice("p", [tell("A2", "p"), again("Loop")], [tell("A3", "p")])),
      ],
      [tell("A4", "p")],
    ),
  ],
  "a loop follows a choice that only some are told of": [
    choice("p", [tell("P1", "p", "r")], [tell("P2", "p", "q")]),
    rec("Loop", choice("p", [tell("A3", "p")], [tell("P4", "p", "r"), again("Loop")])),
  ],
  "in each turn a step may be missing, and its role writes in a block beside it, too": [
    rec(
      "Loop",
      parallel([tell("A1", "p")], [{ ...tell("P2", "p"), onTimeout: "absent" } as Step]),
      tell("A3", "q"),
      choice("p", [tell("A4", "p")], [tell("A5", "p"), again("Loop")]),
    ),
  ],
};

it.each(Object.entries(found))("%s", async (_, steps) => {
  const global = globalOf(roles, steps);
  expect(checkGlobal(global)).toEqual([]);
  for (let schedule = 0; schedule < 10; schedule += 1) {
    expect(await difference(global, schedule), global.session).toBeUndefined();
  }
});

/** Who writes is worked out from what is given to everyone; what is said does not matter here. */
const named = (label: string): Step =>
  ({ ...tellAsNamed(label), payload: () => ({ text: "I" }) }) as Step;

it.each([
  [
    "some are not told that a loop was left",
    { p: "one", q: "one", f: "many" },
    [
      rec("Loop1", choice("p", [tell("A3", "p"), again("Loop1")], [tell("P4", "p", "q")])),
      tell("A5", "p"),
      named("A9"),
    ],
  ],
  [
    "one of a family has sent what the others do not know",
    { p: "one", f: "many" },
    [tellAsNamed("A2", "p"), named("A1"), named("A20")],
  ],
] as const)("all come to the same member, though %s", async (_, players, steps) => {
  const global = globalOf(players, steps);
  expect(checkGlobal(global)).toEqual([]);
  expect(await difference(global, 0)).toBeUndefined();
});

it("who sleeps in what is called is late by all of it", async () => {
  const nap = { verb: "wait", label: "Nap", at: "p", epochs: 20 } as const;
  const inner = globalOf({ p: "one", q: "one" }, [nap, tell("A1", "p")], { name: "inner" });
  const outer = (within: number) =>
    globalOf(roles, [call("Sub", inner), { ...tell("A2", "p"), within } as Step]);
  expect(checkGlobal(outer(19)).map(({ code }) => code)).toEqual(["AURA1602"]);
  // The one who waits gives up before the others have written what they should.
  expect(await difference(outer(19), 0)).toMatch(/^not so: alice wrote A1/);
  expect(checkGlobal(outer(20))).toEqual([]);
  // The rule takes messages as immediate; here one is up to two epochs on its way.
  for (let schedule = 0; schedule < 10; schedule += 1) {
    expect(await difference(outer(22), schedule)).toBeUndefined();
  }
});
