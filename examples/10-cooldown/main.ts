/** Runs the same request with no veto, one veto and two vetoes, in virtual time. */
import { Simulation, trialOf } from "aura-choreography/simulator";
import { cooldown } from "./generated/cooldown.protocol.ts";

/** Simulates one request. `vetoes` gives the epoch at which each vetoing owner cancels. */
async function request(vetoes: Readonly<Record<string, number>>): Promise<string> {
  const trial = trialOf({
    scripts: cooldown.scripts,
    begin: () => ({
      participants: { helper: "ann", owner: ["ben", "cleo", "dan"] },
      params: { device: "a tablet" },
      cancels: ({ id }) => vetoes[id],
    }),
  });
  const simulation = new Simulation(1);
  simulation.addAccountWithDevices(["ann", "ben", "cleo", "dan"]);
  const ends = await simulation.run(await simulation.start(trial));
  const isAdmitted = ends.some(({ role, result }) => role === "helper" && result !== undefined);
  return `${isAdmitted ? "admitted" : "refused"} at epoch ${simulation.scheduler.epoch}`;
}

console.log(`No veto: ${await request({})}`);
console.log(`One veto: ${await request({ ben: 5 })}`);
console.log(`Two vetoes: ${await request({ ben: 5, dan: 30 })}`);
