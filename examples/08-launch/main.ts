/** The sponsors cannot agree, so their owner is asked. */
import { localAgents } from "aura-choreography/runtime";
import { launch } from "./generated/launch.protocol.ts";

const [pilot, ...others] = localAgents("pilot", "ann", "ben", "owner");
const run = pilot.start(launch, {
  params: { patience: 30 },
  participants: { pilot: "pilot", sponsor: ["ann", "ben"], owner: "owner" },
  inputs: { allows: () => true },
});
for (const agent of others) {
  const allows = () => agent.device.id !== "ben";
  agent.join(await agent.invitations(launch).next(), { inputs: { allows } });
}
console.log(`${(await run.result).go ? "Lift-off" : "The fuel is not paid"}.`);
