/** Seeds with which the random contracts have found a fault in `history`. */
import { expect, it } from "vitest";
import { everyone } from "../../../dsl/model/role.ts";
import { randomCaller } from "../choreography.ts";
import { racesFrom } from "../races.ts";
import { again, choice, compute, globalOf, rec, tell } from "../steps.ts";
import type { List, Step } from "../steps.ts";
import { findingsOnRuns, findingsOnService } from "./findings.ts";
import { programsFrom, programsOf } from "./programs.ts";

it("discards the message of a call that opens after its block has lost a repeated race", async () => {
  const { faults, inCalls } = await findingsOnRuns(await programsFrom(31_734_134, 1));
  expect(faults).toEqual([]);
  expect(inCalls).toBeGreaterThan(0);
});

it("gives the turn of a message that leaves a loop by everyone's choice, on runs", async () => {
  const { faults, shown } = await findingsOnRuns(await programsOf(racesFrom(1_511_847_880, 1)));
  expect(faults).toEqual([]);
  expect(shown).toBeGreaterThan(0);
});

it("gives the turn of a message that leaves a loop by everyone's choice, on a service", async () => {
  const seed = 1_511_848_107;
  const programs = await programsOf([[seed, randomCaller(seed)]]);
  const { faults, inCalls } = await findingsOnService("SQLite", programs);
  expect(faults).toEqual([]);
  expect(inCalls).toBeGreaterThan(0);
});

/** A loop in which everyone chooses between two branches that repeat it and one that leaves it. */
function loopOf(one: Step, other: Step, ...exit: List): Step {
  const repeats = [one, other].map((step) => [step, again("Loop")]);
  return rec("Loop", tell("A14", "p"), choice(everyone, ...repeats, exit));
}

const unheard = loopOf(
  tell("A15", "p"),
  tell("A11", "p"),
  tell("P16", "p", "q"),
  tell("P17", "r", "q"),
);

it.each([
  [
    "the branches have different authors",
    loopOf(tell("A15", "q"), tell("A11", "r"), tell("A16", "p")),
  ],
  [
    "only the exit has a message",
    loopOf(compute("P15", "p"), compute("P11", "p"), tell("P16", "q", "r")),
  ],
  [
    "the author cannot count an outer loop",
    rec(
      "Outer",
      choice(
        "p",
        [tell("P12", "p", "q"), again("Outer")],
        [tell("P19", "p", "q"), again("Outer")],
        [tell("A13", "p"), unheard, again("Outer")],
        [tell("A18", "p")],
      ),
    ),
  ],
])("gives the turns in a loop with a choice by everyone, if %s", async (_, loop) => {
  // The choices follow from a hash of the earlier messages, so each opening takes other branches.
  const programs = await programsOf(
    [1, 2, 3, 4, 5].map((seed) => [
      seed,
      globalOf({ p: "one", q: "one", r: "one" }, [tell(`A${seed}`, "p"), loop]),
    ]),
  );
  const { faults, shown } = await findingsOnRuns(programs);
  expect(faults).toEqual([]);
  expect(shown).toBeGreaterThan(0);
});
