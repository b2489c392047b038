/** Two of three keepers allow it. */
import { localAgents } from "aura-choreography/runtime";
import { release } from "./generated/release.protocol.ts";

const [clerk, ...others] = localAgents("clerk", "ann", "ben", "cleo", "owner");
const run = clerk.start(release, {
  params: { purpose: "a new roof", patience: 60 },
  participants: { clerk: "clerk", keeper: ["ann", "ben", "cleo"], owner: "owner" },
  inputs: { allows: () => false },
});
for (const agent of others) {
  const allows = () => agent.device.id !== "ben";
  agent.join(await agent.invitations(release).next(), { inputs: { allows } });
}
console.log(`${(await run.result) ? "Released" : "Refused"}.`);
