/** A new device is admitted after a cooldown, unless two of three owners veto it. */
import { expect, it } from "vitest";
import { helper } from "../../examples/10-cooldown/generated/cooldown.helper.ts";
import { owner } from "../../examples/10-cooldown/generated/cooldown.owner.ts";
import { Simulation, trialOf } from "../../runtime/simulator/index.ts";

const names = ["alice", "bob", "carol", "dave"];

/** How each device ends where these owners cancel, each at its epoch. */
async function endsOf(vetoes: Readonly<Record<string, number>>) {
  const trial = trialOf({
    scripts: { helper, owner },
    begin: () => ({
      participants: { helper: "alice", owner: names.slice(1) },
      params: { device: "a tablet" },
      cancels: ({ id }) => vetoes[id],
    }),
  });
  const simulation = new Simulation(1);
  simulation.addAccountWithDevices(names);
  const ends = await simulation.run(await simulation.start(trial));
  return {
    ends: ends.map(({ result, error }) => error?.what ?? result),
    blamed: ends.flatMap(({ blamed, error }) => blamed ?? error?.blamed ?? []),
    epoch: simulation.scheduler.epoch,
  };
}

const admitted = { device: "a tablet" };
const left = "this device cancelled its part";
const vetoed = `the session was vetoed by bob, dave, for the reason "Aborted: ${left}"`;

it("admits the device after two days where nobody objects", async () => {
  const all = names.map(() => admitted);
  expect(await endsOf({})).toEqual({ ends: all, blamed: [], epoch: 48 });
});

it("goes on where one owner objects, who leaves", async () => {
  const { ends, epoch } = await endsOf({ carol: 5 });
  expect(ends).toEqual([admitted, admitted, left, admitted]);
  expect(epoch).toBe(48);
});

it("ends at once with the second veto, and blames nobody", async () => {
  const { ends, epoch, blamed } = await endsOf({ bob: 5, dave: 30 });
  expect(ends).toEqual([vetoed, left, vetoed, left]);
  expect([epoch, blamed]).toEqual([30, []]);
});

it("comes too late after the cooldown", async () => {
  const { ends } = await endsOf({ bob: 5, dave: 49 });
  expect(ends).toEqual([admitted, left, admitted, admitted]);
});
