/** Each property finds what it is there for; those that a whole protocol breaks are in `bugs.test.ts`. */
import { describe, expect, it } from "vitest";
import { rejected } from "../../../dsl/model/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { properties } from "../../../runtime/simulator/runs/properties.ts";
import { Simulation, runScenario, trialOf } from "../../../runtime/simulator/index.ts";
import type { Scenario, Trial } from "../../../runtime/simulator/index.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { compute, gather, say, scriptOf, sleep } from "../scripts.ts";
import { poll } from "./poll.ts";

const calm: Scenario = {
  seed: 1,
  devices: ["alice", "bob"],
  threshold: 2,
  healed: 0,
  strategy: "in-order",
  network: {},
  faults: [],
};

const done = compute("Done", () => "done");

function member(...steps: readonly ScriptNode[]): Trial {
  const key = Uint8Array.from({ length: 32 }, (_, index) => index);
  return trialOf({
    scripts: { member: scriptOf("member", ...steps, done) },
    begin: () => ({ inputs: () => ({ key }) }),
  });
}

async function brokenBy(trial: Trial): Promise<readonly string[]> {
  return (await runScenario(trial, calm)).broken.map(
    ({ property, what }) => `${property}: ${what}`,
  );
}

describe("what is found", () => {
  it("a secret in an event, as bytes or in hex", async () => {
    const tell = say("Tell", ({ device }: { readonly device: { readonly key: Uint8Array } }) => ({
      text: `my key is ${toHex(device.key)}`,
    }));
    const told = await brokenBy(member(tell, gather("Tell", "member", "all")));
    expect(told.join("\n")).toMatch(/secrecy: a secret of alice appears in the Tell event of \w+/);
  });

  it("blame of an honest device", async () => {
    const vote = gather("Vote", "member", "all", () => rejected("Ugly", "no vote is nice"));
    const told = await brokenBy(member(say("Vote", "yes"), vote));
    expect(told).toContain("blame: alice blames alice, which was honest, for Ugly");
  });

  it("an action that throws", async () => {
    const fall = compute("Fall", () => {
      throw new TypeError("ouch");
    });
    expect(await brokenBy(member(fall))).toContainEqual(
      expect.stringMatching(/^reasons: alice failed/),
    );
  });

  it("a payload that the event refuses, as without the trial's parameters", async () => {
    const tell = say("Tell", () => ({ text: undefined }));
    expect(await brokenBy(member(tell))).toContainEqual(
      expect.stringMatching(/^reasons: alice failed: .*invalid payload for /),
    );
  });

  it("a result that one device has and another lacks", async () => {
    const known = ({ self }: { readonly self: string }) => (self === "alice" ? "tea" : undefined);
    const vote = [say("Vote", "yes"), gather("Vote", "member", "all")];
    const voter = scriptOf("member", ...vote, compute("Choice", known));
    expect(await brokenBy(trialOf({ scripts: { member: voter } }))).toEqual([
      'agreement: alice and bob differ in their result: "tea", and null',
    ]);
  });

  it("replicas that differ", async () => {
    const world = new Simulation(1);
    const healthy = world.addAccountWithDevices(["alice", "bob"]);
    world.network.cut(["alice"], ["bob"]);
    await world.run(await world.start(poll));
    const nothing = { ends: [], honest: new Set<string>(), stuck: [], blames: [] };
    const run = { ...nothing, trial: poll, healthy, events: [], secrets: [], quorums: [] };
    expect(properties.convergence(run)).toEqual([
      "the ledgers of alice and bob differ although they are connected",
    ]);
    await world.heal();
    expect(properties.convergence(run)).toEqual([]);
  });

  it("nothing, where all sleep and a clock is behind", async () => {
    const faults = [{ kind: "clock", devices: ["alice"], at: 0, by: -3 }] as const;
    const { broken, ends } = await runScenario(member(sleep("Rest", 5)), { ...calm, faults });
    expect(broken).toEqual([]);
    expect(ends.map(({ result }) => result)).toEqual(["done"]);
  });

  it("nothing, where all is well", async () => {
    expect(await brokenBy(poll)).toEqual([]);
  });
});
