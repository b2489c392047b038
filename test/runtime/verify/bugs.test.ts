/** Protocols that err: each mistake is found, by the shortest run that shows it. */
import { describe, expect, it } from "vitest";
import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { give } from "./scripts.ts";
import { calm, earliest, lottery, offer, ownKeys, printers, worlds } from "./worlds.ts";

/** Each broken property, and the steps that show it. */
function broken(scripts: Parameters<typeof verify>[0], options: VerifyOptions) {
  const { counterexamples } = verify(scripts, options);
  return Object.fromEntries(counterexamples.map(({ property, steps }) => [property, steps]));
}

describe("a key from a quorum", () => {
  const world = { ...calm, devices: { participant: 3 } };

  it("differs where each device aggregates its own view", () => {
    expect(broken(ownKeys, world)).toMatchInlineSnapshot(`
      {
        "differ": [
          "participant 1 writes Commit",
          "participant 2 writes Commit",
          "participant 1 receives Commit from participant 1, participant 2",
          "participant 2 receives Commit from participant 1, participant 2",
          "participant 3 writes Commit",
          "participant 3 receives Commit from participant 1, participant 2, participant 3",
          "participant 3 writes Reveal",
          "participant 2 writes Reveal",
          "participant 3 receives Reveal from participant 2, participant 3",
          "participant 3 completes",
          "participant 1 writes Reveal",
          "participant 1 receives Reveal from participant 1, participant 3",
          "participant 1 completes",
        ],
      }
    `);
  });

  it("is one where all quorums give the same, or all are waited for", () => {
    expect(broken(ownKeys, { ...world, meaning: () => ({ from: [] }) })).toEqual({});
    expect(broken(ownKeys, { ...world, params: { threshold: 3 } })).toEqual({});
  });
});

describe("a lock by lottery", () => {
  const world = { ...calm, devices: { member: 3 } };

  it("has two holders where fewer than all requests are looked at", () => {
    expect(broken(lottery, { ...world, params: { quorum: 2 } })).toMatchInlineSnapshot(`
      {
        "holders": [
          "member 1 writes Request",
          "member 2 writes Request",
          "member 1 receives Request from member 1, member 2",
          "member 3 writes Request",
          "member 3 receives Request from member 1, member 3",
          "member 3 chooses Hold",
          "member 1 chooses Hold",
          "member 3 writes Hold",
          "member 1 writes Hold",
        ],
      }
    `);
  });

  it("has one where all are", () => {
    expect(broken(lottery, { ...world, params: { quorum: 3 } })).toEqual({});
  });
});

describe("a wait without a timeout", () => {
  it("is for ever where the other crashes", () => {
    expect(broken(offer, { ...calm, faults: 1 })).toMatchInlineSnapshot(`
      {
        "stuck": [
          "alice crashes",
        ],
      }
    `);
  });

  it("ends with a timeout, or where nobody crashes", () => {
    expect(broken(offer, calm)).toEqual({});
    expect(broken(offer, { ...calm, faults: 1, timeouts: "late" })).toEqual({});
  });
});

it("a role whose script names no result has none that could differ", () => {
  const { bob, alice } = offer;
  const steps = [...alice.steps.slice(0, -1), give("Offer")];
  expect(broken({ bob, alice: { ...alice, steps } }, calm)).toEqual({});
});

describe("two locks", () => {
  it("stop two devices that take them in opposite order", () => {
    expect(broken(printers("Paper", "Ink"), calm)).toMatchInlineSnapshot(`
      {
        "stuck": [
          "alice takes part in Ink",
          "bob takes part in Paper",
        ],
      }
    `);
  });

  it("are taken one after the other in the same order", () => {
    expect(broken(printers("Ink", "Paper"), calm)).toEqual({});
  });
});

it("every device counts its own event, unless it had no answer in time", () => {
  const alone = { ...calm, devices: { member: 1 }, timeouts: "any" } as const;
  expect(broken(earliest, alone)).toMatchInlineSnapshot(`
    {
      "stuck": [
        "member 1 has no answer for Request",
        "member 1 receives Request from nobody",
      ],
    }
  `);
});

it("of the worlds that are compared with and without reductions, these err", () => {
  const found = worlds.map(({ name, scripts, options }) => [
    name,
    Object.keys(broken(scripts, options)),
  ]);
  expect(Object.fromEntries(found)).toMatchInlineSnapshot(`
    {
      "a detour that can be left out": [],
      "a door for whoever comes": [
        "holders",
      ],
      "a lottery of two in three": [
        "holders",
      ],
      "a story in turns": [],
      "a survey with a crash, late": [],
      "an offer that a third ends": [],
      "an offer, with a crash": [
        "stuck",
      ],
      "locks in opposite order": [
        "stuck",
      ],
      "own keys": [
        "differ",
      ],
    }
  `);
});

it("gives each step of a counterexample as data", () => {
  const [found] = verify(ownKeys, { ...calm, devices: { participant: 3 } }).counterexamples;
  expect(found?.trace.slice(1, 3)).toMatchObject([
    { device: "participant 2", kind: "writes", label: "Commit" },
    {
      device: "participant 1",
      kind: "reads",
      label: "Commit",
      from: ["participant 1", "participant 2"],
    },
  ]);
  expect(found?.trace.at(-1)).toMatchObject({ kind: "returns" });
});
