/** Each side computes the key in a `local` step. Only the simulator can see both values. */
import { toHex } from "aura-choreography/runtime";
import { Simulation, trialOf } from "aura-choreography/simulator";
import { diffieHellman } from "./generated/diffie-hellman.protocol.ts";

const trial = trialOf({
  scripts: diffieHellman.scripts,
  begin: () => ({ participants: { alice: "alice", bob: "bob" }, params: {} }),
});
const simulation = new Simulation(1);
simulation.addAccountWithDevices(["alice", "bob"]);

for (const { device, facts = {} } of await simulation.run(await simulation.start(trial))) {
  for (const [label, value] of Object.entries(facts)) {
    if (value instanceof Uint8Array) console.log(`Only ${device} knows ${label}: ${toHex(value)}`);
  }
}
