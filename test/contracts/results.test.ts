/** Private results in the author's tools. `test/hosts/private-results.long.test.ts` runs them on the hosts. */
import { afterAll, expect, it } from "vitest";
import { drawSequence } from "../../codegen/draw/sequence.ts";
import { attack, runScenario, swarm, trialOf } from "../../runtime/simulator/index.ts";
import { workbench } from "../codegen/workbench.ts";
import { deal as dealChoreography } from "./results/choreography.ts";
import { deal } from "./results/generated/deal.protocol.ts";

const bench = workbench();
afterAll(() => bench.close());

const trial = trialOf({
  scripts: deal.scripts,
  actions: { dealer: { Card: ({ to }) => `card of ${to}` } },
});

it("a diagram notes each result over its role", () => {
  expect(drawSequence(dealChoreography)).toMatch(
    /Note over player: its private result is Card\n\s+Note over dealer: its private result is Rest\n$/,
  );
});

it("a simulation does not take them for a disagreement", async () => {
  for (const seed of [1, 2, 3, 4])
    expect((await runScenario(trial, swarm(seed))).broken).toEqual([]);
});

it("an attack is judged by each role's own result", async () => {
  const outcomes = async (only: string) =>
    (await attack(trial, { only })).map(({ harm, outcome }) => `${harm}: ${outcome}`);
  expect(await outcomes("dealer:repeat:Card")).toEqual(["none: the honest result"]);
  expect(await outcomes("dealer:lie:Card.payload=other")).toEqual([
    "unclear: another result: nothing checks Card",
  ]);
});

const source = (
  results: string,
) => `import { choreography, many, one } from "aura-choreography/dsl";
export const poll = choreography("poll", { roles: { chair: one, voter: many }, session: "Vote*", within: "1m" })
  .collect("Vote", { by: "voter", atLeast: 2 })
  .returns(${results});`;

it("the model checker lets devices return different quorums", async () => {
  bench.write("poll.ts", source('{ chair: "Vote", voter: "Vote" }'));
  expect(await bench.aura("verify", "poll.ts", "--devices", "3")).toMatchObject({ code: 0 });
});

it("the digest covers the owners and their order", async () => {
  const digests = new Set<string | undefined>();
  for (const results of [
    '"nothing"',
    '{ chair: "Vote" }',
    '{ chair: "Vote", voter: "Vote" }',
    '{ voter: "Vote", chair: "Vote" }',
  ]) {
    bench.write("poll.ts", source(results));
    expect(await bench.aura("generate", "poll.ts")).toMatchObject({ code: 0 });
    digests.add(/\w{64}/.exec(bench.read("generated/poll.chair.ts"))?.[0]);
  }
  expect(digests.size).toBe(4);
});

it.each(["{ chair: label }", "{ ...results }", "results"])(
  "the generator refuses returns(%s)",
  async (results) => {
    const constants = 'const label = "Vote";\nconst results = { chair: label } as const;\n';
    bench.write("poll.ts", constants + source(results));
    const { code, out } = await bench.aura("check", "poll.ts");
    expect([code, out.join()]).toEqual([1, expect.stringMatching(/literal.*AURA1802/)]);
  },
);
