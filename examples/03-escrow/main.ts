/** A sale that goes wrong, between three devices of this process. */
import { localAgents } from "aura-choreography/runtime";
import { escrow } from "./generated/escrow.protocol.ts";

const [buyer, ...others] = localAgents("buyer", "seller", "arbiter");
const sale = buyer.start(escrow, {
  params: { item: "a clock", cents: 9900 },
  participants: { buyer: "buyer", seller: "seller", arbiter: "arbiter" },
  inputs: { complaint: "it does not tick", decides: "buyer" },
});
for (const agent of others) {
  const invitation = await agent.invitations(escrow).next();
  agent.join(invitation, { inputs: { complaint: "", decides: "buyer" } });
}
console.log(`The deposit goes to the ${await sale.result}.`);
