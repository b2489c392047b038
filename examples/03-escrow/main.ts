/** Three devices in one process, each with its own keys and only its own role's actions. */
import { localAgents } from "aura-choreography";
import { escrow } from "./generated/escrow.protocol.ts";

const [ann, ben, cleo] = localAgents("ann", "ben", "cleo");

const sale = ann.start(escrow, {
  params: { item: "a clock" },
  participants: { buyer: "ann", seller: "ben", arbiter: "cleo" },
  actions: {
    buyer: {
      Deposit: () => ({ cents: 9900 }),
      "Accept | Dispute": () => "Dispute",
      Dispute: ({ Ship }) => ({ complaint: `parcel ${Ship.parcel} was empty` }),
    },
  },
});
ben.join(await ben.invitations(escrow).next(), {
  actions: { seller: { Ship: () => ({ parcel: "P-17" }) } },
});
cleo.join(await cleo.invitations(escrow).next(), {
  actions: {
    arbiter: {
      Decide: ({ Dispute }) => {
        console.log(`The arbiter reads: ${Dispute.complaint}.`);
        return { payee: "buyer" };
      },
    },
  },
});
console.log(`The deposit goes to the ${await sale.result}.`);
