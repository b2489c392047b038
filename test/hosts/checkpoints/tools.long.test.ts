/** The model checker, the simulator and the attacks on a bounded loop with checkpoints. */
import { expect, it } from "vitest";
import { accepted, rejected } from "../../../dsl/index.ts";
import {
  attack,
  runScenario,
  runSeries,
  swarm,
  trialOf,
} from "../../../runtime/simulator/index.ts";
import type { Scenario } from "../../../runtime/simulator/index.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { poll } from "../../contracts/checkpoints/generated/poll.protocol.ts";
import { tab } from "../../contracts/checkpoints/generated/tab.protocol.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { Bar, VARIANTS, guest } from "./tab.ts";

const trialWith = ({ scripts }: typeof tab) =>
  trialOf({
    scripts,
    actions: { bar: new Bar(9).actions(), guest },
    begin: () => ({ params: { limit: 20 } }),
  });

it("holds in the model checker", () => {
  const options = { devices: { member: 3 }, timeouts: "any", faults: 1 } as const;
  expect(verify(poll.scripts, options)).toMatchObject({ holds: true, isExhaustive: true });
});

it("holds under the simulator's faults", { timeout: 1e9 }, async () => {
  const [trial, first] = [trialWith(tab), seedOfRun()];
  const scenarios = Array.from({ length: sized(10, 300) }, (_, at) => swarm(first + at));
  const run = (scenario: Scenario) => runScenario(trial, scenario);
  expect((await runSeries(trial, scenarios, run)).broken.map(({ what }) => what)).toEqual([]);
});

it.each(VARIANTS)("attacks the steps of the last iteration and after it %s", async (_, variant) => {
  const trial = trialWith(variant(tab));
  const [forked] = await attack(trial, { only: "guest:lie:Tip.payload=unfit" });
  expect(forked?.noticed.join()).toContain("MalformedPayload");
  const [repeated] = await attack(trial, { only: "bar:repeat:Close" });
  expect(repeated?.noticed.join()).toContain("WrongBranch");
});

it.each(VARIANTS)(
  "keeps the blame of an earlier iteration in the outcome %s",
  async (_, variant) => {
    const trial = trialOf({
      scripts: variant(poll).scripts,
      actions: {
        chair: {
          "Ask | End": ({ turn }) => (turn < 6 ? "Ask" : "End"),
          Vote: { accept: (vote) => (vote === 1 ? accepted : rejected("not a vote")) },
        },
        member: { Vote: ({ turn, self }) => (turn === 2 && self === "bob" ? 0 : 1) },
      },
      begin: () => ({ participants: { chair: "alice", member: ["bob", "carol", "dave"] } }),
    });
    const { ends } = await runScenario(trial, swarm(1, { devices: 4, faults: [] }));
    expect(ends.find(({ role }) => role === "chair")).toMatchObject({
      result: 6,
      blamed: [{ device: "bob" }],
    });
  },
);
